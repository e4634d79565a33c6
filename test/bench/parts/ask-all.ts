import type { BridgeClient } from '@colonnade/embedded';
import type { Value } from '@colonnade/value';
import { askForPillar } from './bench-stack.ts';

/** A master with a bridge for each of its workers. */
export type AskingMaster = { id: string; bridges: readonly BridgeClient[]; minions: readonly string[] };

/**
 * Every minion asks once. Its pillar `own` must hold its id.
 * @returns seconds until the last minion has its pillar
 * @throws when one is not answered, or wrongly
 */
export async function askAll(masters: readonly AskingMaster[]): Promise<number> {
  const startedMs = performance.now();
  await Promise.all(
    masters.flatMap(({ bridges, minions }) => {
      const left = [...minions];
      return bridges.map(async (bridge) => {
        for (let id = left.pop(); id !== undefined; id = left.pop()) {
          const { pillar } = await askForPillar(bridge, id);
          const { own } = pillar as Record<string, Value>;
          if (own !== id) throw new Error(`${id} was given the pillar of ${String(own)}`);
        }
      });
    }),
  );
  return (performance.now() - startedMs) / 1000;
}
