// Finds the commands that an ACL or a provider has disabled. It tries each one, because ACL DRYRUN is for administrators.
import type { Redis } from 'ioredis';
import { isReplicaError } from './redis.ts';

/** Maps a command's name in an ACL to arguments with which it changes nothing. */
type Probes = Readonly<Record<string, readonly (string | number)[]>>;

const PROBE_KEY = 'colonnade:bridge:probe';

/** No request is answered without these. */
const ESSENTIAL_PROBES: Probes = {
  del: [PROBE_KEY],
  fcall: ['colonnade_replies', 'not a number'],
  'function|load': [''],
  hkeys: [PROBE_KEY],
  hset: [PROBE_KEY, 'field', 'value', 'field without a value'],
  pexpire: [PROBE_KEY, 1],
  set: [PROBE_KEY, '', 'XX'],
  time: [],
  type: [PROBE_KEY],
  xack: [PROBE_KEY, 'group', 0],
  xdel: [PROBE_KEY, 0],
  'xgroup|create': [PROBE_KEY, 'group', 0],
  'xinfo|groups': [PROBE_KEY],
  xlen: [PROBE_KEY],
  xreadgroup: ['GROUP', 'group', 'consumer', 'STREAMS', PROBE_KEY, '>'],
};

const OCCASIONAL_PROBES: Probes = {
  exists: [PROBE_KEY],
  get: [PROBE_KEY],
  hdel: [PROBE_KEY, 'field'],
  'memory|usage': [PROBE_KEY],
  xadd: [PROBE_KEY, 'NOMKSTREAM', '*', 'field', 'value'],
  xclaim: [PROBE_KEY, 'group', 'consumer', 0, 0],
  'xgroup|delconsumer': [PROBE_KEY, 'group', 'consumer'],
  'xinfo|consumers': [PROBE_KEY, 'group'],
  xpending: [PROBE_KEY, 'group'],
  xtrim: [PROBE_KEY, 'MAXLEN', 0],
};

/** An ACL that only forbids the probe's key doesn't match. */
const REFUSAL_PATTERN =
  /^NOPERM .*to run|^ERR (?:unknown|unsupported) |^ERR .*(?:not allowed|not supported|disabled)/iu;

/** Returns undefined if the command is disabled, or forbidden to this user. */
export async function undefinedIfCommandRefused<T>(reply: Promise<T>): Promise<T | undefined> {
  try {
    return await reply;
  } catch (error) {
    if (error instanceof Error && REFUSAL_PATTERN.test(error.message)) return undefined;
    throw error;
  }
}

/** @param canWrite allows trying RPUSH, which has no harmless form */
export async function findRefusedCommands(
  redis: Redis,
  canWrite: boolean,
): Promise<{ essential: string[]; occasional: string[] }> {
  const [essential, occasional] = await Promise.all([
    probe(redis, ESSENTIAL_PROBES),
    probe(redis, OCCASIONAL_PROBES),
  ]);
  if (canWrite && essential.length === 0)
    essential.push(...(await probe(redis, { rpush: [PROBE_KEY, ''], del: [PROBE_KEY] })));
  return { essential, occasional };
}

async function probe(redis: Redis, probes: Probes): Promise<string[]> {
  const replies = await Promise.all(
    Object.entries(probes).map(([name, args]) => {
      const [command = '', ...subcommand] = name.split('|');
      return undefinedIfCommandRefused(redis.call(command, ...subcommand, ...args)).catch((error: Error) => {
        if (error.name !== 'ReplyError' || isReplicaError(error)) throw error;
        return null;
      });
    }),
  );
  return Object.keys(probes).filter((_, index) => replies[index] === undefined);
}
