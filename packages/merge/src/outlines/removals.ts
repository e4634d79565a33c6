import { isMapping, orderedEntries, toOrderedObject, type Value } from '@colonnade/value';
import { getMarkerTag } from '@colonnade/value/outline';
import { measureOutline } from './measure.ts';

/** Drops the keys of a merged outline that ended up as `!remove`. Unaffected subtrees keep their identity. */
export function applyRemovals(node: Value): Value {
  if (!isMapping(node) || getMarkerTag(node) !== undefined || measureOutline(node).isLiteral) return node;
  const members = orderedEntries(node);
  const remaining = members
    .filter(([, member]) => getMarkerTag(member) !== '!remove')
    .map(([key, member]) => [key, applyRemovals(member)] as const);
  const isSame =
    remaining.length === members.length && remaining.every(([key, member]) => node[key] === member);
  return isSame ? node : toOrderedObject(remaining);
}
