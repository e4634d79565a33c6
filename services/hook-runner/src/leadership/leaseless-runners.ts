import type { Bus } from '@colonnade/bus';
import { affectedMinionsConsumer, hooksConsumer } from '@colonnade/contracts';
import { TAKEOVER_MS } from './lease.ts';

/** How often a waiting runner checks on the leader. */
export const LEASE_POLL_MS = 500;
const MAX_POLLS = TAKEOVER_MS / LEASE_POLL_MS;

/**
 * `lately` means that no runner is consuming events right now, but it is too early to conclude that the last one is
 * gone.
 */
export type LeaselessRunnerPresence = 'now' | 'lately' | 'none';

/**
 * Detects runners that consume events without holding a lease, because their history copy is
 * turned off. Such a runner has no open pull between batches or while it reconnects, so one missed poll proves nothing.
 * The longer it was seen, the longer it must be missing to count as gone, up to TAKEOVER_MS.
 */
export function createLeaselessRunnerDetector(bus: Pick<Bus, 'countPulls'>) {
  let sightings = 0;
  let misses = 0;
  return {
    /** @throws ColonnadeError if NATS does not respond and no reader has been seen yet */
    async poll(): Promise<LeaselessRunnerPresence> {
      try {
        const pulls = await Promise.all([hooksConsumer, affectedMinionsConsumer].map(bus.countPulls));
        if (pulls.some((count) => count > 0)) {
          sightings = Math.min(sightings + 1, MAX_POLLS);
          misses = 0;
          return 'now';
        }
        misses += 1;
      } catch (error) {
        if (sightings === 0) throw error;
        misses = 0;
      }
      return misses > sightings ? 'none' : 'lately';
    },
    /** Call this when the reader turns out to hold the lease, which is the more reliable signal. */
    reset(): void {
      sightings = 0;
    },
  };
}
