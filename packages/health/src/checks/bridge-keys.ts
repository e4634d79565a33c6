import { type BridgeKeyUse, describeOutdatedKey, type Vitals } from '@colonnade/contracts';
import type { HealthCheck, ProblemDefinition } from '../check.ts';
import type { HealthFinding } from '../findings.ts';

const BRIDGE_KEY_PROBLEM = {
  name: 'bridge_key',
  kind: 'service',
  needs: ['vitals'],
  when: "a master uses an [old bridge key](../salt/sealed-bridge.md#rotate-the-key). This is urgent if a merger doesn't have the key, because the master then gets no pillars",
  alert: 'BridgeKeyIsOutdated',
  summary: 'Master @ uses an old or unknown bridge key.',
  remedy:
    "[Update the master's connection](../salt/salt-master.md#update-the-connection), so that it uses the current key.",
} as const satisfies ProblemDefinition;

export const bridgeKeysCheck: HealthCheck = {
  name: 'bridge_key',
  part: 'masters',
  defines: [BRIDGE_KEY_PROBLEM],
  run: ({ vitals }) => checkOutdatedBridgeKeys(vitals),
};

type Mergers = readonly Pick<Vitals, 'bridge_keys'>[];

const RANK = { unknown: 0, old: 1, current: 2 };

/** Lists the keys that each master uses, worst first. A key drops out once the master has moved on to a better one. */
export function listBridgeKeyUses(vitals: Mergers): BridgeKeyUse[] {
  const allUses = vitals.flatMap((merger) => merger.bridge_keys ?? []);
  const remaining = [...Map.groupBy(allUses, ({ master }) => master).values()].flatMap((uses) =>
    uses.filter(
      ({ key_id, state, at_ms }) =>
        !uses.some((next) => next.key_id !== key_id && RANK[next.state] > RANK[state] && next.at_ms > at_ms),
    ),
  );
  const distinct = new Map(remaining.map(({ at_ms: _, ...use }) => [JSON.stringify(use), use]));
  return [...distinct.values()].sort(
    (a, b) => a.master.localeCompare(b.master) || RANK[a.state] - RANK[b.state],
  );
}

/** Returns one finding for each master that uses an old or unknown key. */
export function checkOutdatedBridgeKeys(vitals: Mergers): HealthFinding[] {
  const outdated = listBridgeKeyUses(vitals).filter(({ state }) => state !== 'current');
  return outdated
    .filter(({ master }, index) => outdated[index - 1]?.master !== master)
    .map((use) => ({
      check: BRIDGE_KEY_PROBLEM.name,
      about: use.master,
      problem: { urgency: use.state === 'unknown' ? 'now' : 'soon', ...describeOutdatedKey(use) },
    }));
}
