import { escapeName } from './escape.ts';

/** The minions that an effect applies to. */
type AffectedMinions = {
  count: number;
  /** The first few, as `master/id`. */
  minions: readonly string[];
  new_minion: boolean;
  /** Whether these are all minions of the estate. */
  all?: boolean | undefined;
  /** Collections whose members are all affected, and the number of affected minions outside those collections. */
  collections?: readonly { id: string; count: number }[] | undefined;
  others?: number | undefined;
};

/** Up to this many minions are described by their names. */
export const MAX_NAMED_MINIONS = 3;

/**
 * Describes minions by their collections, as in `all 80 of prod-shop`. Falls back to their names if there are only a
 * few, or if no collection fits.
 */
export function describeAffectedMinions(affected: AffectedMinions): string {
  const parts = [describeExisting(affected), affected.new_minion ? 'new minions' : ''];
  return parts.filter((part) => part !== '').join('; ');
}

function describeExisting(affected: AffectedMinions): string {
  const { count, minions } = affected;
  const names = minions.slice(0, MAX_NAMED_MINIONS).map(escapeName).join(', ');
  return (
    describeMinionsByCollection(affected) ??
    (count > MAX_NAMED_MINIONS ? `${count} minions: ${names}, …` : names)
  );
}

/** Returns undefined if the minions are better described by their names. */
export function describeMinionsByCollection({
  count,
  all,
  collections = [],
  others = 0,
}: AffectedMinions): string | undefined {
  if (count <= MAX_NAMED_MINIONS) return undefined;
  if (all) return `all ${count} minions`;
  if (collections.length === 0) return undefined;
  const collectionList = collections
    .map(({ id, count: size }) =>
      size > 2 ? `all ${size} of ${escapeName(id)}` : `${size} in ${escapeName(id)} (all)`,
    )
    .join(', ');
  if (collections.length === 1 && others === 0) return collectionList;
  return `${count} minions: ${collectionList}${others === 0 ? '' : ` and ${others} more`}`;
}
