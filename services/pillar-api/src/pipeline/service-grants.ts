// crypto-kms keeps its own record of what a service may do, which must change before the store does.

import { ColonnadeError, may, withNewDeadline } from '@colonnade/contracts';
import { requirePermissionOn } from '../auth/rights.ts';
import { type ChangeEvaluation, type ChangeRequest, filterChangesByKind } from '../estate/pipeline-types.ts';
import type { KmsClient } from '../kms/kms.ts';
import {
  authorizeServiceScopes,
  findServiceScopeChanges,
  type ServiceScopeStore,
} from './checks/service-scopes.ts';
import { type KeyCreatorDeps, requireCurrentKeyCreators } from './key-creators.ts';

const GIVE_TIMEOUT_MS = 5000;

export type ServiceGrantDeps = KeyCreatorDeps & {
  store: ServiceScopeStore;
  kms: Pick<KmsClient, 'giveServiceCollections' | 'revokeIdentity'>;
};

/**
 * Gives services their new collections, and revokes the enrollments of deleted ones. Both happen under the caller's own
 * grant, so whoever applies a proposal needs the permission too.
 * @param requireCommittable throws unless the commit would succeed, so that a held change leaves crypto-kms as it is
 */
export async function updateServiceGrants(
  deps: ServiceGrantDeps,
  { actor: { request } }: ChangeRequest,
  { records }: ChangeEvaluation,
  requireCommittable: () => Promise<void>,
): Promise<void> {
  const { store, kms } = deps;
  const changes = await findServiceScopeChanges(store, records);
  const deleted = filterChangesByKind(records, 'service').filter(
    ({ before, after }) => after === undefined && before?.enrolmentIds.length,
  );
  if (changes.length + deleted.length === 0) return;
  if (request === undefined)
    throw new ColonnadeError('internal', 'only a user can change what a service may do');
  const { principal, call } = request;
  await requireCommittable();
  authorizeServiceScopes(principal, changes);
  await requireCurrentKeyCreators(deps, principal, changes, () => withNewDeadline(GIVE_TIMEOUT_MS, call));
  for (const { service, before, after, gained } of changes) {
    // Removing a collection must work without crypto-kms.
    if (gained.length === 0 && after.collections.length < before.collections.length) continue;
    // Repeat the others, so that saving a service again repairs a list that missed a concurrent move.
    const collections = after.collections.filter((tgtId) =>
      may(principal.access, 'secret:reveal', { tgtType: 'collection', tgtId }, before.getBranch),
    );
    // An import may have used up the request's time.
    await kms.giveServiceCollections(
      principal,
      { service, collections },
      withNewDeadline(GIVE_TIMEOUT_MS, call),
    );
  }
  for (const { id, before } of deleted) {
    await requirePermissionOn(
      principal,
      'service:write',
      { service: id },
      'deleting a service revokes its keys',
    );
    for (const sid of before?.enrolmentIds ?? []) await kms.revokeIdentity(principal, sid, call);
  }
}
