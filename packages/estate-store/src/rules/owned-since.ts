import type { RepositoryScope } from '@colonnade/contracts';
import type { RepositoryRecord } from '../records/records.ts';

export type RepositoryOwnership = Pick<RepositoryRecord, 'owns' | 'ownsSince' | 'scopeTicks'>;

export const toScopeKey = (scope: RepositoryScope): string =>
  `${scope.kind} ${'id' in scope ? scope.id : ''}`;

/** Returns the tick since which a repository has named a scope or the whole estate, or undefined if it names neither. */
export function findOwnedSince(
  { scopeTicks: scopes }: Pick<RepositoryRecord, 'scopeTicks'>,
  scope: RepositoryScope,
): number | undefined {
  const match = scopes.find((owned) => toScopeKey(owned) === toScopeKey(scope));
  return (match ?? scopes.find(({ kind }) => kind === 'all'))?.since;
}
