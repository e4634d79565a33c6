import type { OperationBody, OperationResponse } from '@colonnade/api-client';
import { describeOmittedLookups } from '@colonnade/api-client/explained-lookups';
import { describeWithheldKeys, mayBeWithheld } from '@colonnade/api-client/lookups';
import {
  ColonnadeError,
  isServiceMember,
  parseLookupPillarName,
  SECRET_MASK,
  SERVICES_MASTER,
  toLookupPillarName,
} from '@colonnade/contracts';
import { isMapping, type Value } from '@colonnade/value';
import { createMarker, formatReference, mapMarkers, outlineToValue } from '@colonnade/value/outline';
import { defineCommand } from '../command.ts';
import { usageError } from '../errors.ts';
import { findMaster } from '../find-master.ts';
import { formatGenerationLines, formatPolicyLines } from '../policies/explain.ts';
import { readTaggedDocument } from '../terminal/input.ts';
import { parseClockOrTime, toOptionalList } from '../terminal/option-values.ts';
import { showLines } from '../terminal/results.ts';
import { formatExplainedKeys } from './explain-fields.ts';

type Explanation = OperationResponse<'GET /explain'>;
type Changes = OperationBody<'POST /explain/preview'>['changes'];

const MAX_LISTED = 8;

export const explainCommand = defineCommand({
  path: 'explain',
  summary: 'show what a minion or a service gets, and where each value comes from',
  details:
    'The result comes from pillar-merger, just as it would for the master. Secrets are masked. Lookup secrets get the values of the last environment in --pillarenv, and those that the minion doesn’t use are only counted, unless you ask for one with --name. --with and --collection preview changes without saving them. FILE is a list of changes, each with op (set or delete), the API’s target and name fields, value, is_secret and hidden. YAML values may use tags. Secret values are not sent. --at uses the pillars, memberships and collections from that moment, but the current tasks.',
  args: { minion: { help: 'minion', optional: true } },
  options: {
    service: { value: 'NAME', help: 'explain this service instead of a minion' },
    master: { value: 'ID', help: 'logical master; needed only if several masters have this minion' },
    pillarenv: { value: 'ENVS', help: 'comma-separated environments (default: auto)' },
    name: { value: 'NAME', help: 'only this pillar or lookup secret' },
    at: { value: 'WHEN', help: 'as of this clock or time: 8h, 2026-12-24 or RFC 3339' },
    with: { value: 'FILE', help: 'preview these changes in YAML or JSON; use "-" for stdin' },
    collection: {
      value: 'ID',
      repeat: true,
      help: 'preview it as a member of only these collections; repeatable, in order',
    },
    layers: { help: 'also show each scope’s pid, value, user, time and reason' },
    'omit-values': {
      help: 'omit values, so that the response can hold about 20,000 pillars',
    },
  },
  examples: [
    ['explain shop-1.example', 'each field, with its value and its source'],
    ['explain shop-1.example --master salt-east --at 12h', 'what it would have received twelve hours ago'],
    ['explain shop-1.example --master salt-east --with changes.yaml', 'what these changes would do'],
    ['explain shop-1.example --master salt-east --collection linux', 'what it would get as a member'],
    ['explain --service shop', 'what a service reads with its identity'],
    ['colonnade explain shop-1.example --master salt-east --json | jq .keys[].name', 'in a script'],
  ],
  async run(session, { args, options }) {
    const { with: file, collection, service } = options;
    const minion = service ?? args.minion;
    if (minion === undefined) throw usageError('specify a minion, or a service with --service');
    if (service !== undefined && (args.minion ?? options.master) !== undefined)
      throw usageError('use either a minion or --service, not both');
    // An environment's value is shown under the secret's name.
    const lookup = parseLookupPillarName(options.name ?? '');
    const name = lookup ? toLookupPillarName({ name: lookup.name }) : options.name;
    const pillarenv = options.pillarenv ?? (lookup?.env && `auto,${lookup.env}`);
    const master =
      service === undefined ? (options.master ?? (await findMaster(session.api(), minion))) : SERVICES_MASTER;
    if (master === undefined) throw new ColonnadeError('not_found', `no master has a minion ${minion}`);
    const at = options.at === undefined ? undefined : parseClockOrTime('at', options.at);
    const values = options['omit-values'] ? 'omit' : undefined;
    const request = {
      master,
      minion_id: minion,
      pillarenv,
      values,
      at,
      layers: options.layers ? 'show' : undefined,
      lookup: lookup?.name ?? options.name,
    } as const;
    const changes = file === undefined ? undefined : await readChanges(file);
    const collections = toOptionalList(collection);
    const api = session.api();
    const explanation = await (changes === undefined && collections === undefined
      ? api.call('GET /explain', { query: { ...request, at: at?.toString() } })
      : api.call('POST /explain/preview', { body: { ...request, changes, collections } }));
    for (const warning of explanation.warnings ?? []) session.out.note(`warning: ${warning}`);
    await showLines(session, explanation, (result) =>
      formatExplanation(session.isHumanReadable ? withoutOwners(result) : result, name, {
        showsLayers: options.layers,
        omitsValues: options['omit-values'],
      }),
    );
  },
});

