import { ColonnadeError, type FileScope, LIMITS, type RepositoryScope } from '@colonnade/contracts';
import type { CollectionRecord, RepositoryRecord } from '@colonnade/estate-store';

type Owner = Pick<RepositoryRecord, 'id' | 'owns'>;

export function ownsWholeEstate(owns: readonly RepositoryScope[]): boolean {
  return owns.some(({ kind }) => kind === 'all');
}

/** Returns the IDs of a repository's scopes of one kind. */
export function listOwnedIds(
  owns: readonly RepositoryScope[],
  kind: 'env' | 'collection' | 'master',
): string[] {
  return owns.flatMap((scope) => {
    if (scope.kind === 'root') return kind === 'env' ? ['base'] : [];
    return 'id' in scope && scope.kind === kind ? [scope.id] : [];
  });
}

export type ParentMap = Map<string, string | undefined>;

export function buildParentMap(collections: Iterable<CollectionRecord>): ParentMap {
  return new Map([...collections].map(({ id, parentId }) => [id, parentId]));
}

/** Returns a collection and its ancestors. Files may describe a cycle, so it stops one level past the depth limit. */
export function getCollectionBranch(parents: ParentMap, id: string): string[] {
  const branch: string[] = [];
  let currentId: string | undefined = id;
  for (
    ;
    currentId !== undefined && branch.length <= LIMITS.collectionDepth;
    currentId = parents.get(currentId)
  )
    branch.push(currentId);
  return branch;
}

/** Returns a function that tests whether a repository owns a scope, given this collection tree. */
export function createOwnershipCheck(
  owns: readonly RepositoryScope[],
  collections: Iterable<CollectionRecord>,
): (scope: FileScope) => boolean {
  if (ownsWholeEstate(owns)) return () => true;
  const parents = buildParentMap(collections);
  const envs = new Set(listOwnedIds(owns, 'env'));
  const masters = new Set(listOwnedIds(owns, 'master'));
  const roots = new Set(listOwnedIds(owns, 'collection'));
  return (scope) => {
    if (scope.kind === 'env') return envs.has(scope.id);
    if (scope.kind === 'minion') return masters.has(scope.master);
    return getCollectionBranch(parents, scope.id).some((id) => roots.has(id));
  };
}

/**
 * Rejects a repository that overlaps another, because the two would undo each other's changes.
 * @throws ColonnadeError `conflict`
 */
export function assertNoOverlap(
  repository: Owner,
  repositories: readonly Owner[],
  collections: readonly CollectionRecord[],
): void {
  const reaches = (owner: Owner, other: Owner) =>
    ownsWholeEstate(owner.owns) ||
    listSampleScopes(other.owns).some(createOwnershipCheck(owner.owns, collections));
  const other = repositories.find(
    (candidate) =>
      candidate.id !== repository.id && (reaches(candidate, repository) || reaches(repository, candidate)),
  );
  if (other === undefined) return;
  const reason = `the scopes of the repositories ${repository.id} and ${other.id} overlap`;
  throw new ColonnadeError(
    'conflict',
    `${reason}; give each scope to one of them with "colonnade repository set"`,
  );
}

/** Returns one representative file scope for each scope that a repository owns. */
function listSampleScopes(owns: readonly RepositoryScope[]): FileScope[] {
  return [
    ...listOwnedIds(owns, 'env').map((id) => ({ kind: 'env', id }) as const),
    ...listOwnedIds(owns, 'collection').map((id) => ({ kind: 'collection', id }) as const),
    ...listOwnedIds(owns, 'master').map((master) => ({ kind: 'minion', master, id: '' }) as const),
  ];
}
