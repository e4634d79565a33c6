import { isDeepStrictEqual } from 'node:util';
import type { ListResponseItem, TypedApiClient } from '@colonnade/api-client';
import { ColonnadeError, LOOKUP_PILLAR_PREFIX, parseEnv } from '@colonnade/contracts';
import { isGeneratedPillarName } from '@colonnade/value/outline';
import type { OptionSpec } from '../command.ts';
import { NotFoundWithHint, usageError } from '../errors.ts';
import { searchPillars } from '../search-pillars.ts';
import type { PillarTargetFields } from '../terminal/results.ts';

export const TARGET_OPTIONS = {
  base: { alias: 'root', help: 'target base, which applies to every minion' },
  env: { value: 'NAME', help: 'target every minion in this Salt environment' },
  collection: { value: 'ID', help: 'target this collection' },
  minion: { value: 'ID', help: 'target this minion' },
  master: {
    value: 'ID',
    minionOption: 'minion',
    help: 'the minion’s master; needed only if several masters have it',
  },
} satisfies Record<string, OptionSpec>;

export const DESTINATION_OPTIONS = {
  'to-base': { alias: 'to-root', help: 'to base: every minion' },
  'to-env': { value: 'NAME', help: 'to this Salt environment' },
  'to-collection': { value: 'ID', help: 'to this collection' },
  'to-minion': { value: 'ID', help: 'to this minion' },
  'to-master': {
    value: 'ID',
    minionOption: 'to-minion',
    help: 'that minion’s master; needed only if several masters have it',
  },
} satisfies Record<string, OptionSpec>;

/** The option names to use in errors about a missing or ambiguous target. */
const TARGET_OPTION_NAMES = {
  base: '--base',
  collection: '--collection',
  minion: '--minion',
  master: '--master',
};
export const DESTINATION_OPTION_NAMES: typeof TARGET_OPTION_NAMES = {
  base: '--to-base',
  collection: '--to-collection',
  minion: '--to-minion',
  master: '--to-master',
};

export type TargetOptions = {
  base: boolean;
  env?: string | undefined;
  collection: string | undefined;
  minion: string | undefined;
  master: string | undefined;
};

/** For commands that take a pid, or a name together with a target. */
export const PILLAR_ARGUMENT = {
  pillar: { help: 'a pid, or a name together with --base, --collection or --minion' },
} as const;

/** Shared settings for commands that call a `/pillars/:pid…` route. */
export const PILLAR_LOOKUP = {
  args: PILLAR_ARGUMENT,
  options: TARGET_OPTIONS,
  findId: resolvePid,
  idField: 'pid',
} as const;

/** Like `PILLAR_LOOKUP`, but also finds a deleted pillar by name. */
export const PILLAR_OR_DELETED_LOOKUP = {
  ...PILLAR_LOOKUP,
  findId: (api: TypedApiClient, input: Parameters<typeof resolvePid>[1]) =>
    resolvePid(api, input, { orDeleted: true }),
} as const;

type Target =
  | { tgt_type: 'root' }
  | { tgt_type: 'root'; env: string }
  | { tgt_type: 'collection'; collection_id: string }
  | { tgt_type: 'minion'; minion_id: string; master: string };

/**
 * Converts the options to the target fields of `POST /pillars`, or undefined if there is no target.
 * @throws ColonnadeError `misconfigured`
 */
export function parseTargetOptions(options: TargetOptions, names = TARGET_OPTION_NAMES): Target | undefined {
  const { base, env, collection, minion, master } = options;
  const targetCount = [base || env !== undefined, collection !== undefined, minion !== undefined].filter(
    Boolean,
  ).length;
  if (targetCount > 1) throw usageError(`specify only one target: ${formatTargetChoices(names)}`);
  if (master !== undefined && minion === undefined)
    throw usageError(`${names.master} requires ${names.minion}`);
  if (env !== undefined) return { tgt_type: 'root', env };
  if (base) return { tgt_type: 'root' };
  if (collection !== undefined) return { tgt_type: 'collection', collection_id: collection };
  if (minion === undefined) return undefined;
  if (master === undefined)
    throw usageError(
      `${names.minion} needs ${names.master}: several masters can have a minion with the same ID`,
    );
  return { tgt_type: 'minion', minion_id: minion, master };
}

/** @throws ColonnadeError `misconfigured` without a target */
export function requireTarget(options: TargetOptions, names = TARGET_OPTION_NAMES): Target {
  const target = parseTargetOptions(options, names);
  if (target !== undefined) return target;
  throw usageError(`specify a target: ${formatTargetChoices(names)}`);
}

function formatTargetChoices({ base, collection, minion }: typeof TARGET_OPTION_NAMES): string {
  return `${base}, ${collection} ID, or ${minion} ID`;
}

/**
 * Resolves a pid, or a name and a target, to a pid.
 * @throws ColonnadeError `not_found`
 */
