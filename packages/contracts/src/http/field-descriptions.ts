import type { Operation } from './operation.ts';

/** Descriptions of the fields that several operations share. Each operation describes its other fields in `fields`. */
const FIELD_DESCRIPTIONS: Readonly<Record<string, string>> = {
  tgt_type: 'Type of target.',
  name: "Name of the pillar, which is a top-level key in a minion's merged pillar.",
  value: 'Any JSON value, up to 256 KiB and 32 levels deep.',
  minion_id: 'The target minion.',
  master: "The minion's logical master.",
  collection_id: 'The target collection.',
  tgt_id:
    'ID of the target, as an alternative to `collection_id` or `minion_id`. Use `root` for all minions.',
  limit: 'Rows per page, up to 500.',
  cursor: '`next_cursor` from the previous page.',
  at: 'A clock, or a time such as `2026-01-31T12:00:00Z`.',
  force:
    'Write even if references break, or minions lose a secret that they look up. This is noted in the audit record. Default: `false`.',
  propose:
    "Create a proposal (202) instead of writing. Requires a reason. With `git`, it only holds new secrets for a repository's files. Default: `false`.",
  emergency:
    'Bypass approvals and checks, as an admin or on-call user. Requires a reason and raises an alert. Default: `false`.',
  dry_run: 'Only show what would happen. Default: `false`.',
  since: 'Only changes at or after this time.',
  until: 'Only changes before this time.',
  confirm: 'The `confirm` value from a dry run. The import fails if its changes differ from that run.',
  replace_secrets: 'Replace existing secrets with the values in the file.',
  format: '`yaml` or `json`. Default: the `Content-Type` for an import, and YAML for an export.',
  secrets: '`sealed`: export secrets encrypted (default). `omit`: leave them out.',
  id: 'ID of the new record. Default: a random ID.',
  parent_id: 'The parent collection, or `null` for none.',
  env: 'Salt environment of a pillar with the target `root`, such as `dev`.',
  envs: "Environments besides `base` that the master's minions may request.",
  on_unknown_minion:
    '`register`: register a new minion on its first request (default). `refuse`: return an error.',
  serve:
    '`live`: minions get the current pillars. `generation`: only what their hooks accepted. Default: unchanged. Until it is set, `generation` applies while a `policy-generation-node-ready` hook is installed.',
  token_lifetime_s: 'Seconds until the token expires. Default: ten years.',
  expires_in_s: 'Seconds until it expires. Default: never.',
  types: "The service's event types. Each has a `type` and an optional JSON Schema for its data in `schema`.",
  schema: 'JSON Schema for an object whose properties are the pillar names.',
  pillars: 'Pillars: `name`, `value` and `is_secret`.',
  collection: 'Only members of this collection.',
  version: 'Version of the key.',
  layers: '`show`: include the value, user and time for the winner and for each pillar that it overrode.',
  values: '`omit`: show no values.',
};

/**
 * Returns the description of a query or body field.
 * @throws Error if the field has no description
 */
export function getFieldDescription(
  { name, fields }: Pick<Operation, 'name' | 'fields'>,
  field: string,
): string {
  const text = fields?.[field] ?? FIELD_DESCRIPTIONS[field];
  if (text === undefined) throw new Error(`${name}: describe ${field} in \`fields\``);
  return text;
}
