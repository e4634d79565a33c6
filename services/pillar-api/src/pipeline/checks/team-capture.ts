// Stops a team from using its own collections and tasks to reach another team's secrets or hosts.
import { ColonnadeError, minionTarget } from '@colonnade/contracts';
import type { EstateStore, TaskTargets } from '@colonnade/estate-store';
import type { Principal } from '../../auth/authenticate.ts';
import { createPermissionFilter } from '../../auth/rights.ts';
import { iterateRows } from '../../estate/estate.ts';
import type { RecordChange } from '../../estate/pipeline-types.ts';
import { includeDescendants } from '../../minions/reach.ts';
import { describeHowToListForeignMembers } from './foreign-members.ts';
import { listTeamCollectionIds, type ReservedIdDeps } from './reserved-ids.ts';

export type TeamCaptureDeps = ReservedIdDeps & {
  store: Pick<EstateStore, 'listCollections' | 'listMinions'>;
};

/** @throws ColonnadeError `forbidden` */
export async function checkTeamCollectionChange(
  deps: TeamCaptureDeps,
  principal: Principal,
  { id, before, after }: Extract<RecordChange, { kind: 'collection' }>,
): Promise<void> {
  if (before === undefined) return;
  const namedIds = listTeamCollectionIds(principal);
  if (after === undefined) {
    if (namedIds.has(id))
      throw createRefusal(`a team's settings name the collection ${id}, so ask an admin to delete it`);
    if (before.rule !== undefined)
      throw createRefusal(`the collection ${id} has a rule, so ask an admin to remove that first`);
  } else if (before.parentId !== after.parentId) {
    if (!namedIds.isDisjointFrom(await includeDescendants(deps.store, [id])))
      throw createRefusal(
        `a team's settings name ${id} or a collection below it, so ask an admin to move it`,
      );
  }
}

/**
 * Owning a collection gives no rights over its members, so a team can't start a task on another team's hosts through it.
 * @throws ColonnadeError `forbidden`
 */
export async function checkTeamTaskMembers(
  { store }: TeamCaptureDeps,
  principal: Principal,
  targets: Partial<TaskTargets>,
): Promise<void> {
  const reached = await includeDescendants(store, targets.collections ?? []);
  const collections = [...reached];
  if (collections.length === 0) return;
  const canWrite = await createPermissionFilter(principal, 'pillar:write');
  const withForeignMembers = new Set<string>();
  for await (const minion of iterateRows((page) => store.listMinions({ collections }, page))) {
    if (canWrite(minionTarget(minion.id, minion.master))) continue;
    for (const id of minion.collections) if (reached.has(id)) withForeignMembers.add(id);
  }
  if (withForeignMembers.size > 0)
    throw createRefusal(
      `the task's collections have members that your team doesn't own, so name your own minions instead. ${describeHowToListForeignMembers(withForeignMembers)}`,
      'pillar:write',
    );
}

function createRefusal(message: string, permission = 'collection:write'): ColonnadeError {
  return new ColonnadeError('forbidden', message, {
    reason: 'needs_right',
    details: { permission, place: 'estate' },
  });
}
