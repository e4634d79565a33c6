// Finds the commands that an ACL or a provider has disabled. It tries each one, because ACL DRYRUN is for administrators.
import type { Redis } from 'ioredis';
import { isReplicaError } from './redis.ts';

/** Maps a command's name in an ACL to arguments with which it changes nothing. */
type Probes = Readonly<Record<string, readonly (string | number)[]>>;

const KEY = 'colonnade:bridge:probe';

/** No request is answered without these. */
const ESSENTIAL: Probes = {
  del: [KEY],
  fcall: ['colonnade_replies', 'not a number'],
  'function|load': [''],
  hkeys: [KEY],
  hset: [KEY, 'field', 'value', 'field without a value'],
  pexpire: [KEY, 1],
  set: [KEY, '', 'XX'],
  time: [],
  type: [KEY],
  xack: [KEY, 'group', 0],
  xdel: [KEY, 0],
  'xgroup|create': [KEY, 'group', 0],
  'xinfo|groups': [KEY],
  xlen: [KEY],
  xreadgroup: ['GROUP', 'group', 'consumer', 'STREAMS', KEY, '>'],
};

const OCCASIONAL: Probes = {
  exists: [KEY],
  get: [KEY],
  hdel: [KEY, 'field'],
  'memory|usage': [KEY],
  xadd: [KEY, 'NOMKSTREAM', '*', 'field', 'value'],
  xclaim: [KEY, 'group', 'consumer', 0, 0],
  'xgroup|delconsumer': [KEY, 'group', 'consumer'],
  'xinfo|consumers': [KEY, 'group'],
  xpending: [KEY, 'group'],
  xtrim: [KEY, 'MAXLEN', 0],
};

/** An ACL that only forbids the probe's key doesn't match. */
const REFUSAL =
  /^NOPERM .*to run|^ERR (?:unknown|unsupported) |^ERR .*(?:not allowed|not supported|disabled)/iu;

/** Returns undefined if the command is disabled, or forbidden to this user. */
export async function unlessRefused<T>(reply: Promise<T>): Promise<T | undefined> {
  try {
    return await reply;
  } catch (thrown) {
    if (thrown instanceof Error && REFUSAL.test(thrown.message)) return undefined;
    throw thrown;
  }
}

/** @param mayWrite allows trying RPUSH, which has no harmless form */
export async function findRefusedCommands(
  redis: Redis,
  mayWrite: boolean,
): Promise<{ essential: string[]; occasional: string[] }> {
  const [essential, occasional] = await Promise.all([probe(redis, ESSENTIAL), probe(redis, OCCASIONAL)]);
  if (mayWrite && essential.length === 0)
    essential.push(...(await probe(redis, { rpush: [KEY, ''], del: [KEY] })));
  return { essential, occasional };
}

async function probe(redis: Redis, probes: Probes): Promise<string[]> {
  const replies = await Promise.all(
    Object.entries(probes).map(([name, args]) => {
      const [command = '', ...subcommand] = name.split('|');
      return unlessRefused(redis.call(command, ...subcommand, ...args)).catch((thrown: Error) => {
        if (thrown.name !== 'ReplyError' || isReplicaError(thrown)) throw thrown;
        return null;
      });
    }),
  );
  return Object.keys(probes).filter((_, index) => replies[index] === undefined);
}
