import type { BridgeClient } from '@colonnade/embedded';
import type { Value } from '@colonnade/value';
import { requestPillar } from './bench-stack.ts';

/** A master with one bridge client per worker. */
export type SimulatedMaster = { id: string; bridges: readonly BridgeClient[]; minions: readonly string[] };

/**
 * Requests every minion's pillar once, and checks that `own` holds the minion's ID.
 * @returns the seconds until the last minion has its pillar
 * @throws if a reply is missing or wrong
 */
export async function requestAllPillars(masters: readonly SimulatedMaster[]): Promise<number> {
  const startedMs = performance.now();
  await Promise.all(
    masters.flatMap(({ bridges, minions }) => {
      const remaining = [...minions];
      return bridges.map(async (bridge) => {
        for (let id = remaining.pop(); id !== undefined; id = remaining.pop()) {
          const { pillar } = await requestPillar(bridge, id);
          const { own } = pillar as Record<string, Value>;
          if (own !== id) throw new Error(`${id} was given the pillar of ${String(own)}`);
        }
      });
    }),
  );
  return (performance.now() - startedMs) / 1000;
}
