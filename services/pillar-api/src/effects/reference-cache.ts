import { hasOutline } from '@colonnade/contracts';
import type { Clock, EstateStore, Mutation } from '@colonnade/estate-store';
import { iterateRows } from '../estate/estate.ts';
import { batchKeys } from '../estate/key-batches.ts';
import { readClockAndChangedKeys } from '../estate/read-snapshot.ts';
import { addPillarToGraph, createReferenceGraph, type ReferenceGraph } from './reference-graph.ts';

type Store = Pick<EstateStore, 'snapshot' | 'listOutlines' | 'pickPillars'>;
type CachedGraph = { clock: Clock; graph: ReferenceGraph };

/**
 * Returns a graph of all stored references, possibly with stale edges.
 * @throws ColonnadeError `unavailable`
 */
export type ReferenceCache = () => Promise<ReferenceGraph>;

export type NotingReferenceCache = ReferenceCache & {
  /** Spares the next call from reading this write, if it follows the last one read and cannot add a reference. */
  noteWrite(clock: Clock, mutations: readonly Mutation[]): void;
};

/** Reads all outlines once, and then only those that any process has written since. Edges are never removed. */
export function createReferenceCache(store: Store): NotingReferenceCache {
  let cached: CachedGraph | undefined;
  const read = shareNextRun(async () => {
    cached = (cached && (await catchUp(store, cached))) ?? (await readAll(store));
    return cached.graph;
  });
  return Object.assign(read, {
    noteWrite(clock: Clock, mutations: readonly Mutation[]) {
      const isNext = cached?.clock.incarnation === clock.incarnation && cached.clock.tick === clock.tick - 1;
      if (cached && isNext && mutations.every(storesWholeValue)) cached = { ...cached, clock };
    },
  });
}

function storesWholeValue(mutation: Mutation): boolean {
  if (mutation.kind === 'pillar.create') return !hasOutline(mutation.record.value);
  return mutation.kind === 'pillar.update' && !hasOutline(mutation.value);
}

/** @returns undefined if the store no longer knows what has changed */
async function catchUp(store: Store, { clock: since, graph }: CachedGraph): Promise<CachedGraph | undefined> {
  const { clock, changed } = await readClockAndChangedKeys(store, since);
  if (changed === 'all') return undefined;
  const scopes = changed.flatMap((key) => (key.startsWith('scope:') ? key.slice('scope:'.length) : []));
  for await (const pillarenv of batchKeys(scopes))
    for (const pillar of await store.pickPillars({
      pillarenv,
      hasOutline: true,
      tick: { above: since.tick },
    }))
      addPillarToGraph(graph, pillar);
  return { clock, graph };
}

/** Callers share a run that starts after their call, because one that is under way may miss a write that they saw. */
function shareNextRun<T>(work: () => Promise<T>): () => Promise<T> {
  let last: Promise<unknown> = Promise.resolve();
  let next: Promise<T> | undefined;
  const start = () => {
    next = undefined;
    return work();
  };
  return () => {
    next ??= last.then(start, start);
    last = next;
    return next;
  };
}

async function readAll(store: Store): Promise<CachedGraph> {
  const { clock } = await readClockAndChangedKeys(store, undefined);
  const graph = createReferenceGraph();
  for await (const pillar of iterateRows((page) => store.listOutlines(page))) addPillarToGraph(graph, pillar);
  return { clock, graph };
}

/** Costs a single index lookup. */
export async function hasOutlines(store: Pick<Store, 'listOutlines'>): Promise<boolean> {
  const { rows, next } = await store.listOutlines({ after: undefined, limit: 1 });
  return rows.length > 0 || next !== undefined;
}
