// Decides whether the bridge can use a Redis, before the merger loads its functions or creates a stream there.
import { LIMITS } from '@colonnade/contracts';
import type { Redis } from 'ioredis';
import { findLibraryConflicts } from './functions.ts';
import { findRefusedCommands, undefinedIfCommandRefused } from './probe-commands.ts';

/** The bridge stays down while there are `faults`, but it works in spite of `warnings`. */
export type RedisFindings = { faults: string[]; warnings: string[] };

type Findings = Partial<RedisFindings>;

type CheckOptions = {
  /** Whether Redis carries only ciphertext. */
  requireSealed: boolean;
  /** Trying the commands adds to Redis's error counts, so a connection that works is not probed again. */
  shouldProbeCommands: boolean;
};

/** The Redis settings that keep plaintext off the disk and out of logs, and prevent requests from being evicted. */
const REQUIRED_SETTINGS: Readonly<Record<string, string>> = {
  save: '',
  appendonly: 'no',
  'maxmemory-policy': 'noeviction',
  'repl-diskless-sync': 'yes',
  'crash-log-enabled': 'no',
  'crash-memcheck-enabled': 'no',
  // The slow log stores the arguments of commands.
  'slowlog-log-slower-than': '-1',
};
/** Valkey 8.1 and later have these extra logs, which store the beginning of each argument. */
const REQUIRED_IF_SUPPORTED: Readonly<Record<string, string>> = { 'commandlog-request-larger-than': '-1' };
const MIN_SIZE_SETTINGS: Readonly<Record<string, number>> = {
  'proto-max-bulk-len': LIMITS.redisBulkBytes,
  'client-query-buffer-limit': LIMITS.redisQueryBufferBytes,
};
/** Changing these can cost another application its data. */
const RETENTION_SETTINGS = ['save', 'appendonly', 'maxmemory-policy'];
const MIN_MAJOR = 7;

/**
 * Checks Redis's version, mode, settings, functions and commands.
 * @throws the client's error if the connection fails, or leads to a replica
 */
export async function checkRedis(redis: Redis, options: CheckOptions): Promise<RedisFindings> {
  const info = await undefinedIfCommandRefused(redis.info());
  const version = /redis_version:(\d+)/u.exec(info ?? '')?.[1];
  const results = [checkMode(info)];
  const collect = (key: keyof Findings) => results.flatMap((findings) => findings[key] ?? []);
  // An old server would fail all the other checks for that one reason.
  if (Number(version) < MIN_MAJOR)
    return {
      faults: [`it is version ${version}, but 7.0 or later is required`, ...collect('faults')],
      warnings: [],
    };
  const settings = await readSettings(redis, info);
  results.push(
    checkSettings(settings, options.requireSealed),
    checkSizes(settings),
    await checkLibraries(redis),
  );
  if (options.shouldProbeCommands) results.push(await checkCommands(redis, collect('faults').length === 0));
  return { faults: collect('faults'), warnings: collect('warnings') };
}

function checkMode(info: string | undefined): Findings {
  if (info === undefined) return { faults: [`it refuses to tell its version: ${formatAclAdvice(['info'])}`] };
  // Valkey calls the field `server_mode`.
  const mode = /(?:redis|server)_mode:(\w+)/u.exec(info)?.[1];
  if (mode === 'sentinel') return { faults: ['it is a Sentinel: list it in REDIS_SENTINELS'] };
  return mode === 'cluster' ? { faults: ['it runs in cluster mode, which the bridge does not support'] } : {};
}

async function readSettings(redis: Redis, info = ''): Promise<ReadonlyMap<string, string>> {
  const names = Object.keys({ ...REQUIRED_SETTINGS, ...REQUIRED_IF_SUPPORTED, ...MIN_SIZE_SETTINGS });
  const flat = ((await undefinedIfCommandRefused(redis.config('GET', ...names))) ?? []) as string[];
  const settings = new Map<string, string>();
  // Managed services disable CONFIG, but INFO has this setting too.
  const policy = /maxmemory_policy:(\S+)/u.exec(info)?.[1];
  if (policy !== undefined) settings.set('maxmemory-policy', policy);
  for (let i = 0; i + 1 < flat.length; i += 2) settings.set(flat[i] as string, flat[i + 1] as string);
  return settings;
}

function checkSettings(settings: ReadonlyMap<string, string>, requireSealed: boolean): Findings {
  const problems = Object.entries({ ...REQUIRED_SETTINGS, ...REQUIRED_IF_SUPPORTED }).flatMap(
    ([name, expected]) => {
      const value = settings.get(name) ?? expected;
      return value === expected ? [] : `${name} is "${value}" and must be "${expected}"`;
    },
  );
  if (RETENTION_SETTINGS.some((name) => settings.has(name) && settings.get(name) !== REQUIRED_SETTINGS[name]))
    problems.unshift(
      'if another application needs its persistence or eviction, give the bridge a separate Redis',
    );
  const hiddenSettings = Object.keys(REQUIRED_SETTINGS).filter((name) => !settings.has(name));
  if (hiddenSettings.length === 0) return { faults: problems };
  const problem = `CONFIG GET does not show ${hiddenSettings.join(', ')}`;
  const risk = `${problem}, so secrets could reach its disk: allow +config|get, or encrypt the bridge and set BRIDGE_REQUIRE_SEALED=true`;
  const advice = `${problem}, which is accepted because the bridge is encrypted. Keep maxmemory-policy at "noeviction"`;
  return requireSealed ? { faults: problems, warnings: [advice] } : { faults: [...problems, risk] };
}

function checkSizes(settings: ReadonlyMap<string, string>): Findings {
  const warnings = Object.entries(MIN_SIZE_SETTINGS)
    .filter(([name, minBytes]) => Number(settings.get(name)) < minBytes)
    .map(
      ([name, minBytes]) =>
        `${name} is ${settings.get(name)}, so large pillars may fail: raise it to ${minBytes}`,
    );
  return { warnings };
}

async function checkLibraries(redis: Redis): Promise<Findings> {
  const problems = await undefinedIfCommandRefused(findLibraryConflicts(redis));
  if (problems !== undefined) return { faults: problems };
  return {
    warnings: [
      `it hides whether another application's functions have our names: ${formatAclAdvice(['function|list'])}`,
    ],
  };
}

async function checkCommands(redis: Redis, canWrite: boolean): Promise<Findings> {
  const { essential, occasional } = await findRefusedCommands(redis, canWrite);
  const describe = (purpose: string, names: readonly string[]) =>
    names.length === 0 ? [] : [`it refuses commands that ${purpose}: ${formatAclAdvice(names)}`];
  return {
    faults: describe('the bridge needs', essential),
    warnings: describe('recovery and refreshes need', occasional),
  };
}

const formatAclAdvice = (commands: readonly string[]): string =>
  `allow ${commands.map((name) => `+${name}`).join(' ')} for REDIS_USER`;
