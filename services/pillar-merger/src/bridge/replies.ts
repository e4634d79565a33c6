import { BRIDGE_CONSUMER_GROUP, bridgeReplyKey, bridgeRequestKey } from '@colonnade/contracts';
import { Command, type Redis } from 'ioredis';

export type StoredReply = {
  master: string;
  entryId: string;
  /** Counted from the time in the entry's id. */
  ttlMs: number;
  /** How long Redis keeps the reply for the master. */
  keepMs: number;
  /** A Buffer if the reply is sealed. */
  text: string | Buffer;
};

/**
 * Stores a reply. Returns false if it is too late or the entry was already answered.
 * @throws the Redis client's error
 */
export type StoreReply = (reply: StoredReply) => Promise<boolean>;

type QueuedReply = { reply: StoredReply; stored: PromiseWithResolvers<boolean> };

/**
 * The maximum size of a group of replies. Redis limits the size of a command and blocks other clients while running it,
 * so a larger reply is sent on its own.
 */
const MAX_GROUP_CHARS = 256 * 1024;

/** Creates a function that stores replies, sending those that are ready at the same time in a single call. */
export function createBatchingReplyWriter(redis: Redis): StoreReply {
  let group: QueuedReply[] = [];
  let chars = 0;
  const flush = (): void => {
    if (group.length > 0) void storeGroup(redis, group);
    group = [];
    chars = 0;
  };
  return (reply) => {
    if (chars + reply.text.length > MAX_GROUP_CHARS) flush();
    if (group.length === 0) process.nextTick(flush);
    const stored = Promise.withResolvers<boolean>();
    group.push({ reply, stored });
    chars += reply.text.length;
    return stored.promise;
  };
}

/** Settles every reply's promise. Never throws. */
async function storeGroup(redis: Redis, group: readonly QueuedReply[]): Promise<void> {
  const keys: string[] = [];
  const args: (string | number | Buffer)[] = [BRIDGE_CONSUMER_GROUP];
  for (const { reply } of group) {
    keys.push(bridgeRequestKey(reply.master), bridgeReplyKey(reply.master, reply.entryId));
    args.push(reply.entryId, reply.ttlMs, reply.keepMs, reply.text);
  }
  try {
    // Bypass the client's automatic pipelining, which would wait for another turn of the event loop.
    const command = new Command('fcall', ['colonnade_replies', keys.length, ...keys, ...args]);
    const results = (await redis.sendCommand(command)) as number[];
    for (const [i, { stored }] of group.entries()) stored.resolve(results[i] === 1);
  } catch (error) {
    for (const { stored } of group) stored.reject(error);
  }
}
