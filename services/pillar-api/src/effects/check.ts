import { ColonnadeError, hasOutline, hasWrittenOutline } from '@colonnade/contracts';
import type { EstateStore, Mutation } from '@colonnade/estate-store';
import type { Value } from '@colonnade/value';
import { isForced, isUnchecked } from '../estate/force.ts';
import { describeBroken, describeMisfits } from './describe.ts';
import { findEffects } from './effects.ts';
import { follow, targetsOf } from './graph.ts';
import type { SchemaRunner } from './misfits.ts';
import { namesOf, pidOf, reachesMinions } from './mutated.ts';
import { inPieces } from './pieces.ts';
import { readPillarChanges } from './read-change.ts';
import { hasOutlines, type ReferenceCache } from './reference-cache.ts';

type Store = Pick<
  EstateStore,
  'openView' | 'listOutlines' | 'pickPillars' | 'pickMinions' | 'hasSchemas' | 'getCollection' | 'getMaster'
>;

/**
 * Gives the check of writes. It refuses a change that newly breaks a reference or a schema for any minion.
 * The check throws ColonnadeError `conflict` (a reference), `unprocessable` (a schema), or `unavailable`.
 */
export function createWriteCheck(store: Store, references: ReferenceCache, schemas: SchemaRunner) {
  async function touchesReferences(mutations: readonly Mutation[]): Promise<boolean> {
    if (mutations.some((mutation) => targetsOf({ value: newValueOf(mutation) })?.length !== 0)) return true;
    if (!(await hasOutlines(store))) return false;
    const { targets, referrers } = await references();
    if (targets.size === 0) return false;
    const { removed, added } = await readPillarChanges(store, mutations);
    return namesOf([...removed, ...added]).some((name) => targets.has(name) || referrers.has(name));
  }

  async function touchesSchemas(mutations: readonly Mutation[]): Promise<boolean> {
    if (mutations.some(({ kind }) => kind === 'schema.put')) return true;
    const ofScopes = mutations.filter(mayChangeScopes);
    if (ofScopes.length === 0 && !mutations.some(changesWrittenPillar)) return false;
    if (!(await store.hasSchemas())) return false;
    for (const mutation of ofScopes) if (await changesScopes(store, mutation)) return true;
    const { removed, added } = await readPillarChanges(store, mutations);
    const graphs = (await hasOutlines(store)) ? [await references()] : [];
    for await (const names of inPieces(follow(graphs, 'referrers', namesOf([...removed, ...added]))))
      if (await store.hasSchemas(names)) return true;
    return false;
  }

  return async (mutations: readonly Mutation[]): Promise<void> => {
    // A minion that is deleted or moved takes its pillars along.
    if (isUnchecked() || mutations.some(({ kind }) => kind === 'minion.delete')) return;
    const firstBroken =
      !isForced() && mutations.some(changesWrittenPillar) && (await touchesReferences(mutations));
    const fitting = (await touchesSchemas(mutations)) ? { schemas, onlyMisfits: !firstBroken } : undefined;
    if (!firstBroken && fitting === undefined) return;
    const { broken, misfits } = await findEffects(store, references, mutations, { firstBroken, ...fitting });
    if (firstBroken && broken.length > 0) {
      const summary = `this would break references: ${describeBroken(broken)}. Nothing was written. Mend these first`;
      throw new ColonnadeError('conflict', `${summary}, or write anyway with --force (?force=true)`, {
        reason: 'breaks_references',
        details: { summary },
      });
    }
    if (misfits === undefined) return;
    const advice = 'Nothing was written. Mend the values, or change the schema';
    throw new ColonnadeError('unprocessable', `${describeMisfits(misfits)}. ${advice}`, {
      reason: 'breaks_schema',
    });
  };
}

/** Whether a user may give minions other scopes by it. Only a master's registration has a quota. */
function mayChangeScopes(mutation: Mutation): boolean {
  if (mutation.kind === 'minion.put') return mutation.maxOfMaster === undefined;
  return (
    (mutation.kind === 'collection.put' || mutation.kind === 'master.put') && mutation.expect !== 'absent'
  );
}

/** A collection may keep its parent, and a master its environments, as when it gets a token. */
async function changesScopes(store: Store, mutation: Mutation): Promise<boolean> {
  if (mutation.kind === 'collection.put')
    return (await store.getCollection(mutation.record.id))?.parentId !== mutation.record.parentId;
  if (mutation.kind === 'master.put')
    return (await store.getMaster(mutation.record.id))?.envs.join() !== mutation.record.envs.join();
  return true;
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
