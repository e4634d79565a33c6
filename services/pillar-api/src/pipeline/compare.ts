import type { Compatibility, Effects, MergeWarning } from '@colonnade/contracts';
import type { Clock, EstateStore } from '@colonnade/estate-store';
import type { CoverageOf } from '../effects/coverage.ts';
import type { Dependencies } from '../effects/dependencies.ts';
import { findEffects, type WatchedChange } from '../effects/effects.ts';
import { createGraph, follow, type Graph, targetsOf } from '../effects/graph.ts';
import type { SchemaRunner } from '../effects/misfits.ts';
import { EVERY_NAME, namesOf } from '../effects/mutated.ts';
import { inPieces } from '../effects/pieces.ts';
import { hasOutlines, type ReferenceCache } from '../effects/reference-cache.ts';
import { type Outcome, ofKind, type RecordChange } from '../estate/pipeline-types.ts';
import type { KnownClock } from './clock.ts';
import type { Verdicts } from './doors.ts';
import { receivedSides } from './records.ts';

type Store = Pick<EstateStore, 'openView' | 'listOutlines' | 'pickPillars' | 'pickMinions' | 'hasSchemas'>;
export type EffectParts = {
  store: Store;
  references: ReferenceCache;
  schemas: SchemaRunner;
  clock: KnownClock;
  compatibility?: Compatibility;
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
    records,
    showsEffects,
    watch,
    signal,
  }: Pick<WatchedChange, 'mutations' | 'showsEffects' | 'watch' | 'signal'> & Pick<Outcome, 'records'>,
  verdicts: Verdicts,
): Promise<Compared> {
  const { store, references, schemas, compatibility } = parts;
  let readGraph = createGraphReader(parts);
  const mayBreakReferences = async () =>
    !showsEffects && verdicts.references === 'refuse' && (await touchesReferences(readGraph, records));
  const mayBreakSchemas = async () =>
    showsEffects
      ? verdicts.schemas !== 'skip'
      : verdicts.schemas === 'refuse' && (await touchesSchemas(store, readGraph, records));
  let clock = await parts.clock.recall();
  let [firstBroken, checksSchemas] = [await mayBreakReferences(), await mayBreakSchemas()];
  let dependencies: Dependencies | undefined;
  if (!showsEffects && !firstBroken && !checksSchemas)
    return { effects: undefined, warnings: [], clock, dependencies };
  // The comparison is too slow to risk repeating it over a stale clock. Read the current clock, then decide again which
  // checks are needed.
  clock = await parts.clock.read();
  readGraph = createGraphReader(parts);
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
    compatibility,
    firstBroken,
    watch,
    signal,
    onDependencies,
    ...fitting,
    onCoverage: showsEffects ? onCoverage : undefined,
    onWarnings: showsEffects ? (found) => warnings.push(...found) : undefined,
  });
  // A comparison that looks only for schema violations may come across broken references, too.
  const found = showsEffects || firstBroken ? effects : { ...effects, broken: [] };
  return { effects: found, coverageOf, warnings, clock, dependencies };
}

/** The stores that have had an outline. Asking again could only save a read of the cache. */
const outlined = new WeakSet<Store>();

/** Lets both checks share one read of the references. */
function createGraphReader({ store, references }: EffectParts): ReferenceCache {
  let graph: Promise<Graph> | undefined;
  const read = async () => {
    if (!outlined.has(store) && !(await hasOutlines(store))) return createGraph();
    outlined.add(store);
    return await references();
  };
  return () => {
    graph ??= read();
    return graph;
  };
}

async function touchesReferences(references: ReferenceCache, records: readonly RecordChange[]) {
  const pillars = ofKind(records, 'pillar');
  const written = receivedSides(pillars);
  if (written.length === 0) return false;
  if (pillars.some(({ after }) => after !== undefined && targetsOf(after)?.length !== 0)) return true;
  const { targets, referrers } = await references();
  if (targets.size === 0) return false;
  return namesOf(written).some((name) => name === EVERY_NAME || targets.has(name) || referrers.has(name));
}

async function touchesSchemas(store: Store, references: ReferenceCache, records: readonly RecordChange[]) {
  if (ofKind(records, 'schema').some(({ after }) => after !== undefined)) return true;
  const movesScopes = records.some(changesScopes);
  const written = namesOf(receivedSides(ofKind(records, 'pillar')));
  if ((!movesScopes && written.length === 0) || !(await store.hasSchemas())) return false;
  if (movesScopes || written.includes(EVERY_NAME)) return true;
  for await (const names of inPieces(follow([await references()], 'referrers', written)))
    if (await store.hasSchemas(names)) return true;
  return false;
}

/** Whether minions may get other scopes. A new collection or master has no minions yet. */
function changesScopes({ kind, before, after }: RecordChange): boolean {
  if (after === undefined) return false;
  if (kind === 'collection') return before !== undefined && before.parentId !== after.parentId;
  if (kind === 'master') return before !== undefined && before.envs.join() !== after.envs.join();
  return kind === 'minion';
}
