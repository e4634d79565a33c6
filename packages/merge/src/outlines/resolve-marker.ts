import { EXPORT_STOP_MESSAGE, EXPORT_STOP_PILLAR, LIMITS, readOutline } from '@colonnade/contracts';
import { getDefinitionKind } from '@colonnade/policies/kinds';
import { isMapping, type Value, type ValueObject } from '@colonnade/value';
import {
  describeFieldPath,
  findField,
  findMemberKeyOrIndex,
  formatReference,
  getGeneratedPillarName,
  getGeneratedState,
  getGeneratedValue,
  getMarkerContent,
  getMarkerTag,
  getMember,
  isGrainReference,
  isMarker,
  type PillarReference,
  parseReference,
  parseTextTemplate,
} from '@colonnade/value/outline';
import { getMergedNode, listCiphertexts, requirePlaintext } from './merged-nodes.ts';
import {
  aggregateNodeStats,
  RESOLVED_NULL,
  type ResolvedNode,
  replaceMarkers,
  toLiteralNode,
} from './resolved-node.ts';
import type { MergedOutlineNode, ResolverState } from './resolver-state.ts';
import { buildGeneratedPlaceholder, buildSecretStandIn, isSecretStandIn } from './stand-ins.ts';
import { describeStop, isStopActive } from './stops.ts';
import {
  CHAIN_TOO_LONG_REASON,
  CYCLE_REASON,
  MissingGrain,
  TOO_LARGE_REASON,
  Unresolvable,
} from './unresolvable.ts';

/**
 * Limits the total size of the strings that are built before the final size is known. It allows the full
 * `referenceBytes` for each step of the longest chain.
 */
const MAX_BUILT_BYTES = LIMITS.referenceChain * LIMITS.referenceBytes;

/** Like `resolveMarker`, for a caller that catches its errors and continues. */
export function attemptMarker(state: ResolverState, marker: ValueObject): ResolvedNode {
  const depth = state.inProgress.length;
  try {
    return resolveMarker(state, marker);
  } finally {
    state.inProgress.length = depth;
  }
}

/** An error leaves `inProgress` to `attemptMarker`, because unwinding a long chain step by step is slow. */
export function resolveMarker(state: ResolverState, marker: ValueObject): ResolvedNode {
  const cached = state.resolved.get(marker);
  if (cached !== undefined) return cached;
  if (state.inProgress.includes(marker)) throw new Unresolvable(CYCLE_REASON);
  // The longest chain may end in a generated value and the secret field inside it.
  if (state.inProgress.length > LIMITS.referenceChain + 2) throw new Unresolvable(CHAIN_TOO_LONG_REASON);
  state.inProgress.push(marker);
  const result = evaluateMarker(state, marker);
  if (result.chain > LIMITS.referenceChain) throw new Unresolvable(CHAIN_TOO_LONG_REASON);
  if (result.added > LIMITS.referenceBytes) throw new Unresolvable(TOO_LARGE_REASON);
  state.resolved.set(marker, result);
  state.inProgress.pop();
  return result;
}

function resolveNode(state: ResolverState, node: Value): ResolvedNode {
  if (typeof node !== 'object' || node === null) return toLiteralNode(node);
  let result = state.resolved.get(node);
  if (result === undefined) {
    result = replaceMarkers(node, state.resolveMarker);
    state.resolved.set(node, result);
  }
  return result;
}

