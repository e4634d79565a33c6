import { entriesOf, isMapping, objectOf, type Value } from '@colonnade/value';
import { tagOf } from '@colonnade/value/outline';
import { measure } from './measure.ts';

/** Drops the keys of a merged outline that ended up as `!remove`. Unaffected subtrees keep their identity. */
export function applyRemovals(node: Value): Value {
  if (!isMapping(node) || tagOf(node) !== undefined || measure(node).isLiteral) return node;
  const members = entriesOf(node);
  const remaining = members
    .filter(([, member]) => tagOf(member) !== '!remove')
    .map(([key, member]) => [key, applyRemovals(member)] as const);
  const isSame =
    remaining.length === members.length && remaining.every(([key, member]) => node[key] === member);
  return isSame ? node : objectOf(remaining);
}
