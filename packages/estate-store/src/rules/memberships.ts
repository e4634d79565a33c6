import { quantity } from '@colonnade/contracts';
import { ColonnadeError, LIMITS, missing } from '@colonnade/contracts/basics';
import type { MinionRecord } from '../records/records.ts';

type Memberships = Pick<MinionRecord, 'collections' | 'byRule'>;

/** Returns the explicit memberships in order, without the rule-based ones. */
export function namedCollections({ collections, byRule = [] }: Memberships): readonly string[] {
  return byRule.length === 0 ? collections : collections.filter((id) => !byRule.includes(id));
}

/**
 * Combines both kinds of membership. Rule-based memberships come first, so that explicit ones win. A collection in both
 * lists counts as explicit.
 */
export function joinMemberships(named: readonly string[], byRule: readonly string[]): Memberships {
  const ruled = byRule.filter((id) => !named.includes(id));
  return { collections: [...ruled, ...named], ...(ruled.length === 0 ? {} : { byRule: ruled }) };
}

/** @throws ColonnadeError unknown_master */
export function checkMasterKnown(isThere: boolean): void {
  if (!isThere) throw new ColonnadeError('unknown_master', 'no such master', { field: 'master' });
}

/** @throws ColonnadeError forbidden */
export function checkRoomForMinion(count: number, max: number): void {
  if (count < max) return;
  throw new ColonnadeError(
    'forbidden',
    `the master has ${quantity(max, 'minion')}, and cannot register more automatically`,
  );
}

/** @throws ColonnadeError bad_request (duplicate or too many collections) */
export function checkMembershipList(collections: readonly string[]): void {
  if (new Set(collections).size !== collections.length) {
    throw new ColonnadeError('bad_request', 'a collection is named twice', { field: 'collections' });
  }
  if (collections.length > LIMITS.collectionsPerMinion) {
    const why = `a minion can be a member of at most ${LIMITS.collectionsPerMinion} collections`;
    throw new ColonnadeError('bad_request', why, { field: 'collections' });
  }
}

/** @throws ColonnadeError not_found, with the index of the first missing collection */
export function checkMembershipsKnown(
  collections: readonly string[],
  isThere: (id: string) => boolean,
): void {
  const absent = collections.findIndex((id) => !isThere(id));
  if (absent < 0) return;
  throw new ColonnadeError('not_found', 'no such collection', missing('collection', `collections.${absent}`));
}
