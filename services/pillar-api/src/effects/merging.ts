import { ColonnadeError, getLookupName, MERGE_OPTIONS_PILLAR } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import {
  createOutlineResolver,
  isHiddenKey,
  type LayeredPillarKey,
  type MarkerProblem,
  mergeScopes,
  mergeValues,
  type OutlineResolution,
  toLayeredPillarKeys,
} from '@colonnade/merge';
import type { Value, ValueObject } from '@colonnade/value';

export type ScopePillars = ReadonlyMap<string, PillarRecord>;
/** A minion's scopes, or a function that finds the layers that one lookup has chosen among them. */
export type LayerSource = readonly ScopePillars[] | ((name: string) => LayeredPillarKey | undefined);
export type LayerConverter = (layer: PillarRecord) => PillarRecord;

/** The pillar of one minion, merged name by name and without decrypting. */
export type LazyMergedPillar = {
  find(name: string): LayeredPillarKey | undefined;
  /** `value` is undefined if the minion neither gets the name nor may look it up. */
  resolve(
    name: string,
    includeHidden: boolean,
  ): { value: OutlineResolution | undefined; faults: readonly MarkerProblem[] };
  /** Resolves a name with a placeholder for each missing grain. Other broken references become null. */
  resolveWithPlaceholders(name: string): OutlineResolution | undefined;
  /** Resolves a name after replacing each layer. Returns undefined if a reference then breaks. */
  resolveConverted(name: string, convertLayer: LayerConverter): OutlineResolution | undefined;
  /** Whether the merge has hit the error limit and stopped looking for more. */
  hasHitErrorLimit(): boolean;
};

/** Facts stay as placeholders, so that otherwise identical minions compare equal. */
const FACT_PLACEHOLDERS = {
  minion: toFactPlaceholder('minion'),
  host: toFactPlaceholder('host'),
  master: toFactPlaceholder('master'),
};
const MAX_PROBLEMS = 100;
const NO_GRAINS: ValueObject = {};

function toFactPlaceholder(fact: string): string {
  return `\${colonnade:${fact}}`;
}

/**
 * Returns a function that starts merging a list of scopes. Merges that have layers in common share the results. If no
 * grains are given, references to them remain placeholders.
 * @param convert replaces each layer before it is merged
 */
export function createMerger(
  convert?: LayerConverter,
): (source: LayerSource, grains?: ValueObject) => LazyMergedPillar {
  const mergePlain = createPlainMerger();
  const findConverted = (source: LayerSource, name: string) => {
    if (typeof source !== 'function') return findLayers(source, name, convert);
    const key = source(name);
    return key && convert ? { ...key, layers: key.layers.map(convert) } : key;
  };
  const start = (
    source: LayerSource,
    grains: ValueObject = NO_GRAINS,
    assumeGrains = grains === NO_GRAINS,
  ): LazyMergedPillar => {
    const keys = new Map<string, LayeredPillarKey | undefined>();
    const find = (name: string) => {
      if (!keys.has(name)) keys.set(name, findConverted(source, name));
      return keys.get(name);
    };
    const resolver = createOutlineResolver(find, {
      facts: FACT_PLACEHOLDERS,
      grains,
      assumeGrains,
      assumeGenerated: true,
      showStops: true,
      maxProblems: MAX_PROBLEMS,
    });
    const resolve: LazyMergedPillar['resolve'] = (name, includeHidden) => {
      const key = find(name);
      if (key === undefined || (!includeHidden && isHiddenKey(key) && getLookupName(name) === undefined))
        return { value: undefined, faults: [] };
      if (!key.layers.some(({ isSecret }) => isSecret))
        return { value: { value: mergePlain(key), isSecret: false, isMarked: false }, faults: [] };
      const previousCount = resolver.problems.length;
      return { value: resolver.resolve(name), faults: resolver.problems.slice(previousCount) };
    };
    return {
      find,
      // A merge of its own, because one that has hit the error limit resolves every marker to null.
      resolveWithPlaceholders: (name) => start(source, grains, true).resolve(name, false).value,
      resolveConverted(name, convertLayer) {
        const findKey = (wanted: string) => {
          const key = find(wanted);
          return key && { ...key, layers: key.layers.map(convertLayer) };
        };
        const { value, faults } = start(findKey, grains, assumeGrains).resolve(name, false);
        return faults.length === 0 ? value : undefined;
      },
      hasHitErrorLimit: () => resolver.problems.length >= MAX_PROBLEMS,
      resolve(name, includeHidden) {
        try {
          return resolve(name, includeHidden);
        } catch (error) {
          // A stored outline that cannot be read fails the merge, as a broken reference does.
          if (!(error instanceof ColonnadeError) || error.code !== 'value_invalid') throw error;
          return {
            value: undefined,
            faults: [{ name, path: [], reason: error.message, lacksGenerated: false }],
          };
        }
      },
    };
  };
  return start;
}

export function findLayers(
  scopes: readonly ScopePillars[],
  name: string,
  convert?: LayerConverter,
): LayeredPillarKey | undefined {
  const records = scopes.flatMap((scope) =>
    [scope.get(name) ?? [], scope.get(MERGE_OPTIONS_PILLAR) ?? []].flat(),
  );
  return toLayeredPillarKeys(mergeScopes([name], () => (convert ? records.map(convert) : records)))[0];
}

/** Merges each distinct list of shared layers once, then merges the minion's own layer on top. */
function createPlainMerger(): (key: LayeredPillarKey) => Value {
  const merged = new Map<string, Value>();
  const mergeShared = (layers: readonly PillarRecord[], strategy: LayeredPillarKey['strategy']): Value => {
    // Key by object identity, because a stored pillar and its changed version have the same pid.
    const key = [strategy, ...layers.map((layer) => getLayerId(layer))].join();
    if (!merged.has(key))
      merged.set(
        key,
        mergeValues(
          layers.map(({ value }) => value),
          strategy,
        ),
      );
    return merged.get(key) as Value;
  };
  const layerIds = new Map<PillarRecord, number>();
  const getLayerId = (layer: PillarRecord) => {
    if (!layerIds.has(layer)) layerIds.set(layer, layerIds.size);
    return layerIds.get(layer);
  };
  return ({ layers, strategy }) => {
    const last = layers.at(-1) as PillarRecord;
    if (layers.length === 1) return last.value;
    if (last.tgtType !== 'minion') return mergeShared(layers, strategy);
    return mergeValues([mergeShared(layers.slice(0, -1), strategy), last.value], strategy);
  };
}
