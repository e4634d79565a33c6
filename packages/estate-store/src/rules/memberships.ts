import { formatQuantity } from '@colonnade/contracts';
import { ColonnadeError, LIMITS, missingRecordErrorOptions } from '@colonnade/contracts/basics';
import type { MinionRecord } from '../records/records.ts';

type Memberships = Pick<MinionRecord, 'collections' | 'byRule'>;

/** Returns the explicit memberships in order, without the rule-based ones. */
export function getExplicitCollections({ collections, byRule = [] }: Memberships): readonly string[] {
  return byRule.length === 0 ? collections : collections.filter((id) => !byRule.includes(id));
}

/**
 * Combines both kinds of membership. Rule-based memberships come first, so that explicit ones win. A collection in both
 * lists counts as explicit.
 */
export function joinMemberships(explicit: readonly string[], byRule: readonly string[]): Memberships {
  const ruleBased = byRule.filter((id) => !explicit.includes(id));
  return {
    collections: [...ruleBased, ...explicit],
    ...(ruleBased.length === 0 ? {} : { byRule: ruleBased }),
  };
}

/** @throws ColonnadeError unknown_master */
export function checkMasterKnown(exists: boolean): void {
  if (!exists) throw new ColonnadeError('unknown_master', 'no such master', { field: 'master' });
}

/** @throws ColonnadeError forbidden */
export function checkMinionQuota(count: number, max: number): void {
  if (count < max) return;
  throw new ColonnadeError(
    'forbidden',
    `the master has ${formatQuantity(max, 'minion')}, and cannot register more automatically`,
  );
}

/** @throws ColonnadeError bad_request (duplicate or too many collections) */
export function checkMembershipList(collections: readonly string[]): void {
  if (new Set(collections).size !== collections.length) {
    throw new ColonnadeError('bad_request', 'a collection is named twice', { field: 'collections' });
  }
  if (collections.length > LIMITS.collectionsPerMinion) {
    const message = `a minion can be a member of at most ${LIMITS.collectionsPerMinion} collections`;
    throw new ColonnadeError('bad_request', message, { field: 'collections' });
  }
}

/** @throws ColonnadeError not_found, with the index of the first missing collection */
export function checkMembershipsKnown(collections: readonly string[], exists: (id: string) => boolean): void {
  const missingIndex = collections.findIndex((id) => !exists(id));
  if (missingIndex < 0) return;
  throw new ColonnadeError(
    'not_found',
    'no such collection',
    missingRecordErrorOptions('collection', `collections.${missingIndex}`),
  );
}