export async function resolvePid(
  api: TypedApiClient,
  { args: { pillar }, options }: { args: { pillar: string }; options: TargetOptions },
  { orDeleted = false } = {},
): Promise<string> {
  const target = parseTargetOptions(options);
  if (target === undefined) {
    if (!PID_PATTERN.test(pillar)) await rejectBareName(api, pillar);
    return pillar;
  }
  const pid = await findInTarget(api, target, pillar);
  if (pid !== undefined) return pid;
  const lastDeleted = (await findDeleted(api, pillar)).find((candidate) =>
    isDeepStrictEqual(getPillarTarget(candidate), target),
  );
  if (lastDeleted !== undefined && orDeleted) return lastDeleted.pid;
  const reason = `${describeTarget(target)} has no pillar "${pillar}"`;
  if (lastDeleted === undefined) {
    const prefixed = LOOKUP_PILLAR_PREFIX + pillar;
    // A failed search for a hint must not hide the real error.
    if (await findInTarget(api, target, prefixed).catch(() => undefined))
      throw new NotFoundWithHint(`${reason}; did you mean "${prefixed}"?`);
    throw new ColonnadeError('not_found', reason);
  }
  const deletionText = `${lastDeleted.by} deleted it at ${lastDeleted.at} (pid ${lastDeleted.pid})`;
  const advice = isGeneratedPillarName(pillar)
    ? `an admin can read it with "colonnade pillar reveal ${lastDeleted.pid}"`
    : '"colonnade pillar restore" brings it back';
  throw new NotFoundWithHint(`${reason}: ${deletionText}; ${advice}`);
}

/** Lists the deleted pillars with this name, most recent first. A caller who may not list them gets none. */
export async function findDeleted(
  api: TypedApiClient,
  name: string,
): Promise<ListResponseItem<'GET /history/deleted'>[]> {
  const deletedPillars = await api
    .readAll('GET /history/deleted', { name })
    .catch((error: ColonnadeError) => {
      if (error.retryable) throw error;
      return [];
    });
  return deletedPillars.sort((a, b) => Number(b.clock) - Number(a.clock));
}

/** Returns the target of a pillar or a version, or undefined if it belongs to a task or a template. */
export function getPillarTarget({ tgt_type, tgt_id, pillarenv }: PillarTargetFields): Target | undefined {
  if (tgt_type === 'root') return pillarenv === 'base' ? { tgt_type } : { tgt_type, env: pillarenv };
  if (tgt_type === 'collection') return { tgt_type, collection_id: tgt_id };
  const env = parseEnv(pillarenv);
  return env.kind === 'minion'
    ? { tgt_type: 'minion', minion_id: env.minionId, master: env.master }
    : undefined;
}

/** Matches the pids that Colonnade generates. Adopted pillars may use other formats. */
export const PID_PATTERN = /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/iu;
const MAX_MATCHES_LISTED = 10;

/**
 * Rejects a name without a target, because it may be ambiguous.
 * @throws ColonnadeError `not_found`, listing the options that select each match
 */
async function rejectBareName(api: TypedApiClient, name: string): Promise<void> {
  const body = { name, limit: BigInt(MAX_MATCHES_LISTED) };
  const page = await api.tryCall('POST /pillars/search', { body });
  const suggestions = page?.items.map(formatTargetOptions) ?? [];
  if (suggestions.length === 0)
    suggestions.push(
      ...new Set(
        (await findDeleted(api, name))
          .slice(0, MAX_MATCHES_LISTED)
          .map((pillar) => `${formatTargetOptions(pillar)} (deleted)`),
      ),
    );
  if (suggestions.length === 0) return;
  const ellipsis = typeof page?.next_cursor === 'string' ? ['…'] : [];
  throw new NotFoundWithHint(
    `"${name}" is the name of a pillar, not a pid; add its target:\n    ${[...suggestions, ...ellipsis].join('\n    ')}`,
  );
}

/** Returns the options that, together with its name, identify a pillar. */
export function formatTargetOptions(pillar: PillarTargetFields & { pid: string }): string {
  const target = getPillarTarget(pillar);
  if (target === undefined) return `${pillar.pid} instead of the name`;
  if (target.tgt_type === 'minion') return `--minion ${target.minion_id} --master ${target.master}`;
  if ('env' in target) return `--env ${target.env}`;
  return target.tgt_type === 'root' ? '--base' : `--collection ${target.collection_id}`;
}

async function findInTarget(api: TypedApiClient, target: Target, name: string): Promise<string | undefined> {
  if (target.tgt_type === 'collection') return await findInCollection(api, target.collection_id, name);
  return await findInList(api, target, name).catch((error: ColonnadeError) => {
    // The history keeps the generated values of a deleted minion.
    if (error.code === 'unknown_minion' && isGeneratedPillarName(name)) return undefined;
    throw error;
  });
}

async function findInList(
  api: TypedApiClient,
  target: Exclude<Target, { tgt_type: 'collection' }>,
  name: string,
): Promise<string | undefined> {
  const { items } = await api.call('POST /pillars/list', { body: { ...target, name } });
  // Root pillars can share a name across environments.
  const env = 'env' in target ? target.env : 'base';
  return items.find(({ tgt_type, pillarenv }) => tgt_type !== 'root' || pillarenv === env)?.pid;
}

async function findInCollection(api: TypedApiClient, id: string, name: string): Promise<string | undefined> {
  const { pillars, pillars_more } = await api.call('GET /collections/:id', { params: { id } });
  const match = pillars.find((pillar) => pillar.name === name);
  if (match !== undefined || !pillars_more) return match?.pid;
  for await (const pillar of searchPillars(api, { name, tgt_type: 'collection' }))
    if (pillar.tgt_id === id) return pillar.pid;
  return undefined;
}

export function describeTarget(target: Target): string {
  if (target.tgt_type === 'root') return 'env' in target ? `environment ${target.env}` : 'base';
  if (target.tgt_type === 'collection') return `collection ${target.collection_id}`;
  return `minion ${target.minion_id} of ${target.master}`;
}
