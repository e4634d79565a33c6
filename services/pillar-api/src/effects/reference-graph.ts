import {
  ColonnadeError,
  getLookupName,
  parseLookupPillarName,
  readOutline,
  toLookupPillarName,
} from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import { isMapping } from '@colonnade/value';
import {
  getMarkerContent,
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
  /** The names of all values of lookup secrets. */
  lookupValues: Set<string>;
  /** The names of the lookup secrets' values for environments, by the name of the shared value. */
  envValues: Edges;
  /** The number of `per: minion` recipes that each pillar has, or last had, keyed by scope and name. */
  recipes: Map<string, number>;
  /** The scopes that have, or once had, a recipe of any kind. */
  recipeScopes: Set<string>;
  /** The CAs that a recipe names, or once named. */
  authorities: Set<string>;
};

/** The target of every reference to a grain. No pillar has a tab in its name. */
export const GRAINS_TARGET = '\tgrains';

export function createReferenceGraph(): ReferenceGraph {
  return {
    targets: new Map(),
    referrers: new Map(),
    lookupValues: new Set(),
    envValues: new Map(),
    recipes: new Map(),
    recipeScopes: new Set(),
    authorities: new Set(),
  };
}

export function buildReferenceGraph(pillars: readonly Pillar[]): ReferenceGraph {
  const graph = createReferenceGraph();
  for (const pillar of pillars) addPillarToGraph(graph, pillar);
  return graph;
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
export function addPillarToGraph(graph: ReferenceGraph, pillar: Pillar): void {
  const { targets, referrers, lookupValues, envValues, recipes, recipeScopes, authorities } = graph;
  if (getLookupName(pillar.name) !== undefined) lookupValues.add(pillar.name);
  const sharedName = toSharedName(pillar.name);
  if (sharedName !== pillar.name) envValues.getOrInsert(sharedName, new Set()).add(pillar.name);
  const referencedNames = findReferenceTargets(pillar);
  const outline = referencedNames && readOutline(pillar.value);
  const count = outline?.generated === false ? [...outline.refersTo].filter(isGeneratedPillarName).length : 0;
  if (count > 0) recipes.set(`${pillar.pillarenv}\n${pillar.name}`, count);
  for (const { tag, marker } of listMarkers(outline?.value ?? null)) {
    if (tag !== '!generate') continue;
    recipeScopes.add(pillar.pillarenv);
    const recipe = getMarkerContent(marker);
    if (isMapping(recipe) && typeof recipe.ca === 'string') authorities.add(recipe.ca);
  }
  for (const target of referencedNames ?? [pillar.name]) {
    targets.set(pillar.name, (targets.get(pillar.name) ?? new Set()).add(target));
    referrers.set(target, (referrers.get(target) ?? new Set()).add(pillar.name));
  }
}

/** Maps an environment's value of a lookup secret to the name of the shared value, and any other name to itself. */
export function toSharedName(pillarName: string): string {
  const lookup = parseLookupPillarName(pillarName);
  return lookup?.env === undefined ? pillarName : toLookupPillarName({ name: lookup.name });
}

/** Returns a name together with the other values of the same lookup secret, any of which a lookup may get instead. */
export function listAlternativeNames({ envValues }: ReferenceGraph, name: string): string[] {
  const sharedName = toSharedName(name);
  return [name, sharedName, ...(envValues.get(sharedName) ?? [])];
}

/** Returns these names and every name reachable from them in any of the graphs, each with its alternatives. */
export function findReachableNames(
  graphs: readonly ReferenceGraph[],
  direction: 'targets' | 'referrers',
  names: Iterable<string>,
): Set<string> {
  const reachable = new Set(names);
  // Iterating over a Set also visits the items added along the way.
  for (const name of reachable)
    for (const next of iterateNeighbors(graphs, direction, name)) reachable.add(next);
  return reachable;
}

/** Returns the names that lead to a grain, among these and those that they refer to. */
export function findGrainUsers(graphs: readonly ReferenceGraph[], names: Iterable<string>): Set<string> {
  const reachable = findReachableNames(graphs, 'targets', names);
  if (!reachable.has(GRAINS_TARGET)) return new Set();
  const sources = new Map<string, string[]>();
  for (const name of reachable)
    for (const next of iterateNeighbors(graphs, 'targets', name)) sources.getOrInsert(next, []).push(name);
  const users = new Set([GRAINS_TARGET]);
  for (const name of users) for (const source of sources.get(name) ?? []) users.add(source);
  return users;
}

function* iterateNeighbors(
  graphs: readonly ReferenceGraph[],
  direction: 'targets' | 'referrers',
  name: string,
) {
  for (const graph of graphs) {
    yield* graph[direction].get(name) ?? [];
    yield* listAlternativeNames(graph, name);
  }
}