function evaluateMarker(state: ResolverState, marker: ValueObject): ResolvedNode {
  const tag = getMarkerTag(marker);
  if (tag === '!sealed' || tag === '!secret')
    return { ...toLiteralNode(openField(state, marker)), isSecret: true };
  if (tag === '!generate') return resolveNode(state, getGeneratedNode(state, marker));
  if (tag === '!remove') return toLiteralNode(buildSecretStandIn(marker));
  const isText = tag === '!text' || tag === '!secret-text';
  const isPlain = tag === '!ref' || tag === '!text';
  const pieces = parsePieces(marker, isText).map((piece) => {
    if (typeof piece === 'string') return toLiteralNode(piece);
    const target = resolveTarget(state, locateTarget(state, piece, isPlain));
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
  return isText ? joinText(state, pieces) : (pieces[0] as ResolvedNode);
}

function joinText(state: ResolverState, pieces: readonly ResolvedNode[]): ResolvedNode {
  const sum = aggregateNodeStats(pieces);
  if (sum.added > LIMITS.referenceBytes) throw new Unresolvable(TOO_LARGE_REASON);
  state.builtBytes += sum.added;
  if (state.builtBytes > MAX_BUILT_BYTES) throw new Unresolvable(TOO_LARGE_REASON);
  const values = pieces.map(({ value }) => value);
  const value = values.some(isSecretStandIn)
    ? buildSecretStandIn(values)
    : values.map(toInterpolatedText).join('');
  return { ...toLiteralNode(value), ...sum };
}

function openField(state: ResolverState, marker: ValueObject): Value {
  const isSealed = getMarkerTag(marker) === '!sealed';
  if (state.plaintexts === undefined) return buildSecretStandIn(isSealed ? marker : 'not saved');
  const fields = isSealed ? requirePlaintext(state, state.owners.get(marker)) : null;
  const value = isMapping(fields) ? fields[getMarkerContent(marker) as string] : undefined;
  if (value === undefined) throw new Unresolvable('its secret field is not stored; set it again');
  return value;
}

function getGeneratedNode(state: ResolverState, marker: ValueObject): Value {
  const name = getGeneratedPillarName(marker);
  if (name !== undefined && state.options.assumeGenerated) return buildGeneratedPlaceholder(marker);
  if (name === undefined) {
    const stored = getGeneratedValue(marker);
    if (stored !== undefined && stored !== null) return stored;
    if (state.plaintexts === undefined) return buildGeneratedPlaceholder(marker);
    throw new Unresolvable('its generated value is not stored; rotate it');
  }
  const isGeneratedPillar = state.findKey(name)?.layers.every(({ value }) => readOutline(value)?.generated);
  const minionNode = isGeneratedPillar ? getMergedNode(state, name)?.node : undefined;
  const value = isMarker(minionNode) ? getGeneratedValue(marker, getGeneratedState(minionNode)) : undefined;
  if (value === undefined) throw new Unresolvable("the minion's own value has not been generated yet", true);
  return value;
}

/** Returns a copy of a reference's resolved target. */
function resolveTarget(
  state: ResolverState,
  { node, isSecret, chain, isGrain = false }: MergedOutlineNode,
): ResolvedNode {
  const target = resolveNode(state, node);
  return {
    ...target,
    isSecret: isSecret || target.isSecret,
    hasGrain: isGrain || target.hasGrain,
    chain: Math.max(chain, target.chain),
  };
}

/** @param isPlain if true, don't look inside a secret, so that errors can't reveal its keys */
function locateTarget(state: ResolverState, reference: PillarReference, isPlain = false): MergedOutlineNode {
  const { name, keys } = reference;
  if (isGrainReference(reference))
    return { node: resolveGrain(state, reference), isSecret: false, chain: 0, isGrain: true };
  if (getDefinitionKind(name) !== undefined)
    throw new Unresolvable(`${describeReference(reference)} is a policy definition`);
  let located = getMergedNode(state, name);
  if (located === undefined && name === EXPORT_STOP_PILLAR)
    return { node: resolveStop(state, reference), isSecret: false, chain: 0 };
  if (located === undefined) throw createMissingError(reference);
  if (located.isSecret && state.plaintexts === undefined)
    return { ...located, node: buildSecretStandIn([getNameStandIn(state, name, located.node), [...keys]]) };
  for (const key of keys) {
    located = dereference(state, located);
    if (isPlain && located.isSecret) return { ...located, node: null };
    if (isSecretStandIn(located.node)) return { ...located, node: buildSecretStandIn([located.node, key]) };
    if (Array.isArray(located.node))
      throw new Unresolvable(`${describeReference(reference)} points into a list`);
    const step = findMemberKeyOrIndex(located.node, key);
    if (step === undefined) throw createMissingError(reference);
    located = { ...located, node: getMember(located.node, step) };
  }
  return located;
}

/** Follows a marker to the node that it stands for. Every reference along the way must be valid itself. */
function dereference(state: ResolverState, located: MergedOutlineNode): MergedOutlineNode {
  const { node } = located;
  if (!isMarker(node)) return located;
  const tag = getMarkerTag(node);
  if (tag === '!generate') return { ...located, node: getGeneratedNode(state, node) };
  if (tag !== '!ref' && tag !== '!secret-ref') return located;
  const { chain } = resolveMarker(state, node);
  const target = locateTarget(state, parsePieces(node, false)[0] as PillarReference);
  const isSecret = located.isSecret || target.isSecret;
  return dereference(state, { node: target.node, isSecret, chain: Math.max(located.chain, chain) });
}

function resolveStop(state: ResolverState, stop: PillarReference): Value {
  const message = `${EXPORT_STOP_MESSAGE}: ${describeStop(stop)}`;
  if (state.options.showStops) return message;
  if (isStopActive(stop, state.findKey)) throw new Unresolvable(message);
  return null;
}

/** Allows only scalars, so that a minion can't inject keys, markers or stand-ins into its pillar. */
function resolveGrain(state: ResolverState, reference: PillarReference): Value {
  const placeholder = () => `\${${formatReference(reference.name, reference.keys)}}`;
  if (state.grains === 'supposed') return placeholder();
  const { path = [], value = null } = findField(state.grains, reference.keys.slice(1)) ?? {};
  if (typeof value !== 'object' && path.every((step) => typeof step === 'string')) return value;
  if (state.options.assumeGrains) return placeholder();
  throw new MissingGrain(
    `the minion's inventory has no string, number or boolean at ${describeReference(reference)}`,
  );
}

/**
 * Returns the stand-in for references to a name that has a whole secret. We can't tell what the secret overrides, so
 * the stand-in covers all layers. A provisional stand-in for the unresolved value is cached first, because the name's
 * own markers may refer back to it.
 */
function getNameStandIn(state: ResolverState, name: string, node: Value): ValueObject {
  const cached = state.standInsByName.get(name);
  if (cached !== undefined) return cached;
  const provisional = buildSecretStandIn([listCiphertexts(state.findKey(name)), node]);
  state.standInsByName.set(name, provisional);
  const standIn = buildSecretStandIn([provisional, resolveForStamp(state, node)]);
  state.standInsByName.set(name, standIn);
  return standIn;
}

/**
 * Returns the other layers' contribution to the stamp of a whole secret. Their problems are ignored, because the
 * secret may override those parts.
 */
function resolveForStamp(state: ResolverState, node: Value): Value {
  return replaceMarkers(node, (marker) => {
    try {
      return attemptMarker(state, marker);
    } catch (error) {
      if (error instanceof Unresolvable && !error.lacksGenerated) return RESOLVED_NULL;
      throw error;
    }
  }).value;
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

function createMissingError(reference: PillarReference): Unresolvable {
  return new Unresolvable(`the minion has no ${describeReference(reference)}`);
}

function describeReference({ name, keys }: PillarReference): string {
  return describeFieldPath(keys, name);
}