/** A collection's pillarenv ends with its owner's name, which a reader could mistake for the current user's. */
function withoutOwners(explanation: Explanation): Explanation {
  return {
    ...explanation,
    pillarenv: explanation.pillarenv.replaceAll(/(?<=collection:[^,;]+);user:[^,]*/gu, ''),
  };
}

/** @throws ColonnadeError `misconfigured` | `value_invalid` */
async function readChanges(file: string): Promise<Changes> {
  const { value: document, isOutline } = await readTaggedDocument(file);
  if (!Array.isArray(document)) throw usageError(`${file}: must contain a list of changes`);
  // The cast is safe because the API validates the changes.
  return document.map((change) => withoutSecret(isOutline ? fromTagged(change) : change)) as Changes;
}

/** A `value` with tags or numeric keys must be sent as `outline`. */
function fromTagged(change: Value): Value {
  if (!isMapping(change) || change.value === undefined) return change;
  const { value, ...rest } = change;
  const plain = outlineToValue(value);
  if (plain !== undefined || rest.is_secret === true) return { ...rest, value: plain ?? null };
  return { ...rest, outline: value };
}

/** A preview does not need the value of a secret, so the value is not sent. */
function withoutSecret(change: Value): Value {
  if (!isMapping(change)) return change;
  const { value: _, ...rest } = change;
  if (rest.is_secret === true) return rest;
  if (change.outline === undefined) return change;
  const outline = mapMarkers(change.outline, ({ tag, marker }) =>
    tag === '!secret' && marker[tag] !== null ? createMarker(tag, SECRET_MASK) : marker,
  );
  return { ...change, outline };
}

/** Formats an explanation: a heading, then one row for each field that the minion gets. */
export function formatExplanation(
  explanation: Explanation,
  nameFilter: string | undefined,
  { showsLayers = false, omitsValues = false } = {},
): string[] {
  const { minion_id, master, pillarenv, clock, at, rule_collections: ruleCollections } = explanation;
  const isWanted = ({ name }: { name: string }) =>
    nameFilter === undefined || name === nameFilter || name === toLookupPillarName({ name: nameFilter });
  const matchingKeys = explanation.keys.filter(isWanted);
  const clockText = at === undefined ? clock : `${at} (tasks of ${clock})`;
  const formatList = (items: readonly string[], separator: string, noun: string) =>
    showsLayers || items.length <= MAX_LISTED
      ? items.join(separator)
      : `${items.length} ${noun} (--layers lists them)`;
  const heading = isServiceMember(explanation)
    ? `service ${minion_id}, clock ${at ?? clock}`
    : `${minion_id} of ${master}, clock ${clockText}, pillarenv ${formatList(pillarenv.split(','), ',', 'scopes')}`;
  const lines = [
    ...formatExplainedKeys(matchingKeys, { showsLayers, omitsValues }),
    ...formatFailingLookups(explanation, isWanted),
  ];
  const emptyMessage = nameFilter === undefined ? '(it gets no pillar)' : `(it does not get "${nameFilter}")`;
  const { withheld } = explanation;
  const isWithheld =
    nameFilter === undefined
      ? Boolean(withheld?.names.length)
      : lines.length === 0 && mayBeWithheld(withheld, nameFilter);
  const withheldLines =
    withheld && (nameFilter === undefined || lines.length === 0) ? [describeWithheldKeys(withheld)] : [];
  const byRule =
    ruleCollections === undefined
      ? []
      : [`a member by rule of ${formatList(ruleCollections, ', ', 'collections')}`];
  const omitted = nameFilter === undefined ? describeOmittedLookups(explanation.lookups) : undefined;
  if (omitted !== undefined) lines.push(`${omitted} Ask for one with --name.`);
  const policies = nameFilter === undefined ? formatPolicyLines(explanation) : [];
  return [
    heading,
    ...(explanation.gaps ?? []).map((gap) => `gap: ${gap}`),
    ...formatGenerationLines(explanation),
    ...byRule,
    ...(lines.length > 0 || isWithheld ? lines : [emptyMessage]),
    ...withheldLines,
    ...policies,
  ];
}

function formatFailingLookups(
  { lookups }: Explanation,
  isWanted: (key: { name: string }) => boolean,
): string[] {
  return (lookups?.failing ?? [])
    .filter(isWanted)
    .map(({ name, reason }) => `${formatReference(name)} fails in ${lookups?.env}: ${reason}`);
}
