// A refusal says whether a value matches a schema, so a team may change only a schema whose every merge it may read.
import {
  ColonnadeError,
  formatQuantity,
  isServiceMember,
  minionTarget,
  rootTarget,
  type SchemaTarget,
  type TargetPlace,
} from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import type { Principal } from '../../auth/authenticate.ts';
import { requirePermission, requirePermissionOn, withoutScopes } from '../../auth/rights.ts';
import { forEachRow } from '../../minions/counts.ts';
import { createMergeAccess, createUnreadableMergeError } from '../../minions/merge-access.ts';
import { includeDescendants } from '../../minions/reach.ts';
import { describeHowToListForeignMembers } from './foreign-members.ts';

export type SchemaAccessStore = Pick<EstateStore, 'listCollections' | 'listMinions' | 'snapshot'>;

export function getSchemaPlace({ collectionId, name }: SchemaTarget): TargetPlace {
  return collectionId === undefined
    ? { ...rootTarget, name }
    : { tgtType: 'collection', tgtId: collectionId, name };
}

/** @throws ColonnadeError `forbidden` unless the caller edits the whole estate, or their team owns the schema's collection */
export async function requireSchemaOwner({ access }: Principal, schema: SchemaTarget): Promise<void> {
  if (access.teams.length === 0) return requirePermission(access.estateWide, 'pillar:write');
  const hint = 'a team can change only the schemas of its own collections';
  await requirePermissionOn(withoutScopes({ access }), 'pillar:write', getSchemaPlace(schema), hint);
}

/** @throws ColonnadeError `forbidden` */
export async function authorizeSchemaChange(
  store: SchemaAccessStore,
  principal: Principal,
  schema: SchemaTarget,
): Promise<void> {
  await requireSchemaOwner(principal, schema);
  const { collectionId } = schema;
  if (collectionId === undefined || principal.access.estateWide.has('estate:read')) return;
  const access = await createMergeAccess(store, principal.access);
  const reached = await includeDescendants(store, [collectionId]);
  const collections = [...reached];
  const unreadable = new Set<string>();
  const withForeignMembers = new Set<string>();
  let foreignCount = 0;
  let areAllServices = true;
  await forEachRow(
    (page) => store.listMinions({ collections, withServices: true }, page),
    (minion) => {
      if (access.canRead(minionTarget(minion.id, minion.master))) {
        for (const id of access.listUnreadable(minion.collections)) unreadable.add(id);
        return;
      }
      foreignCount += 1;
      areAllServices &&= isServiceMember(minion);
      for (const id of minion.collections) if (reached.has(id)) withForeignMembers.add(id);
    },
  );
  const reason = `changing a schema needs read access to the pillar of every minion in ${collectionId}, but`;
  if (foreignCount > 0)
    throw new ColonnadeError(
      'forbidden',
      `${reason} ${formatQuantity(foreignCount, 'minion is', 'minions are')} not your team's. Ask an editor of the whole estate. ${describeHowToListForeignMembers(withForeignMembers, areAllServices)}`,
      { reason: 'needs_right', details: { permission: 'estate:read', place: 'target' } },
    );
  if (unreadable.size > 0) throw createUnreadableMergeError(`${reason} at least one`, [...unreadable]);
}
