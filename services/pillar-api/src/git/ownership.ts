import { ColonnadeError, type FileScope, LIMITS, type RepositoryScope } from '@colonnade/contracts';
import type { CollectionRecord, RepositoryRecord } from '@colonnade/estate-store';

type Owner = Pick<RepositoryRecord, 'id' | 'owns'>;

export const EVERYTHING: readonly RepositoryScope[] = [{ kind: 'all' }];

export function ownsAll(owns: readonly RepositoryScope[]): boolean {
  return owns.some(({ kind }) => kind === 'all');
}

/** Returns the IDs of a repository's scopes of one kind. */
export function namedIn(owns: readonly RepositoryScope[], kind: 'env' | 'collection' | 'master'): string[] {
  return owns.flatMap((scope) => {
    if (scope.kind === 'root') return kind === 'env' ? ['base'] : [];
    return 'id' in scope && scope.kind === kind ? [scope.id] : [];
  });
}

export type Parents = Map<string, string | undefined>;

export function parentsOf(collections: Iterable<CollectionRecord>): Parents {
  return new Map([...collections].map(({ id, parentId }) => [id, parentId]));
}

/** Returns a collection and its ancestors. Files may describe a cycle, so it stops one level past the depth limit. */
export function branchOf(parents: Parents, id: string): string[] {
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
export function createOwnership(
  owns: readonly RepositoryScope[],
  collections: Iterable<CollectionRecord>,
): (scope: FileScope) => boolean {
  if (ownsAll(owns)) return () => true;
  const parents = parentsOf(collections);
  const envs = new Set(namedIn(owns, 'env'));
  const masters = new Set(namedIn(owns, 'master'));
  const roots = new Set(namedIn(owns, 'collection'));
  return (scope) => {
    if (scope.kind === 'env') return envs.has(scope.id);
    if (scope.kind === 'minion') return masters.has(scope.master);
    return branchOf(parents, scope.id).some((id) => roots.has(id));
  };
}

/**
 * Rejects a repository that overlaps another, because the two would undo each other's changes.
 * @throws ColonnadeError `conflict`
 */
export function refuseOverlap(
  repository: Owner,
  repositories: readonly Owner[],
  collections: readonly CollectionRecord[],
): void {
  const reaches = (owner: Owner, other: Owner) =>
    ownsAll(owner.owns) || listSampleScopes(other.owns).some(createOwnership(owner.owns, collections));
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
    ...namedIn(owns, 'env').map((id) => ({ kind: 'env', id }) as const),
    ...namedIn(owns, 'collection').map((id) => ({ kind: 'collection', id }) as const),
    ...namedIn(owns, 'master').map((master) => ({ kind: 'minion', master, id: '' }) as const),
  ];
}
