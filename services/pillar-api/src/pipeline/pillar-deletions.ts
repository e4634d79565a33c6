import type { Mutation, PillarRecord } from '@colonnade/estate-store';
import { getExistingPid } from '../effects/simulate-mutations.ts';
import type { Estate } from '../estate/estate.ts';
import { readMinionScopePillars } from '../generated-values/find-slots.ts';
import { isMinionGeneratedPillar } from '../generated-values/slots.ts';

type Store = Estate['store'];

/** Adds mutations to delete the generated values that a deleted minion would leave behind. */
export async function addGeneratedValueDeletions(
  store: Store,
  mutations: readonly Mutation[],
): Promise<readonly Mutation[]> {
  const minion = mutations.find((mutation) => mutation.kind === 'minion.delete');
  if (minion === undefined) return mutations;
  // A move reports its deleted pillars before its moved ones.
  const index = mutations.findIndex(
    (mutation) => mutation === minion || getExistingPid(mutation) !== undefined,
  );
  const mutatedPids = new Set(mutations.map(getExistingPid));
  const leftovers = (await readMinionScopePillars(store, minion)).filter(
    (pillar) => isMinionGeneratedPillar(pillar) && !mutatedPids.has(pillar.pid),
  );
  return mutations.toSpliced(index, 0, ...leftovers.map(toPillarDeletion));
}

/** Deletes whichever version is current, because the generator may renew a value at any time. */
export function toPillarDeletion({ pid }: PillarRecord): Mutation {
  return { kind: 'pillar.delete', pid, expectTick: undefined };
}
