import type { Mutation, PillarRecord } from '@colonnade/estate-store';
import { pidOf } from '../effects/mutated.ts';
import type { Estate } from '../estate/estate.ts';
import { readOwnPillars } from '../generated/find.ts';
import { isGenerated } from '../generated/slots.ts';

type Store = Estate['store'];

/** Adds mutations to delete the generated values that a deleted minion would leave behind. */
export async function completeDeletions(
  store: Store,
  mutations: readonly Mutation[],
): Promise<readonly Mutation[]> {
  const minion = mutations.find((one) => one.kind === 'minion.delete');
  if (minion === undefined) return mutations;
  // A move reports its deleted pillars before its moved ones.
  const at = mutations.findIndex((one) => one === minion || pidOf(one) !== undefined);
  const taken = new Set(mutations.map(pidOf));
  const left = (await readOwnPillars(store, minion)).filter((one) => isGenerated(one) && !taken.has(one.pid));
  return mutations.toSpliced(at, 0, ...left.map(deletionOf));
}

/** Deletes whichever version is current, because the generator may renew a value at any time. */
export function deletionOf({ pid }: PillarRecord): Mutation {
  return { kind: 'pillar.delete', pid, expectTick: undefined };
}
