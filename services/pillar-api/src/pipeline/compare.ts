import { type Effects, hasOutline, hasWrittenOutline, type MergeWarning } from '@colonnade/contracts';
import type { Clock, EstateStore, Mutation } from '@colonnade/estate-store';
import type { CoverageOf } from '../effects/coverage.ts';
import type { Dependencies } from '../effects/dependencies.ts';
import { findEffects, type WatchedChange } from '../effects/effects.ts';
import { follow, targetsOf } from '../effects/graph.ts';
import type { SchemaRunner } from '../effects/misfits.ts';
import { EVERY_NAME, namesOf, newValueOf, pidOf, reachesMinions } from '../effects/mutated.ts';
import { inPieces } from '../effects/pieces.ts';
import { readPillarChanges } from '../effects/read-change.ts';
import { hasOutlines, type ReferenceCache } from '../effects/reference-cache.ts';
import type { KnownClock } from './clock.ts';
import type { Verdicts } from './doors.ts';

type Store = Pick<
  EstateStore,
  'openView' | 'listOutlines' | 'pickPillars' | 'pickMinions' | 'hasSchemas' | 'getCollection' | 'getMaster'
>;
export type EffectParts = {
  store: Store;
  references: ReferenceCache;
  schemas: SchemaRunner;
  clock: KnownClock;
};

/** The result of comparing minions. `clock` is read before any of the compared data. */
type Compared = {
  effects: Effects | undefined;
  coverageOf?: CoverageOf | undefined;
  warnings: MergeWarning[];
  clock: Clock;
  dependencies: Dependencies | undefined;
};

/**
 * Compares all minions in one pass to find the references and schemas that a change would break. Most writes skip this,
 * because no reference or schema depends on their names.
 * @throws ColonnadeError as for `findEffects`
 */
export async function compareMinions(
  parts: EffectParts,
  {
    mutations,
    showsEffects,
    watch,
    signal,
  }: Pick<WatchedChange, 'mutations' | 'showsEffects' | 'watch' | 'signal'>,
  verdicts: Verdicts,
): Promise<Compared> {
  const { store, references, schemas } = parts;
  const mayBreakReferences = async () =>
    !showsEffects && verdicts.references === 'refuse' && (await touchesReferences(parts, mutations));
  const mayBreakSchemas = async () =>
    showsEffects
      ? verdicts.schemas !== 'skip'
      : verdicts.schemas === 'refuse' && (await touchesSchemas(parts, mutations));
  let clock = await parts.clock.recall();
  let [firstBroken, checksSchemas] = [await mayBreakReferences(), await mayBreakSchemas()];
  let dependencies: Dependencies | undefined;
  if (!showsEffects && !firstBroken && !checksSchemas)
    return { effects: undefined, warnings: [], clock, dependencies };
  // The comparison is too slow to risk repeating it over a stale clock. Read the current clock, then decide again which
  // checks are needed.
  clock = await parts.clock.read();
  firstBroken ||= await mayBreakReferences();
  checksSchemas ||= await mayBreakSchemas();
  const onDependencies = (found: Dependencies) => {
    dependencies = found;
  };
  let coverageOf: CoverageOf | undefined;
  const onCoverage = (found: CoverageOf) => {
    coverageOf = found;
  };
  const warnings: MergeWarning[] = [];
  const fitting = checksSchemas ? { schemas, onlyMisfits: !showsEffects && !firstBroken } : {};
  const effects = await findEffects(store, references, mutations, {
    firstBroken,
    watch,
    signal,
    onDependencies,
    ...fitting,
    onCoverage: showsEffects ? onCoverage : undefined,
    onWarnings: showsEffects ? (found) => warnings.push(...found) : undefined,
  });
  // A comparison that looks only for schema violations may come across broken references, too.
  // Don't copy the effects that are shown, because `countOmittedNames` knows them by identity.
  const found = showsEffects || firstBroken ? effects : { ...effects, broken: [] };
  return { effects: found, coverageOf, warnings, clock, dependencies };
}

async function touchesReferences({ store, references }: EffectParts, mutations: readonly Mutation[]) {
  if (!mutations.some(changesWrittenPillar)) return false;
  if (mutations.some((mutation) => targetsOf({ value: newValueOf(mutation) })?.length !== 0)) return true;
  if (!(await hasOutlines(store))) return false;
  const { targets, referrers } = await references();
  if (targets.size === 0) return false;
  const { removed, added } = await readPillarChanges(store, mutations);
  return namesOf([...removed, ...added]).some(
    (name) => name === EVERY_NAME || targets.has(name) || referrers.has(name),
  );
}

async function touchesSchemas({ store, references }: EffectParts, mutations: readonly Mutation[]) {
  if (mutations.some(({ kind }) => kind === 'schema.put')) return true;
  const ofScopes = mutations.filter(mayChangeScopes);
  if (ofScopes.length === 0 && !mutations.some(changesWrittenPillar)) return false;
  if (!(await store.hasSchemas())) return false;
  for (const mutation of ofScopes) if (await changesScopes(store, mutation)) return true;
  const { removed, added } = await readPillarChanges(store, mutations);
  const written = namesOf([...removed, ...added]);
  if (written.includes(EVERY_NAME)) return true;
  const graphs = (await hasOutlines(store)) ? [await references()] : [];
  for await (const names of inPieces(follow(graphs, 'referrers', written)))
    if (await store.hasSchemas(names)) return true;
  return false;
}

function mayChangeScopes(mutation: Mutation): boolean {
  if (mutation.kind === 'collection.put' || mutation.kind === 'master.put')
    return mutation.expect !== 'absent';
  return mutation.kind === 'minion.put' || mutation.kind === 'minion.ruled';
}

/**
 * Whether a mutation may change minions' scopes. Updating a collection or master does so only if its parent or
 * environments change.
 */
async function changesScopes(store: Store, mutation: Mutation): Promise<boolean> {
  if (mutation.kind === 'collection.put')
    return (await store.getCollection(mutation.record.id))?.parentId !== mutation.record.parentId;
  if (mutation.kind === 'master.put')
    return (await store.getMaster(mutation.record.id))?.envs.join() !== mutation.record.envs.join();
  return true;
}

/** Whether a mutation changes a pillar that a user wrote, as opposed to a per-minion generated value. */
function changesWrittenPillar(mutation: Mutation): boolean {
  const value = newValueOf(mutation);
  if (hasOutline(value) && !hasWrittenOutline(value)) return false;
  return mutation.kind === 'pillar.create' ? reachesMinions(mutation.record) : pidOf(mutation) !== undefined;
}
