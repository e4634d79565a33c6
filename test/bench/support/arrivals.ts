import { randomUUID } from 'node:crypto';

const LOST_AFTER_MS = 60_000;

/** Matches events that arrive with the calls that sent them. */
export type ArrivalTracker = {
  record(id: string): void;
  /**
   * Publishes an event with a new ID, and waits for it.
   * @throws if it is refused or doesn't arrive within a minute
   */
  roundTrip(publish: (id: string) => Promise<unknown>): Promise<void>;
};

export function createArrivalTracker(): ArrivalTracker {
  const waiting = new Map<string, () => void>();
  return {
    record: (id) => waiting.get(id)?.(),
    async roundTrip(publish) {
      const id = randomUUID();
      const { promise, resolve, reject } = Promise.withResolvers<void>();
      using _timeout = setTimeout(() => reject(new Error('an event did not arrive')), LOST_AFTER_MS);
      waiting.set(id, resolve);
      await Promise.all([publish(id), promise]).finally(() => waiting.delete(id));
    },
  };
}
