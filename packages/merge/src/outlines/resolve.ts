import {
  ColonnadeError,
  ENC_MARKER,
  isSaltControlName,
  isStopName,
  isWholeSecret,
  LIMITS,
  readOutline,
  STOP_PILLAR,
} from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import { getDefinitionKind } from '@colonnade/policies/kinds';
import {
  isMapping,
  orderedKeys,
  stringifyOrdered,
  toOrderedObject,
  type Value,
  type ValueObject,
} from '@colonnade/value';
import {
  describeFieldPath,
  findField,
  findStep,
  formatReference,
  getGeneratedPillarName,
  getGeneratedState,
  getGeneratedValue,
  getMarkerContent,
  getMarkerTag,
  getMember,
  isGrainReference,
  isMarker,
  listMarkers,
  outlineToValue,
  type PathStep,
  type PillarReference,
  parseReference,
  parseTextTemplate,
  valueToOutline,
} from '@colonnade/value/outline';
import { mergeValues } from '../deep-merge.ts';
import type { LayeredKey } from '../layers.ts';
import { serializeOutline } from './json.ts';
import { measureContainer, measureOutline, type OutlineMeasure } from './measure.ts';
import { applyRemovals } from './removals.ts';
import { buildGeneratedPlaceholder, buildSecretStandIn, isSecretStandIn } from './stand-ins.ts';
import { describeStop, isStopActive } from './stops.ts';

/** The reserved pillar name that references use to access a minion's facts. */
const FACTS_NAME = 'colonnade';

/** The values of `colonnade:minion`, `colonnade:host` and `colonnade:master`. */
export type MinionFacts = { minion: string; host: string; master: string };

export function buildMinionFacts(master: string, minion: string): MinionFacts {
  return { minion, host: minion.split('.', 1)[0] ?? minion, master };
}

export type ResolveOptions = {
  facts: MinionFacts;
  /**
   * The result of `getInventoryGrains`, or `supposed` to assume that every grain exists and resolves to its own
   * placeholder text.
   */
  grains?: ValueObject | 'supposed' | undefined;
  /** Resolves each grain that `grains` lacks to its placeholder text. */
  assumeGrains?: boolean;
  /** The plaintext of each needed record that holds secrets. Without it, secrets become stand-ins. */
  plaintexts?: ReadonlyMap<PillarRecord, Value> | undefined;
  /** Assumes that per-minion generated values exist instead of reading them. Valid only without `plaintexts`. */
  assumeGenerated?: boolean;
  /** Resolves each stop to its message, so that it counts as a value instead of a problem. */
  showStops?: boolean;
  /** After this many problems, the remaining markers resolve to null. Defaults to 1. */
  maxProblems?: number;
};

export type OutlineResolution = {
  /** Markers that could not be resolved are null. */
  value: Value;
  /** True if the value contains a secret or a stand-in for one. */
  isSecret: boolean;
  /** True if the value has numeric keys, bytes or large integers. `value` is then an outline with no other markers. */
  isMarked: boolean;
};

