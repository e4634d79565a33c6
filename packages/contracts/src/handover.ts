// The previous release runs beside this one during an upgrade. Everything that exists only for that is in this file,
// which each release replaces. See docs/operate/upgrade.md.
import type { Value } from '@colonnade/value';
import { compareVersions } from './text/versions.ts';

export const PREVIOUS_RELEASE = '0.7.0';

/** Whether a process of this version may keep running while the others are upgraded. */
export const canRunBeside = (version: string): boolean => compareVersions(version, PREVIOUS_RELEASE) >= 0;

/**
 * The services that must all have the new version before the store migrates, in the order of their restarts. pillar-api
 * is last, because a new one serves nothing until then. tls-rotator is upgraded with its own cluster, at any time.
 */
export const UPGRADE_ORDER = [
  'audit-sink',
  'crypto-kms',
  'pillar-merger',
  'hook-runner',
  'pillar-api',
] as const;

/** Without this metadata on the other services, the previous pillar-api refuses many writes. */
export const HANDOVER_SERVICE_METADATA: Readonly<Record<string, string>> = Object.fromEntries(
  ['review', 'markers', 'outcomes', 'reports', 'matching', 'stops', 'lookups', 'signatures', 'teams'].map(
    (name) => [name, '1'],
  ),
);

/** The previous release's backup and notify jobs skip their runs on a host whose marker lacks this line. */
export const HANDOVER_MARKER_LINE = 'with jobs';

/** The fields of an audit entry that the previous pillar-api expects only if it has sent the flag. */
const AUDIT_FIELDS_BY_FLAG: Readonly<Record<string, readonly string[]>> = {
  with_revealed: ['revealed'],
  with_notes: ['notes'],
  with_outcome: ['outcome', 'facts'],
  with_cluster: ['cluster'],
  with_pillarenv: ['pillarenv'],
};
const AUDIT_FLAGS = [
  ...Object.keys(AUDIT_FIELDS_BY_FLAG),
  'with_position',
  'with_reach',
  'with_missing',
  'with_coverage',
];

/** The flags with which the previous release asks for reply fields that are now always sent, by subject. */
const RETIRED_FLAGS: Readonly<Record<string, readonly string[]>> = {
  'colonnade.audit-log.v1.search': AUDIT_FLAGS,
  'colonnade.audit-log.v1.search-copy': AUDIT_FLAGS,
  'colonnade.hooks.v1.generation': ['explained'],
  'colonnade.hooks.v1.history': ['event_ids'],
  'colonnade.hooks.v1.list': ['patterns'],
  'colonnade.tls.v1.status': ['served', 'outdated'],
};

/** Wraps the handler of a parsed request, so that it also serves the previous release. */
export async function handleWithRetiredFlags(
  subject: string,
  request: Value,
  handle: (request: unknown) => Promise<unknown>,
): Promise<unknown> {
  const flags = RETIRED_FLAGS[subject];
  if (flags === undefined || typeof request !== 'object' || request === null || Array.isArray(request))
    return await handle(request);
  const reply = await handle(omitFields(request, flags));
  // The previous pillar-api sends this flag with every search. It relays the entries, and fails on a `pillarenv`.
  if (!Object.hasOwn(request, 'with_position')) return reply;
  const unasked = Object.entries(AUDIT_FIELDS_BY_FLAG).flatMap(([flag, fields]) =>
    Object.hasOwn(request, flag) ? [] : fields,
  );
  const { items, coverage, ...page } = reply as { items: object[]; coverage?: object };
  return {
    ...page,
    ...(coverage && { coverage: omitFields(coverage, ['lookups_since']) }),
    items: items.map((entry) => omitFields(entry, [...unasked, 'secrets', 'merge', 'token_id'])),
  };
}

const omitFields = (object: object, names: readonly string[]): object =>
  Object.fromEntries(Object.entries(object).filter(([name]) => !names.includes(name)));

/**
 * Explains that `COMPATIBILITY` is gone, if any of these environments relies on it. Other values never had an effect,
 * and may be meant for another program.
 */
export function describeRemovedSetting(
  ...environments: readonly Readonly<Record<string, string | undefined>>[]
): string | undefined {
  if (!environments.some(({ COMPATIBILITY = '' }) => /^0\.[45](?: *, *0\.[45])?$/u.test(COMPATIBILITY)))
    return undefined;
  return 'COMPATIBILITY is gone, so scripts that need it must change. Follow the step "Remove COMPATIBILITY" under 0.8.0 in CHANGELOG.md, then delete it from "settings" in colonnade.yaml, or from your environment and cli.env';
}

/**
 * Translates the arguments that the previous release's manifests and CLI pass to the program in a pod.
 * @returns undefined if the program only has to succeed
 */
export function translatePodStep([step = '', ...args]: readonly string[]): string[] | undefined {
  if (step === 'can-provision') return undefined;
  if (step === 'note') return ['record', JSON.stringify({ backupAt: args[0] })];
  return [step === 'load-with-tails' ? 'load' : step, ...args];
}

/**
 * The previous release's API doesn't show a master's `inventory_grains`. Its inventories reveal those that some minion
 * has, and this finding of a host's setup names the rest.
 */
export function listGrainsThatNoMinionHas({ code, message }: { code: string; message: string }): string[] {
  if (code !== 'unknown_grain') return [];
  return /inventory_grains: (.*)\. Check/u.exec(message)?.[1]?.split(', ') ?? [];
}
