import type { MergeStrategy } from '@colonnade/contracts';
import {
  isMapping,
  orderedEntries,
  stringifyCanonical,
  toOrderedObject,
  type Value,
  type ValueObject,
} from '@colonnade/value';

/** Decides which mappings are replaced whole, like scalars. In an outline, these are the markers. */
type IsLeaf = (mapping: ValueObject) => boolean;
const NO_LEAF: IsLeaf = () => false;

/**
 * Merges one or more values, given from most general to most specific. As in Salt, a key keeps the position where it
 * first appeared.
 */
export function mergeValues(values: readonly Value[], strategy: MergeStrategy, isLeaf = NO_LEAF): Value {
  return values.reduce((below, above) => {
    if (!canCombine(below, above, strategy, isLeaf)) return above;
    if (Array.isArray(below)) return joinLists(below, above as Value[], strategy);
    const merged = new Map(orderedEntries(below as ValueObject));
    for (const [key, value] of orderedEntries(above as ValueObject))
      merged.set(key, mergeValues([merged.get(key) ?? null, value], strategy, isLeaf));
    return toOrderedObject(merged);
  });
}

/** A value and its origin. The value is undefined if it is unknown, as it is for a secret. */
export type MergeLayer<T> = { origin: T; value: Value | undefined };

/**
 * Lists the origins of each leaf key in the merged value. An unknown value could override or extend any earlier layer,
 * so it is reported together with those layers under the empty path.
 */
export function traceMerge<T>(
  layers: readonly MergeLayer<T>[],
  strategy: MergeStrategy,
  isLeaf = NO_LEAF,
): TracedPath<T>[] {
  const firstKnownIndex = layers.findLastIndex(({ value }) => value === undefined) + 1;
  const hiddenOrigins = layers.slice(0, firstKnownIndex).map(({ origin }) => origin);
  const knownLayers = layers.slice(firstKnownIndex);
  const knownPaths = knownLayers.length === 0 ? [] : trace(knownLayers, strategy, isLeaf, []);
  if (hiddenOrigins.length === 0) return knownPaths;
  return [{ path: [], from: hiddenOrigins }, ...knownPaths];
}

type TracedPath<T> = { path: string[]; from: T[] };

function trace<T>(
  layers: readonly MergeLayer<T>[],
  strategy: MergeStrategy,
  isLeaf: IsLeaf,
  path: string[],
): TracedPath<T>[] {
  const firstIndex = layers.findLastIndex(
    ({ value }, i) => !canCombine(layers[i - 1]?.value, value, strategy, isLeaf),
  );
  const effectiveLayers = layers.slice(firstIndex);
  const members = effectiveLayers.flatMap(({ origin, value: mapping }) =>
    isMapping(mapping) && !isLeaf(mapping)
      ? orderedEntries(mapping).map(([key, value]) => ({ key, origin, value }))
      : [],
  );
  if (members.length === 0) return [{ path, from: effectiveLayers.map(({ origin }) => origin) }];
  const byKey = Map.groupBy(members, ({ key }) => key);
  return [...byKey].flatMap(([key, inner]) => trace(inner, strategy, isLeaf, [...path, key]));
}

function canCombine(
  below: Value | undefined,
  above: Value | undefined,
  strategy: MergeStrategy,
  isLeaf: IsLeaf,
): boolean {
  if (strategy === 'whole') return false;
  if (isMapping(below) && isMapping(above)) return !isLeaf(below) && !isLeaf(above);
  return strategy !== 'deep' && Array.isArray(below) && Array.isArray(above);
}

function joinLists(below: Value[], above: Value[], strategy: MergeStrategy): Value[] {
  const items = [...below, ...above];
  if (strategy === 'deep_append') return items;
  return [...Map.groupBy(items, stringifyCanonical).values()].map(([first]) => first as Value);
}
