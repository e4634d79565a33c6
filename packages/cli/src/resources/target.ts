import { isDeepStrictEqual } from 'node:util';
import type { Api, Item } from '@colonnade/api-client';
import { ColonnadeError, parseEnv } from '@colonnade/contracts';
import type { OptionSpec } from '../command.ts';
import { NotFoundWithHint, usageError } from '../errors.ts';
import type { Place } from '../terminal/answers.ts';

export const TARGET_OPTIONS = {
  base: { alias: 'root', help: 'target base, which applies to every minion' },
  env: { value: 'NAME', help: 'target every minion in this Salt environment' },
  collection: { value: 'ID', help: 'target this collection' },
  minion: { value: 'ID', help: 'target this minion' },
  master: {
    value: 'ID',
    masterOf: 'minion',
    help: 'the minion’s master; needed only if several masters have it',
  },
} satisfies Record<string, OptionSpec>;

/** The option names to use in errors about a missing or ambiguous target. */
const TARGET_NAMES = { base: '--base', collection: '--collection', minion: '--minion', master: '--master' };
export const DESTINATION_NAMES: typeof TARGET_NAMES = {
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
export const PILLAR = {
  args: PILLAR_ARGUMENT,
  options: TARGET_OPTIONS,
  find: resolvePid,
  idField: 'pid',
} as const;

/** Like `PILLAR`, but also finds a deleted pillar by name. */
export const PILLAR_OR_DELETED = {
  ...PILLAR,
  find: (api: Api, given: Parameters<typeof resolvePid>[1]) => resolvePid(api, given, { orDeleted: true }),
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
export function readTarget(options: TargetOptions, names = TARGET_NAMES): Target | undefined {
  const { base, env, collection, minion, master } = options;
  const given = [base || env !== undefined, collection !== undefined, minion !== undefined].filter(
    Boolean,
  ).length;
  if (given > 1) throw usageError(`specify only one target: ${choicesOf(names)}`);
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
export function requireTarget(options: TargetOptions, names = TARGET_NAMES): Target {
  const target = readTarget(options, names);
  if (target !== undefined) return target;
  throw usageError(`specify a target: ${choicesOf(names)}`);
}

function choicesOf({ base, collection, minion }: typeof TARGET_NAMES): string {
  return `${base}, ${collection} ID, or ${minion} ID`;
}

/**
 * Resolves a pid, or a name and a target, to a pid.
 * @throws ColonnadeError `not_found`
 */
export async function resolvePid(
  api: Api,
  { args: { pillar }, options }: { args: { pillar: string }; options: TargetOptions },
  { orDeleted = false } = {},
): Promise<string> {
  const target = readTarget(options);
  if (target === undefined) {
    if (!PID.test(pillar)) await rejectBareName(api, pillar);
    return pillar;
  }
  const found =
    target.tgt_type === 'collection'
      ? await findInCollection(api, target.collection_id, pillar)
      : await findInList(api, target, pillar);
  if (found !== undefined) return found;
  const last = (await findDeleted(api, pillar)).find((one) => isDeepStrictEqual(targetOf(one), target));
  if (last !== undefined && orDeleted) return last.pid;
  const why = `${describeTarget(target)} has no pillar "${pillar}"`;
  if (last === undefined) throw new ColonnadeError('not_found', why);
  const deleted = `${last.by} deleted it at ${last.at} (pid ${last.pid})`;
  throw new NotFoundWithHint(`${why}: ${deleted}; "colonnade pillar restore" brings it back`);
}

/** Lists the deleted pillars with this name, most recent first. Older versions of pillar-api report none. */
async function findDeleted(api: Api, name: string): Promise<Item<'GET /history/deleted'>[]> {
  const found = await api.readAll('GET /history/deleted', { name }).catch((thrown: ColonnadeError) => {
    if (thrown.retryable) throw thrown;
    return [];
  });
  return found.sort((a, b) => Number(b.clock) - Number(a.clock));
}

/** Returns the target of a pillar or a version, or undefined if it belongs to a task or a template. */
export function targetOf({ tgt_type, tgt_id, pillarenv }: Place): Target | undefined {
  if (tgt_type === 'root') return pillarenv === 'base' ? { tgt_type } : { tgt_type, env: pillarenv };
  if (tgt_type === 'collection') return { tgt_type, collection_id: tgt_id };
  const env = parseEnv(pillarenv);
  return env.kind === 'minion'
    ? { tgt_type: 'minion', minion_id: env.minionId, master: env.master }
    : undefined;
}

/** Matches the pids that Colonnade generates. Adopted pillars may use other formats. */
const PID = /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/iu;
const MOST_NAMED = 10;

/**
 * Rejects a name without a target, because it may be ambiguous.
 * @throws ColonnadeError `not_found`, listing the options that select each match
 */
async function rejectBareName(api: Api, name: string): Promise<void> {
  const body = { name, limit: BigInt(MOST_NAMED) };
  const page = await api.tryCall('POST /pillars/search', { body });
  const found = page?.items.map(targetOptionsText) ?? [];
  if (found.length === 0)
    found.push(
      ...new Set(
        (await findDeleted(api, name))
          .slice(0, MOST_NAMED)
          .map((one) => `${targetOptionsText(one)} (deleted)`),
      ),
    );
  if (found.length === 0) return;
  const more = typeof page?.next_cursor === 'string' ? ['…'] : [];
  throw new NotFoundWithHint(
    `"${name}" is the name of a pillar, not a pid; add its target:\n    ${[...found, ...more].join('\n    ')}`,
  );
}

/** Returns the options that, together with its name, identify a pillar. */
function targetOptionsText(pillar: Place & { pid: string }): string {
  const target = targetOf(pillar);
  if (target === undefined) return `${pillar.pid} instead of the name`;
  if (target.tgt_type === 'minion') return `--minion ${target.minion_id} --master ${target.master}`;
  if ('env' in target) return `--env ${target.env}`;
  return target.tgt_type === 'root' ? '--base' : `--collection ${target.collection_id}`;
}

async function findInList(
  api: Api,
  target: Exclude<Target, { tgt_type: 'collection' }>,
  name: string,
): Promise<string | undefined> {
  const { items } = await api.call('POST /pillars/list', { body: { ...target, name } });
  // Root pillars can share a name across environments.
  const env = 'env' in target ? target.env : 'base';
  return items.find(({ tgt_type, pillarenv }) => tgt_type !== 'root' || pillarenv === env)?.pid;
}

async function findInCollection(api: Api, id: string, name: string): Promise<string | undefined> {
  const { pillars, pillars_more } = await api.call('GET /collections/:id', { params: { id } });
  const found = pillars.find((one) => one.name === name);
  if (found !== undefined || !pillars_more) return found?.pid;
  throw new ColonnadeError(
    'conflict',
    'the collection has too many pillars to look up by name: specify the pid',
  );
}

export function describeTarget(target: Target): string {
  if (target.tgt_type === 'root') return 'env' in target ? `environment ${target.env}` : 'base';
  if (target.tgt_type === 'collection') return `collection ${target.collection_id}`;
  return `minion ${target.minion_id} of ${target.master}`;
}
