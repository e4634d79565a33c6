import type { Operation } from './operation.ts';

/** The meaning of fields that several operations share. Each operation explains its other fields in `fields`. */
const FIELD_TEXTS: Readonly<Record<string, string>> = {
  tgt_type: 'Kind of the target.',
  name: 'Name of the pillar: the top-level key in the pillar of a minion.',
  value: 'Any JSON, up to 256 KiB and 32 levels.',
  minion_id: 'Minion of the target.',
  master: 'Logical master of the minion.',
  collection_id: 'Collection of the target.',
  tgt_id: 'Id of the target, instead of `collection_id` or `minion_id`. `root` for a pillar of all minions.',
  limit: 'Rows of one page, up to 500.',
  cursor: '`next_cursor` of the page before.',
  at: 'A clock, or a time such as `2026-01-31T12:00:00Z`.',
  force: 'Write although references break. The audit record says so. Default: `false`.',
  propose: 'Do not write, but create a proposal (202). It needs a reason. Default: `false`.',
  emergency:
    'Write without approvals and checks, as an admin or a user on call. It needs a reason, and raises an alert. Default: `false`.',
  dry_run: 'Only show what would happen. Default: `false`.',
  since: 'Only changes at or after this time.',
  until: 'Only changes before this time.',
  confirm: '`confirm` from a dry run. The import is refused if its changes differ from that run.',
  replace_secrets: 'Replace existing secrets with the values in the file.',
  format: '`yaml` or `json`. An import takes it from the `Content-Type`, an export is YAML by default.',
  secrets: '`sealed`: export secrets encrypted (default). `omit`: leave them out.',
  id: 'Id of the new record. Default: a random one.',
  parent_id: 'Collection above this one. `null`: none.',
  env: 'For a pillar with the target `root`: its Salt environment, such as `dev`.',
  envs: 'Environments that the minions of the master may ask for besides `base`.',
  on_unknown_minion:
    '`register`: a new minion is registered by its first request (default). `refuse`: it gets an error.',
  serve:
    '`live`: minions get the present pillars. `generation`: only what their hooks accepted. Default: as before, or `live`.',
  token_lifetime_s: 'Seconds until the token expires. Default: 365 days.',
  expires_in_s: 'Seconds until it expires. Default: never.',
  types: 'Event types of the service: `type`, and optionally a JSON Schema of their data in `schema`.',
  schema: 'JSON Schema of an object. Its properties are the names of the pillars.',
  pillars: 'Pillars: `name`, `value` and `is_secret`.',
  collection: 'Only members of this collection.',
  version: 'Version of the key.',
  layers: '`show`: add value, user and time to the winner and to each pillar it overrode.',
  values: '`omit`: show no values.',
};

/** What a field of an operation's query or body means. @throws Error for a field that neither says */
export function fieldText({ name, fields }: Pick<Operation, 'name' | 'fields'>, field: string): string {
  const text = fields?.[field] ?? FIELD_TEXTS[field];
  if (text === undefined) throw new Error(`${name}: say in \`fields\` what ${field} means`);
  return text;
}
