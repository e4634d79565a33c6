import { ColonnadeError, hasOutline, hasWrittenOutline } from '@colonnade/contracts';
import type { EstateStore, Mutation } from '@colonnade/estate-store';
import type { Value } from '@colonnade/value';
import { isForced } from '../estate/force.ts';
import { describeBroken } from './describe.ts';
import { findEffects } from './effects.ts';
import { targetsOf } from './graph.ts';
import { namesOf, pidOf, reachesMinions } from './mutated.ts';
import { readPillarChanges } from './read-change.ts';
import { hasOutlines, type ReferenceCache } from './reference-cache.ts';

type Store = Pick<EstateStore, 'openView' | 'listOutlines' | 'pickPillars' | 'pickMinions'>;

/**
 * Gives the check of writes. It refuses a change of pillars that newly breaks a reference for any minion.
 * The check throws ColonnadeError `conflict`, or `unavailable`.
 */
export function createWriteCheck(store: Store, references: ReferenceCache) {
  async function touchesReferences(mutations: readonly Mutation[]): Promise<boolean> {
    if (mutations.some((mutation) => targetsOf({ value: newValueOf(mutation) })?.length !== 0)) return true;
    if (!(await hasOutlines(store))) return false;
    const { targets, referrers } = await references();
    if (targets.size === 0) return false;
    const { removed, added } = await readPillarChanges(store, mutations);
    return namesOf([...removed, ...added]).some((name) => targets.has(name) || referrers.has(name));
  }

  return async (mutations: readonly Mutation[]): Promise<void> => {
    // A minion that is deleted or moved takes its pillars along.
    if (isForced() || mutations.some(({ kind }) => kind === 'minion.delete')) return;
    if (!mutations.some(changesWrittenPillar) || !(await touchesReferences(mutations))) return;
    const { broken } = await findEffects(store, references, mutations, { firstBroken: true });
    if (broken.length === 0) return;
    const advice = 'Nothing was written. Mend these first, or write anyway with --force (?force=true)';
    throw new ColonnadeError('conflict', `this would break references: ${describeBroken(broken)}. ${advice}`);
  };
}

/** Minions' own generated values do not count. */
function changesWrittenPillar(mutation: Mutation): boolean {
  const value = newValueOf(mutation);
  if (hasOutline(value) && !hasWrittenOutline(value)) return false;
  return mutation.kind === 'pillar.create' ? reachesMinions(mutation.record) : pidOf(mutation) !== undefined;
}

/** The value that a mutation gives a pillar, or null. */
function newValueOf(mutation: Mutation): Value {
  if (mutation.kind === 'pillar.create' || mutation.kind === 'pillar.restore') return mutation.record.value;
  return mutation.kind === 'pillar.update' || mutation.kind === 'pillar.move' ? mutation.value : null;
}
