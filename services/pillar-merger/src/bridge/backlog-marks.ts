// A merger that holds unstored reports of use keeps a mark in Redis, so that the others can tell if they die with it.
// The same hash remembers how many reports the store has had, so that they can tell if it loses some.
import { BRIDGE_UNREPORTED_KEY } from '@colonnade/contracts';
import type { Redis } from 'ioredis';
import { fromRedisError } from './redis.ts';

/** All methods throw the ColonnadeError `redis_unavailable`. */
export type BacklogMarks = {
  /** Sets this merger's mark, or replaces it with a new one. */
  put(): Promise<void>;
  clear(): Promise<void>;
  isSet(): boolean;
  /** Finds marks that nobody renews, or that Redis may have lost. */
  findLoss(): Promise<Loss | undefined>;
  /** Returns the highest count that any merger has noted. */
  readStoredCount(): Promise<number>;
  noteStoredCount(count: number): Promise<void>;
};

/** `atMs` is in milliseconds since this process started. Until `forget` is called, every merger finds the loss. */
type Loss = { atMs: number; forget(): Promise<void> };

/** A live merger renews its mark every two seconds. */
const ABANDONED_AFTER_MS = 8000;
/** Each count is a field of its own, so that a late write can't replace a higher one. */
const COUNT_PREFIX = 'stored=';

export function createBacklogMarks(commands: Redis, consumer: string): BacklogMarks {
  let ownMark: string | undefined;
  let count = 0;
  /** When each sign of a loss was first seen. */
  let seenAtMs = new Map<string, number>();
  const run = <T>(command: Promise<T>): Promise<T> =>
    command.catch((error) => Promise.reject(fromRedisError(error)));
  const add = (field: string) => run(commands.hset(BRIDGE_UNREPORTED_KEY, field, ''));
  const remove = (field: string | undefined) => field && run(commands.hdel(BRIDGE_UNREPORTED_KEY, field));
  const listCounts = async () =>
    (await run(commands.hkeys(BRIDGE_UNREPORTED_KEY)))
      .filter((field) => field.startsWith(COUNT_PREFIX))
      .map((field) => Number(field.slice(COUNT_PREFIX.length)));

  return {
    async put() {
      const previous = ownMark;
      ownMark = `${consumer}:${++count}`;
      await Promise.all([add(ownMark), remove(previous)]);
    },
    async clear() {
      const previous = ownMark;
      ownMark = undefined;
      await remove(previous);
    },
    isSet: () => ownMark !== undefined,
    readStoredCount: async () => Math.max(0, ...(await listCounts())),
    async noteStoredCount(stored) {
      const [, counts] = await Promise.all([add(COUNT_PREFIX + stored), listCounts()]);
      await Promise.all(
        counts.filter((other) => other < stored).map((other) => remove(COUNT_PREFIX + other)),
      );
    },
    async findLoss() {
      const [info, fields] = await run(
        Promise.all([commands.info('server'), commands.hkeys(BRIDGE_UNREPORTED_KEY)]),
      );
      // This field is missing after a flush or a restart, and after a failover, which can lose the latest writes.
      const server = `server:${/run_id:(\w+)/u.exec(info)?.[1] ?? ''}`;
      const isIntact = fields.includes(server);
      const marks = fields.filter(
        (field) => field !== server && field !== ownMark && !field.startsWith(COUNT_PREFIX),
      );
      const nowMs = performance.now();
      const seen = new Map(marks.map((mark) => [mark, seenAtMs.get(mark) ?? nowMs]));
      if (!isIntact) seen.set(server, seenAtMs.get(server) ?? nowMs);
      seenAtMs = seen;
      const lost = [...seen].filter(([, atMs]) => !isIntact || nowMs - atMs >= ABANDONED_AFTER_MS);
      if (lost.length === 0) return undefined;
      return {
        atMs: Math.max(...lost.map(([, atMs]) => atMs)),
        async forget() {
          await Promise.all(lost.map(([field]) => (field === server ? add(field) : remove(field))));
          for (const [field] of lost) seenAtMs.delete(field);
        },
      };
    },
  };
}
