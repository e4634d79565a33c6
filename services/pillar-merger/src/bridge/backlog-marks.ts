// A merger that holds unstored reports of use keeps a mark in Redis, so that the others can tell if they die with it.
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
};

/** `atMs` is in milliseconds since this process started. Until `forget` is called, every merger finds the loss. */
type Loss = { atMs: number; forget(): Promise<void> };

/** A live merger renews its mark every two seconds. */
const ABANDONED_AFTER_MS = 8000;

export function createBacklogMarks(commands: Redis, consumer: string): BacklogMarks {
  let ownMark: string | undefined;
  let count = 0;
  /** When each sign of a loss was first seen. */
  let seenAtMs: Map<string, number> | undefined;
  const run = <T>(command: Promise<T>): Promise<T> =>
    command.catch((error) => Promise.reject(fromRedisError(error)));
  const add = (field: string) => run(commands.hset(BRIDGE_UNREPORTED_KEY, field, ''));
  const remove = (field: string | undefined) => field && run(commands.hdel(BRIDGE_UNREPORTED_KEY, field));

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
    async findLoss() {
      const [info, fields] = await run(
        Promise.all([commands.info('server'), commands.hkeys(BRIDGE_UNREPORTED_KEY)]),
      );
      // This field is missing after a flush or a restart, and after a failover, which can lose the latest writes.
      const server = `server:${/run_id:(\w+)/u.exec(info)?.[1] ?? ''}`;
      const isIntact = fields.includes(server);
      const marks = fields.filter((field) => field !== server && field !== ownMark);
      const nowMs = performance.now();
      const seen = new Map(marks.map((mark) => [mark, seenAtMs?.get(mark) ?? nowMs]));
      // On the first look, the data was missing from the start.
      if (!isIntact) seen.set(server, seenAtMs === undefined ? 0 : (seenAtMs.get(server) ?? nowMs));
      seenAtMs = seen;
      const lost = [...seen].filter(([, atMs]) => !isIntact || nowMs - atMs >= ABANDONED_AFTER_MS);
      if (lost.length === 0) return undefined;
      return {
        atMs: Math.max(...lost.map(([, atMs]) => atMs)),
        async forget() {
          await Promise.all(lost.map(([field]) => (field === server ? add(field) : remove(field))));
          for (const [field] of lost) seenAtMs?.delete(field);
        },
      };
    },
  };
}