/** Describes a marker that cannot be resolved. It contains paths, never values. */
export type MarkerProblem = {
  name: string;
  path: readonly PathStep[];
  reason: string;
  /** True if the minion's own value hasn't been generated yet. */
  lacksGenerated: boolean;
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

export function toResolveError({ name, path, reason }: MarkerProblem): ColonnadeError {
  return new ColonnadeError(
    'value_invalid',
    isStopName(name) ? reason : `${describeFieldPath(path, name)}: ${reason}`,
  );
}

/** A part of an outline with its markers resolved. */
type ResolvedNode = OutlineMeasure & {
  value: Value;
  /** The number of bytes that references added. */
  added: number;
  /** The length of the longest chain of references. */
  chain: number;
  isSecret: boolean;
  /** True if the value includes a grain, which means that the minion controls part of it. */
  hasGrain: boolean;
};

/** A node of a merged outline. If any layer of a name is a whole secret, all of its nodes are secret. */
type LocatedNode = { node: Value; isSecret: boolean; chain: number; isGrain?: boolean };

/** Doesn't extend Error, because capturing a stack trace would cost more than resolving. */
class Unresolvable {
  readonly reason: string;
  readonly lacksGenerated: boolean;

  constructor(reason: string, lacksGenerated = false) {
    this.reason = reason;
    this.lacksGenerated = lacksGenerated;
  }
}

const TOO_LONG = `more than ${LIMITS.referenceChain} references are chained together`;
const TOO_LARGE = `references add more than ${LIMITS.referenceBytes} bytes to the minion's pillar`;
const TOO_DEEP = `references nest it deeper than ${LIMITS.valueDepth} levels`;
const CYCLE = 'its references form a cycle';
const CONTROLS_SALT = 'it contains a grain, and minions must not be able to choose values that control Salt';
const NEEDS_RESOLVE = new Unresolvable('');
const RESOLVED_NULL = toLiteral(null);
/**
 * Limits the total size of the strings that are built before the final size is known. It allows the full
 * `referenceBytes` for each step of the longest chain.
 */
const MAX_BUILT_BYTES = LIMITS.referenceChain * LIMITS.referenceBytes;

/**
 * Whether a problem is a cycle or an exceeded limit. Unlike a missing target, these can't be fixed by adding a pillar.
 */
export function isCycleOrOverLimit({ reason }: Pick<MarkerProblem, 'reason'>): boolean {
  return [CYCLE, TOO_LONG, TOO_LARGE, TOO_DEEP].includes(reason);
}

/**
 * Creates a resolver for one minion's outlines. Each marker is resolved once, and sizes are counted before anything is
 * copied.
 * @param findKey looks up the layers of a name, including hidden names
 */
export function createOutlineResolver(
  findKey: (name: string) => LayeredKey | undefined,
  options: ResolveOptions,
): OutlineResolver {
  const { facts, grains = null, plaintexts, maxProblems = 1 } = options;
  const problems: MarkerProblem[] = [];
  const merged = new Map<string, LocatedNode | undefined>();
  const owners = new Map<ValueObject, PillarRecord>();
  const resolved = new Map<Value, ResolvedNode>();
  const inProgress = new Set<ValueObject>();
  const standInsByName = new Map<string, ValueObject>();
  let addedBytes = 0;
  let builtBytes = 0;

  function getMergedNode(name: string): LocatedNode | undefined {
    if (!merged.has(name)) {
      const key = name === FACTS_NAME ? undefined : findKey(name);
      const node = name === FACTS_NAME ? facts : key && mergeLayers(key);
      const isSecret = key?.layers.some(isWholeSecret) === true;
      merged.set(name, node === undefined ? undefined : { node, isSecret, chain: 0 });
    }
    return merged.get(name);
  }

  /** Without plaintext, whole secrets are skipped here, and the name later resolves to a stand-in. */
  function mergeLayers({ layers, strategy }: LayeredKey): Value {
    const values = layers.flatMap((layer) => {
      if (!layer.isSecret) return [toCachedOutline(layer.value)];
      const outline = readOutline(layer.value);
      if (outline === undefined)
        return plaintexts === undefined ? [] : [valueToOutline(requirePlaintext(layer))];
      for (const { marker } of outline.sealed) owners.set(marker, layer);
      return [outline.value];
    });
    const node = values.length === 0 ? null : mergeValues(values, strategy, isMarker);
    // A removal may target a key of a skipped whole secret, so keep it and let it count toward the stamp.
    const isBlind = values.length < layers.length;
    return !isBlind && layers.some(hasRemovals) ? applyRemovals(node) : node;
  }

  function requirePlaintext(record: PillarRecord | undefined): Value {
    const plaintext = record && plaintexts?.get(record);
    if (plaintext === undefined) throw new ColonnadeError('internal', 'a secret was not decrypted');
    return plaintext;
  }

  /**
   * Returns the stand-in for references to a name that has a whole secret. We can't tell what the secret overrides, so
   * the stand-in covers all layers. A provisional stand-in for the unresolved value is cached first, because the name's
   * own markers may refer back to it.
   */
  function getNameStandIn(name: string, node: Value): ValueObject {
    const cached = standInsByName.get(name);
    if (cached !== undefined) return cached;
    const provisional = buildSecretStandIn([listCiphertexts(findKey(name)), node]);
    standInsByName.set(name, provisional);
    const standIn = buildSecretStandIn([provisional, resolveForStamp(node)]);
    standInsByName.set(name, standIn);
    return standIn;
  }

  function resolveNode(node: Value): ResolvedNode {
    if (typeof node !== 'object' || node === null) return toLiteral(node);
    let result = resolved.get(node);
    if (result === undefined) {
      result = replaceMarkers(node, resolveMarker);
      resolved.set(node, result);
    }
    return result;
  }

  function resolveMarker(marker: ValueObject): ResolvedNode {
    const cached = resolved.get(marker);
    if (cached !== undefined) return cached;
    if (inProgress.has(marker)) throw new Unresolvable(CYCLE);
    // The longest chain may end in a generated value and the secret field inside it.
    if (inProgress.size > LIMITS.referenceChain + 2) throw new Unresolvable(TOO_LONG);
    inProgress.add(marker);
    try {
      const result = evaluate(marker);
      if (result.chain > LIMITS.referenceChain) throw new Unresolvable(TOO_LONG);
      if (result.added > LIMITS.referenceBytes) throw new Unresolvable(TOO_LARGE);
      resolved.set(marker, result);
      return result;
    } finally {
      inProgress.delete(marker);
    }
  }

  function evaluate(marker: ValueObject): ResolvedNode {
    const tag = getMarkerTag(marker);
    if (tag === '!sealed' || tag === '!secret') return { ...toLiteral(openField(marker)), isSecret: true };
    if (tag === '!generate') return resolveNode(getGeneratedNode(marker));
    if (tag === '!remove') return toLiteral(buildSecretStandIn(marker));
    const isText = tag === '!text' || tag === '!secret-text';
    const isPlain = tag === '!ref' || tag === '!text';
    const pieces = parsePieces(marker, isText).map((piece) => {
      if (typeof piece === 'string') return toLiteral(piece);
      const target = follow(locate(piece, isPlain));
      if (target.isSecret && isPlain)
        throw new Unresolvable(
          `${describeReference(piece)} holds a secret, so use !secret-${tag.slice(1)} instead of ${tag}`,
        );
      if (tag === '!secret-text' && target.hasGrain)
        throw new Unresolvable(
          `${describeReference(piece)} contains a grain, which the minion controls, so it cannot be used in ${tag}`,
        );
      if (isText && !isSecretStandIn(target.value) && toInterpolatedText(target.value) === undefined)
        throw new Unresolvable(
          `${describeReference(piece)} is neither a string nor an integer, so it cannot be used in ${tag}`,
        );
      target.added = target.bytes;
      target.chain += 1;
      return target;
    });
    return isText ? joinText(pieces) : (pieces[0] as ResolvedNode);
  }

  function joinText(pieces: readonly ResolvedNode[]): ResolvedNode {
    const sum = aggregate(pieces);
    if (sum.added > LIMITS.referenceBytes) throw new Unresolvable(TOO_LARGE);
    builtBytes += sum.added;
    if (builtBytes > MAX_BUILT_BYTES) throw new Unresolvable(TOO_LARGE);
    const values = pieces.map(({ value }) => value);
    const value = values.some(isSecretStandIn)
      ? buildSecretStandIn(values)
      : values.map(toInterpolatedText).join('');
    return { ...toLiteral(value), ...sum };
  }

  function openField(marker: ValueObject): Value {
    if (plaintexts === undefined)
      return buildSecretStandIn(getMarkerTag(marker) === '!sealed' ? marker : 'not saved');
    const fields = getMarkerTag(marker) === '!sealed' ? requirePlaintext(owners.get(marker)) : null;
    const value = isMapping(fields) ? fields[getMarkerContent(marker) as string] : undefined;
    if (value === undefined) throw new Unresolvable('its secret field is not stored; set it again');
    return value;
  }

  function getGeneratedNode(marker: ValueObject): Value {
    const name = getGeneratedPillarName(marker);
    if (name !== undefined && options.assumeGenerated) return buildGeneratedPlaceholder(marker);
    if (name === undefined) {
      const value =
        getGeneratedValue(marker) ??
        (plaintexts === undefined ? buildGeneratedPlaceholder(marker) : undefined);
      if (value === undefined) throw new Unresolvable('its generated value is not stored; rotate it');
      return value;
    }
    const isGeneratedPillar = findKey(name)?.layers.every(({ value }) => readOutline(value)?.generated);
    const minionNode = isGeneratedPillar ? getMergedNode(name)?.node : undefined;
    const value = isMarker(minionNode) ? getGeneratedValue(marker, getGeneratedState(minionNode)) : undefined;
    if (value === undefined)
      throw new Unresolvable("the minion's own value has not been generated yet", true);
    return value;
  }

  /** Returns a copy of a reference's resolved target. */
  function follow({ node, isSecret, chain, isGrain = false }: LocatedNode): ResolvedNode {
    const target = resolveNode(node);
    return {
      ...target,
      isSecret: isSecret || target.isSecret,
      hasGrain: isGrain || target.hasGrain,
      chain: Math.max(chain, target.chain),
    };
  }

  /** @param isPlain if true, don't look inside a secret, so that errors can't reveal its keys */
  function locate(reference: PillarReference, isPlain = false): LocatedNode {
    const { name, keys } = reference;
    if (isGrainReference(reference))
      return { node: resolveGrain(reference), isSecret: false, chain: 0, isGrain: true };
    if (getDefinitionKind(name) !== undefined)
      throw new Unresolvable(`${describeReference(reference)} is a policy definition`);
    let located = getMergedNode(name);
    if (located === undefined && name === STOP_PILLAR)
      return { node: resolveStop(reference), isSecret: false, chain: 0 };
    if (located === undefined) throw createMissingError(reference);
    if (located.isSecret && plaintexts === undefined)
      return { ...located, node: buildSecretStandIn([getNameStandIn(name, located.node), [...keys]]) };
    for (const key of keys) {
      located = dereference(located);
      if (isPlain && located.isSecret) return { ...located, node: null };
      if (isSecretStandIn(located.node)) return { ...located, node: buildSecretStandIn([located.node, key]) };
      if (Array.isArray(located.node))
        throw new Unresolvable(`${describeReference(reference)} points into a list`);
      const step = findStep(located.node, key);
      if (step === undefined) throw createMissingError(reference);
      located = { ...located, node: getMember(located.node, step) };
    }
    return located;
  }

  function resolveStop(stop: PillarReference): Value {
    const message = `the export stopped this pillar: ${describeStop(stop)}`;
    if (options.showStops) return message;
    if (isStopActive(stop, findKey)) throw new Unresolvable(message);
    return null;
  }

  /** Allows only scalars, so that a minion can't inject keys, markers or stand-ins into its pillar. */
  function resolveGrain(reference: PillarReference): Value {
    const placeholder = () => `\${${formatReference(reference.name, reference.keys)}}`;
    if (grains === 'supposed') return placeholder();
    const { path = [], value = null } = findField(grains, reference.keys.slice(1)) ?? {};
    if (typeof value !== 'object' && path.every((step) => typeof step === 'string')) return value;
    if (options.assumeGrains) return placeholder();
    throw new Unresolvable(
      `the minion's inventory has no string, number or boolean at ${describeReference(reference)}`,
    );
  }

  /**
   * Returns the other layers' contribution to the stamp of a whole secret. Their problems are ignored, because the
   * secret may override those parts.
   */
  function resolveForStamp(node: Value): Value {
    return replaceMarkers(node, (marker) => {
      try {
        return resolveMarker(marker);
      } catch (error) {
        if (error instanceof Unresolvable && !error.lacksGenerated) return RESOLVED_NULL;
        throw error;
      }
    }).value;
  }

  /** Follows a marker to the node that it stands for. Every reference along the way must be valid itself. */
  function dereference(located: LocatedNode): LocatedNode {
    const { node } = located;
    if (!isMarker(node)) return located;
    const tag = getMarkerTag(node);
    if (tag === '!generate') return { ...located, node: getGeneratedNode(node) };
    if (tag !== '!ref' && tag !== '!secret-ref') return located;
    const { chain } = resolveMarker(node);
    const target = locate(parsePieces(node, false)[0] as PillarReference);
    const isSecret = located.isSecret || target.isSecret;
    return dereference({ node: target.node, isSecret, chain: Math.max(located.chain, chain) });
  }

  function resolve(name: string): OutlineResolution {
    const { node = null, isSecret = false } = getMergedNode(name) ?? {};
    const isBlind = isSecret && plaintexts === undefined;
    const effectiveMarkers = isBlind ? findMarkersAboveSecrets(findKey(name)) : undefined;
    let paths: Map<ValueObject, readonly PathStep[]> | undefined;
    const root = replaceMarkers(node, (marker) => {
      if (problems.length >= maxProblems) return RESOLVED_NULL;
      try {
        const result = resolveMarker(marker);
        if (result.hasGrain && isSaltControlName(name)) throw new Unresolvable(CONTROLS_SALT);
        addedBytes += result.added;
        if (addedBytes > LIMITS.referenceBytes) throw new Unresolvable(TOO_LARGE);
        return result;
      } catch (error) {
        if (!(error instanceof Unresolvable)) throw error;
        if (effectiveMarkers?.has(marker) === false && !error.lacksGenerated) return RESOLVED_NULL;
        paths ??= new Map(listMarkers(node).map((entry) => [entry.marker, entry.path]));
        problems.push({ name, path: paths.get(marker) ?? [], ...error });
        return RESOLVED_NULL;
      }
    });
    if (isBlind)
      return {
        value: buildSecretStandIn([listCiphertexts(findKey(name)), root.value]),
        isSecret,
        isMarked: false,
      };
    if (root.depth > LIMITS.valueDepth) {
      problems.push({ name, path: [], reason: TOO_DEEP, lacksGenerated: false });
      return { value: null, isSecret, isMarked: false };
    }
    const plain = root.isTagged ? outlineToValue(root.value) : root.value;
    return {
      value: plain === undefined ? root.value : plain,
      isSecret: isSecret || root.isSecret,
      isMarked: plain === undefined,
    };
  }

  function resolveJson(name: string): string | undefined {
    const node = getMergedNode(name)?.node ?? null;
    if (measureOutline(node).isTagged) return undefined;
    let added = addedBytes;
    try {
      const json = serializeOutline(node, (marker, depth) => {
        const result = resolveMarker(marker);
        if (result.hasGrain && isSaltControlName(name)) throw NEEDS_RESOLVE;
        added += result.added;
        if (result.isTagged || depth + result.depth > LIMITS.valueDepth || added > LIMITS.referenceBytes)
          throw NEEDS_RESOLVE;
        return stringifyOrdered(result.value);
      });
      addedBytes = added;
      return json;
    } catch (error) {
      if (error instanceof Unresolvable) return undefined;
      throw error;
    }
  }

  return { resolve, resolveJson, problems };
}

/** Returns the markers in the layers that no whole secret can override. */
function findMarkersAboveSecrets(key: LayeredKey | undefined): Set<ValueObject> {
  const layers = key?.layers ?? [];
  const above = layers.slice(layers.findLastIndex(isWholeSecret) + 1);
  const markers = above.flatMap(({ value }) => listMarkers(readOutline(value)?.value ?? null));
  return new Set(markers.map(({ marker }) => marker));
}

function hasRemovals({ isSecret, value }: PillarRecord): boolean {
  return isSecret && readOutline(value)?.hasRemovals === true;
}

function listCiphertexts(key: LayeredKey | undefined): Value[] {
  return (key?.layers ?? [])
    .filter(isWholeSecret)
    .map(
      ({ value }) => ((value as ValueObject | null)?.[ENC_MARKER] as ValueObject | undefined)?.ct_b64 ?? null,
    );
}

function toLiteral(value: Value): ResolvedNode {
  const { bytes, depth, isTagged } = measureOutline(value);
  return {
    value,
    bytes,
    depth,
    isTagged,
    isLiteral: true,
    added: 0,
    chain: 0,
    isSecret: false,
    hasGrain: false,
  };
}

/** Replaces the markers in a node. Subtrees without markers keep their identity. */
function replaceMarkers(node: Value, resolveMarker: (marker: ValueObject) => ResolvedNode): ResolvedNode {
  if (typeof node !== 'object' || node === null || measureOutline(node).isLiteral) return toLiteral(node);
  if (isMarker(node)) return resolveMarker(node);
  const keys = Array.isArray(node) ? [] : orderedKeys(node);
  const members = (Array.isArray(node) ? node : keys.map((key) => getMember(node, key))).map((member) =>
    replaceMarkers(member, resolveMarker),
  );
  const values = members.map(({ value }) => value);
  const value = Array.isArray(node)
    ? values
    : toOrderedObject(keys.map((key, i) => [key, values[i] as Value]));
  return { ...measureContainer(keys, members), ...aggregate(members), value };
}

function aggregate(
  nodes: readonly ResolvedNode[],
): Pick<ResolvedNode, 'added' | 'chain' | 'isSecret' | 'hasGrain'> {
  const sum = { added: 0, chain: 0, isSecret: false, hasGrain: false };
  for (const { added, chain, isSecret, hasGrain } of nodes) {
    sum.added += added;
    sum.chain = Math.max(sum.chain, chain);
    sum.isSecret ||= isSecret;
    sum.hasGrain ||= hasGrain;
  }
  return sum;
}

/** Returns undefined if the value can't be interpolated into a string. */
function toInterpolatedText(value: Value): string | undefined {
  if (typeof value === 'string' || typeof value === 'bigint') return String(value);
  return isMarker(value) && getMarkerTag(value) === '!int' ? String(getMarkerContent(value)) : undefined;
}

/** Stored markers are immutable, so each is parsed only once. */
const piecesCache = new WeakMap<ValueObject, readonly (string | PillarReference)[]>();

function parsePieces(marker: ValueObject, isText: boolean): readonly (string | PillarReference)[] {
  let pieces = piecesCache.get(marker);
  if (pieces === undefined) {
    const content = getMarkerContent(marker) as string;
    pieces = isText ? parseTextTemplate(content) : [parseReference(content)];
    piecesCache.set(marker, pieces);
  }
  return pieces;
}

const outlineCache = new WeakMap<object, Value>();

function toCachedOutline(stored: Value): Value {
  if (typeof stored !== 'object' || stored === null) return stored;
  const outline = outlineCache.get(stored) ?? valueToOutline(stored);
  outlineCache.set(stored, outline);
  return outline;
}

function createMissingError(reference: PillarReference): Unresolvable {
  return new Unresolvable(`the minion has no ${describeReference(reference)}`);
}

function describeReference({ name, keys }: PillarReference): string {
  return describeFieldPath(keys, name);
}
