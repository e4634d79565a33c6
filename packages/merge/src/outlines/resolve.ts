import { isSaltControlName, LIMITS } from '@colonnade/contracts';
import { stringifyOrdered, type Value, type ValueObject } from '@colonnade/value';
import { listMarkers, outlineToValue, type PathStep } from '@colonnade/value/outline';
import type { LayeredPillarKey } from '../layers.ts';
import { serializeOutline } from './json.ts';
import { measureOutline } from './measure.ts';
import { findMarkersAboveSecretLayers, getMergedNode, listCiphertexts } from './merged-nodes.ts';
import { attemptMarker, resolveMarker } from './resolve-marker.ts';
import { RESOLVED_NULL, replaceMarkers } from './resolved-node.ts';
import type { ResolveOptions, ResolverState } from './resolver-state.ts';
import { buildSecretStandIn } from './stand-ins.ts';
import {
  GRAIN_CONTROLS_SALT_REASON,
  type MarkerProblem,
  TOO_DEEP_REASON,
  TOO_LARGE_REASON,
  Unresolvable,
} from './unresolvable.ts';

export type OutlineResolution = {
  /** Markers that could not be resolved are null. */
  value: Value;
  /** True if the value contains a secret or a stand-in for one. */
  isSecret: boolean;
  /** True if the value has numeric keys, bytes or large integers. `value` is then an outline with no other markers. */
  isMarked: boolean;
};

export type OutlineResolver = {
  /** Merges the layers of a name that `findKey` knows, and resolves its markers. */
  resolve(name: string): OutlineResolution;
  /**
   * Returns the JSON of `resolve(name).value` without building that value. Requires `plaintexts`.
   * @returns undefined if the name has an error or a key with `!`, in which case the caller should use `resolve`
   */
  resolveJson(name: string): string | undefined;
  /** The problems found in the names resolved so far. */
  problems: readonly MarkerProblem[];
};

const NEEDS_RESOLVE = new Unresolvable('');

/**
 * Creates a resolver for one minion's outlines. Each marker is resolved once, and sizes are counted before anything is
 * copied.
 * @param findKey looks up the layers of a name, including hidden names
 */
export function createOutlineResolver(
  findKey: (name: string) => LayeredPillarKey | undefined,
  options: ResolveOptions,
): OutlineResolver {
  const { facts, grains = null, plaintexts, maxProblems = 1 } = options;
  const state: ResolverState = {
    findKey,
    options,
    facts,
    grains,
    plaintexts,
    maxProblems,
    problems: [],
    merged: new Map(),
    owners: new Map(),
    resolved: new Map(),
    inProgress: [],
    standInsByName: new Map(),
    resolveMarker: (marker) => resolveMarker(state, marker),
    addedBytes: 0,
    builtBytes: 0,
  };
  return {
    resolve: (name) => resolveName(state, name),
    resolveJson: (name) => resolveJson(state, name),
    problems: state.problems,
  };
}

function resolveName(state: ResolverState, name: string): OutlineResolution {
  const { node = null, isSecret = false } = getMergedNode(state, name) ?? {};
  const isBlind = isSecret && state.plaintexts === undefined;
  const effectiveMarkers = isBlind ? findMarkersAboveSecretLayers(state.findKey(name)) : undefined;
  let paths: Map<ValueObject, readonly PathStep[]> | undefined;
  const root = replaceMarkers(node, (marker) => {
    if (state.problems.length >= state.maxProblems) return RESOLVED_NULL;
    try {
      const result = attemptMarker(state, marker);
      if (result.hasGrain && isSaltControlName(name)) throw new Unresolvable(GRAIN_CONTROLS_SALT_REASON);
      state.addedBytes += result.added;
      if (state.addedBytes > LIMITS.referenceBytes) throw new Unresolvable(TOO_LARGE_REASON);
      return result;
    } catch (error) {
      if (!(error instanceof Unresolvable)) throw error;
      if (effectiveMarkers?.has(marker) === false && !error.lacksGenerated) return RESOLVED_NULL;
      paths ??= new Map(listMarkers(node).map((entry) => [entry.marker, entry.path]));
      state.problems.push({ name, path: paths.get(marker) ?? [], ...error });
      return RESOLVED_NULL;
    }
  });
  if (isBlind)
    return {
      value: buildSecretStandIn([listCiphertexts(state.findKey(name)), root.value]),
      isSecret,
      isMarked: false,
    };
  if (root.depth > LIMITS.valueDepth) {
    state.problems.push({ name, path: [], reason: TOO_DEEP_REASON, lacksGenerated: false });
    return { value: null, isSecret, isMarked: false };
  }
  const plain = root.isTagged ? outlineToValue(root.value) : root.value;
  return {
    value: plain === undefined ? root.value : plain,
    isSecret: isSecret || root.isSecret,
    isMarked: plain === undefined,
  };
}

function resolveJson(state: ResolverState, name: string): string | undefined {
  const node = getMergedNode(state, name)?.node ?? null;
  if (measureOutline(node).isTagged) return undefined;
  let added = state.addedBytes;
  try {
    const json = serializeOutline(node, (marker, depth) => {
      const result = attemptMarker(state, marker);
      if (result.hasGrain && isSaltControlName(name)) throw NEEDS_RESOLVE;
      added += result.added;
      if (result.isTagged || depth + result.depth > LIMITS.valueDepth || added > LIMITS.referenceBytes)
        throw NEEDS_RESOLVE;
      return stringifyOrdered(result.value);
    });
    state.addedBytes = added;
    return json;
  } catch (error) {
    if (error instanceof Unresolvable) return undefined;
    throw error;
  }
}
