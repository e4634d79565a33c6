import {
  ColonnadeError,
  canPatternsOverlap,
  type FileScope,
  LIMITS,
  ownsMinion,
  type RepositoryScope,
} from '@colonnade/contracts';
import type { CollectionRecord, RepositoryRecord } from '@colonnade/estate-store';

type Owner = Pick<RepositoryRecord, 'id' | 'owns' | 'team'>;

/** Only a team's repository owns `minions`, whose `id` is a pattern of the form `MASTER/MINION`. */
export type OwnedScope = RepositoryScope | { kind: 'minions'; id: string };

export function listRepositoryScopes({ owns, team }: Omit<Owner, 'id'>): readonly OwnedScope[] {
  if (team === undefined) return owns;
  return [
    ...team.collections.map((id) => ({ kind: 'collection', id }) as const),
    ...team.minions.map((id) => ({ kind: 'minions', id }) as const),
  ];
}

export function ownsWholeEstate(owns: readonly OwnedScope[]): boolean {
  return owns.some(({ kind }) => kind === 'all');
}

/** Returns the IDs of a repository's scopes of one kind. */
export function listOwnedIds(
  owns: readonly OwnedScope[],
  kind: 'env' | 'collection' | 'master' | 'minions',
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
  owns: readonly OwnedScope[],
  collections: Iterable<CollectionRecord>,
): (scope: FileScope) => boolean {
  if (ownsWholeEstate(owns)) return () => true;
  const parents = buildParentMap(collections);
  const envs = new Set(listOwnedIds(owns, 'env'));
  const masters = new Set(listOwnedIds(owns, 'master'));
  const roots = new Set(listOwnedIds(owns, 'collection'));
  const minions = listOwnedIds(owns, 'minions');
  return (scope) => {
    if (scope.kind === 'env') return envs.has(scope.id);
    if (scope.kind === 'minion')
      return masters.has(scope.master) || ownsMinion({ minions }, scope.master, scope.id);
    return getCollectionBranch(parents, scope.id).some((id) => roots.has(id));
  };
}

/**
 * Rejects a repository that overlaps another, because the two would undo each other's changes.
 * @param namesOther whether the caller may learn the other repository's name
 * @throws ColonnadeError `conflict`
 */
export function assertNoOverlap(
  repository: Owner,
  repositories: readonly Owner[],
  collections: readonly CollectionRecord[],
  namesOther = true,
): void {
  const reaches = (owns: readonly OwnedScope[], others: readonly OwnedScope[]) =>
    ownsWholeEstate(owns) ||
    listSampleScopes(others).some(createOwnershipCheck(owns, collections)) ||
    listOwnedIds(owns, 'minions').some((pattern) => canMatchMinionOf(pattern, others));
  const scopes = listRepositoryScopes(repository);
  const other = repositories.find((candidate) => {
    const otherScopes = listRepositoryScopes(candidate);
    return candidate.id !== repository.id && (reaches(otherScopes, scopes) || reaches(scopes, otherScopes));
  });
  if (other === undefined) return;
  const reason = namesOther
    ? `the scopes of the repositories ${repository.id} and ${other.id} overlap`
    : `the scopes of the repository ${repository.id} overlap those of another`;
  throw new ColonnadeError(
    'conflict',
    `${reason}; give each scope to one of them with "colonnade repository set"`,
  );
}

function canMatchMinionOf(pattern: string, owns: readonly OwnedScope[]): boolean {
  const [master = '', minion = ''] = pattern.split('/');
  const others = [...listOwnedIds(owns, 'minions'), ...listOwnedIds(owns, 'master').map((id) => `${id}/*`)];
  return others.some((other) => {
    const [otherMaster = '', otherMinion = ''] = other.split('/');
    return canPatternsOverlap(master, otherMaster) && canPatternsOverlap(minion, otherMinion);
  });
}

/** Returns one representative file scope for each scope that a repository owns. */
function listSampleScopes(owns: readonly OwnedScope[]): FileScope[] {
  return [
    ...listOwnedIds(owns, 'env').map((id) => ({ kind: 'env', id }) as const),
    ...listOwnedIds(owns, 'collection').map((id) => ({ kind: 'collection', id }) as const),
    ...listOwnedIds(owns, 'master').map((master) => ({ kind: 'minion', master, id: '' }) as const),
  ];
}
