import { ColonnadeError, readOutline } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import {
  isGeneratedPillarName,
  isGrainReference,
  listMarkerReferences,
  listMarkers,
} from '@colonnade/value/outline';

type Pillar = Pick<PillarRecord, 'pillarenv' | 'name' | 'value'>;
type Edges = Map<string, Set<string>>;

/** Tracks which names refer to which, across all scopes. An extra edge costs time but never changes a result. */
export type ReferenceGraph = {
  targets: Edges;
  referrers: Edges;
  /** The number of `per: minion` recipes that each pillar has, or last had, keyed by scope and name. */
  recipes: Map<string, number>;
};

/** The target of every reference to a grain. No pillar has a tab in its name. */
export const GRAINS_TARGET = '\tgrains';

export function createReferenceGraph(): ReferenceGraph {
  return { targets: new Map(), referrers: new Map(), recipes: new Map() };
}

/** Returns the names that a pillar refers to, or undefined if its outline is unreadable. */
export function findReferenceTargets({ value }: Pick<Pillar, 'value'>): string[] | undefined {
  try {
    const markers = listMarkers(readOutline(value)?.value ?? null);
    return markers.flatMap(({ marker }) =>
      listMarkerReferences(marker).map((reference) =>
        isGrainReference(reference) ? GRAINS_TARGET : reference.name,
      ),
    );
  } catch (error) {
    if (error instanceof ColonnadeError) return undefined;
    throw error;
  }
}

/**
 * Adds a pillar's references to the graph. An unreadable outline gets an edge to itself, so that it is resolved and its
 * error is reported.
 */
export function addPillarToGraph({ targets, referrers, recipes }: ReferenceGraph, pillar: Pillar): void {
  const referencedNames = findReferenceTargets(pillar);
  const outline = referencedNames && readOutline(pillar.value);
  const count = outline?.generated === false ? [...outline.refersTo].filter(isGeneratedPillarName).length : 0;
  if (count > 0) recipes.set(`${pillar.pillarenv}\n${pillar.name}`, count);
  for (const target of referencedNames ?? [pillar.name]) {
    targets.set(pillar.name, (targets.get(pillar.name) ?? new Set()).add(target));
    referrers.set(target, (referrers.get(target) ?? new Set()).add(pillar.name));
  }
}

/** Returns these names and every name reachable from them in any of the graphs. */
export function findReachableNames(
  graphs: readonly ReferenceGraph[],
  direction: 'targets' | 'referrers',
  names: Iterable<string>,
): Set<string> {
  const reachable = new Set(names);
  // Iterating over a Set also visits the items added along the way.
  for (const name of reachable)
    for (const graph of graphs) for (const next of graph[direction].get(name) ?? []) reachable.add(next);
  return reachable;
}
