import { setImmediate } from 'node:timers/promises';
import type { Clock, EstateStore } from '@colonnade/estate-store';
import { everyRow } from '../estate/estate.ts';
import { readChanges } from '../estate/read-snapshot.ts';
import { addPillar, createGraph, type Graph } from './graph.ts';
import { inPieces } from './pieces.ts';

type Store = Pick<EstateStore, 'snapshot' | 'listOutlines' | 'pickPillars'>;
type Known = { clock: Clock; graph: Graph };

/**
 * Returns a graph of all stored references, possibly with stale edges.
 * @throws ColonnadeError `unavailable`
 */
export type ReferenceCache = () => Promise<Graph>;

/**
 * Reads all outlines once, then rereads only the scopes that any process has changed. Edges are never removed, so
 * concurrent callers need no lock.
 */
export function createReferenceCache(store: Store): ReferenceCache {
  let known: Known | undefined;
  let loading: Promise<Known> | undefined;
  const load = () => {
    loading ??= readAll(store).finally(() => {
      loading = undefined;
    });
    return loading;
  };
  return async () => {
    for (let isReread = false; ; isReread = true) {
      const own = known ?? (await load());
      known = own;
      const { clock, changed } = await readChanges(store, own.clock);
      if (changed === 'all') {
        // Reread only once, so that a flood of writes cannot keep the caller waiting forever.
        if (isReread) return own.graph;
        if (known === own) known = undefined;
        continue;
      }
      const scopes = changed.flatMap((key) => (key.startsWith('scope:') ? key.slice('scope:'.length) : []));
      for await (const pillarenv of inPieces(scopes))
        for (const pillar of await store.pickPillars({ pillarenv, isSecret: true }))
          addPillar(own.graph, pillar);
      own.clock = clock;
      return own.graph;
    }
  };
}

async function readAll(store: Store): Promise<Known> {
  const { clock } = await readChanges(store, undefined);
  const graph = createGraph();
  const readPage: Store['listOutlines'] = (page) => setImmediate().then(() => store.listOutlines(page));
  for await (const pillar of everyRow(readPage)) addPillar(graph, pillar);
  return { clock, graph };
}

/** Costs a single index lookup. */
export async function hasOutlines(store: Pick<Store, 'listOutlines'>): Promise<boolean> {
  const { rows, next } = await store.listOutlines({ after: undefined, limit: 1 });
  return rows.length > 0 || next !== undefined;
}
