import type { Value } from '../value.ts';

type Row = { op: string; kind: string; path: string; before?: Value | undefined; after?: Value | undefined };

/**
 * Restates a change to a protection's collection as a change to what it covers. A protection without a collection
 * covers all minions, so widening it would otherwise read as a removal, and narrowing it as an addition.
 */
export function restateAsCoverageChange<R extends Row>(row: R): R {
  const { kind, path, before, after } = row;
  if (kind !== 'protection' || path !== 'collection') return row;
  const hasValues = before !== undefined || after !== undefined;
  const sides = hasValues
    ? { before: describeCoveredMinions(before), after: describeCoveredMinions(after) }
    : {};
  return { ...row, op: 'update', path: 'covers', ...sides };
}

function describeCoveredMinions(collection: Value | undefined): string {
  return typeof collection === 'string' ? `collection ${collection}` : 'all minions';
}
