import type { Vitals } from '@colonnade/contracts';
import type { HealthCheck } from '../check.ts';
import type { HealthFinding } from '../findings.ts';

export const bridgeCheck: HealthCheck = {
  name: 'service',
  part: 'redis',
  run: ({ vitals, pinged }) => checkBridge(vitals, pinged),
};

const ADVICE = 'Check that Redis is running, and look at the log and the REDIS settings of pillar-merger.';
const OUT_OF_MEMORY =
  'Redis is out of memory. Find and delete whatever fills it with "redis-cli --bigkeys", or raise maxmemory.';

/**
 * Returns a single finding for all the mergers that cannot use the bridge's Redis. A merger that reports no fault is
 * assumed to work, even if it is too old to report one or its vitals are late.
 * @param pinged the service of each process that answered a ping
 */
export function checkBridge(
  vitals: readonly Pick<Vitals, 'service' | 'host' | 'bridge_fault'>[],
  pinged: readonly string[],
): HealthFinding[] {
  const mergers = vitals.filter(({ service }) => service === 'pillar-merger');
  const failing = mergers.filter((merger) => merger.bridge_fault !== undefined);
  if (failing[0] === undefined) return [];
  const total = Math.max(mergers.length, pinged.filter((name) => name === 'pillar-merger').length);
  const isDown = failing.length === total;
  const hosts = [...new Set(failing.map(({ host }) => host))].sort().join(', ');
  const title = `pillar-merger on ${hosts} cannot use Redis`;
  const effect = isDown ? 'Salt gets no pillars over the bridge.' : 'Salt now depends on the other mergers.';
  const cause = failing[0].bridge_fault;
  const detail = `${effect} ${cause?.includes('OOM ') ? OUT_OF_MEMORY : ADVICE} Cause: ${cause}`;
  return [{ check: 'service', about: 'Redis', problem: { urgency: isDown ? 'now' : 'soon', title, detail } }];
}
