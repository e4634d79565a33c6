import { orderedKeys, toOrderedObject, type Value, type ValueObject } from '@colonnade/value';
import { getMember, isMarker } from '@colonnade/value/outline';
import { measureContainer, measureOutline, type OutlineMeasure } from './measure.ts';

/** A part of an outline with its markers resolved. */
export type ResolvedNode = OutlineMeasure & {
  value: Value;
  /** The number of bytes that references added. */
  added: number;
  /** The length of the longest chain of references. */
  chain: number;
  isSecret: boolean;
  /** True if the value includes a grain, which means that the minion controls part of it. */
  hasGrain: boolean;
};

export const RESOLVED_NULL = toLiteralNode(null);

export function toLiteralNode(value: Value): ResolvedNode {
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
export function replaceMarkers(
  node: Value,
  resolveMarker: (marker: ValueObject) => ResolvedNode,
): ResolvedNode {
  if (typeof node !== 'object' || node === null || measureOutline(node).isLiteral) return toLiteralNode(node);
  if (isMarker(node)) return resolveMarker(node);
  const keys = Array.isArray(node) ? [] : orderedKeys(node);
  const children = Array.isArray(node) ? node : keys.map((key) => getMember(node, key));
  const members = children.map((child) => replaceMarkers(child, resolveMarker));
  const values = members.map(({ value }) => value);
  const value = Array.isArray(node)
    ? values
    : toOrderedObject(keys.map((key, i) => [key, values[i] as Value]));
  return { ...measureContainer(keys, members), ...aggregateNodeStats(members), value };
}

export function aggregateNodeStats(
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
