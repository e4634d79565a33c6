// Repositories that overlap can neither plan nor apply until an admin separates them.
import { ColonnadeError, createBranchLookup } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import type { Principal } from '../../auth/authenticate.ts';
import type { RecordChange } from '../../estate/pipeline-types.ts';
import type { ChangeCheck } from './check.ts';
import { listMovedCollectionIds, readParentChange } from './tree-change.ts';

export const repositoryOverlapCheck: ChangeCheck = {
  name: 'repositoryOverlap',
  finds: 'a move by a team or a scoped role that makes two repositories overlap',
  reads: 'minions',
  async run({ store }, { principal, records }) {
    const error = principal && (await findOverlapRefusal(store, principal, records));
    return error === undefined ? [] : [{ detail: error.message, error }];
  },
};

export async function findOverlapRefusal(
  store: Pick<EstateStore, 'listCollections' | 'listRepositories'>,
  { access }: Principal,
  records: readonly RecordChange[],
): Promise<ColonnadeError | undefined> {
  if (access.estateWide.has('collection:write') || listMovedCollectionIds(records).length === 0)
    return undefined;
  const owners = new Map<string, string>();
  for (const { id, owns, team } of await store.listRepositories()) {
    const rootIds =
      team?.collections ?? owns.flatMap((scope) => (scope.kind === 'collection' ? scope.id : []));
    for (const rootId of rootIds) owners.set(rootId, id);
  }
  const { before, after } = await readParentChange(store, records);
  for (const [rootId, owner] of owners) {
    const listOwners = (parents: typeof before) =>
      new Set(createBranchLookup(parents)(rootId).map((id) => owners.get(id) ?? owner));
    if (listOwners(after).isSubsetOf(listOwners(before))) continue;
    return new ColonnadeError(
      'forbidden',
      `the move would put ${rootId} in two repositories, and neither could apply. Ask an admin to change their scopes first`,
      { reason: 'needs_right', details: { permission: 'collection:write', place: 'estate' } },
    );
  }
  return undefined;
}
