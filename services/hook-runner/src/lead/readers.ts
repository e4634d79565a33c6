import type { Bus } from '@colonnade/bus';
import { hooksConsumer, touchesConsumer } from '@colonnade/contracts';
import { TAKEOVER_MS } from './lease.ts';

/** How often a waiting runner looks at the leader. */
export const LOOK_EVERY_MS = 500;
const MOST_LOOKS = TAKEOVER_MS / LOOK_EVERY_MS;

/** `lately`: no runner takes events right now, but it is too early to say that the last one is gone. */
export type Readers = 'now' | 'lately' | 'none';

/**
 * Watches whether another runner takes events. That shows the ones that hold no lease: earlier releases, and those without
 * the copy. Such a runner has no pull open between two batches, or while it reconnects. So it counts as gone only after
 * it has been missing for as many looks in a row as it was seen, up to the time of a takeover.
 */
export function watchReaders(bus: Pick<Bus, 'countPulls'>) {
  let [sightings, misses] = [0, 0];
  return {
    /** @throws ColonnadeError if NATS cannot tell, and no reader has been seen */
    async look(): Promise<Readers> {
      try {
        const pulls = await Promise.all([hooksConsumer, touchesConsumer].map(bus.countPulls));
        if (pulls.some((count) => count > 0)) {
          [sightings, misses] = [Math.min(sightings + 1, MOST_LOOKS), 0];
          return 'now';
        }
        misses += 1;
      } catch (thrown) {
        if (sightings === 0) throw thrown;
        misses = 0;
      }
      return misses > sightings ? 'none' : 'lately';
    },
    /** The reader has turned out to hold the lease, which tells more. */
    forget(): void {
      sightings = 0;
    },
  };
}
