// Finds the services that get a pillar, and who created the keys with which they read it.
import {
  type CallContext,
  ColonnadeError,
  type ReadingKey,
  SERVICES_MASTER,
  type Teams,
} from '@colonnade/contracts';
import type { CollectionRecord } from '@colonnade/estate-store';
import { listServiceScopes, withAncestors } from '@colonnade/merge';
import { canKeyRead } from '../auth/reading-keys.ts';
import { indexCollections } from '../estate/collection-index.ts';
import { type Estate, iterateRows } from '../estate/estate.ts';
import type { KmsClient } from '../kms/kms.ts';
import type { Carriers, Delivery } from './carriers.ts';

/** `keyCreators` is undefined if crypto-kms doesn't answer. */
export type ServiceAccess = { id: string; deliveries: Delivery[]; keyCreators: string[] | undefined };

export async function findServiceAccess(
  {
    store,
    kms,
    call,
  }: { store: Estate['store']; kms: Pick<KmsClient, 'findReadingKeys'>; call: CallContext },
  { collections, teams }: { collections: readonly CollectionRecord[]; teams: Teams },
  { byScope, findDeliveries }: Carriers,
): Promise<ServiceAccess[]> {
  const { tree } = indexCollections(collections);
  const receivers = new Map<string, { deliveries: Delivery[]; collections: string[] }>();
  for await (const member of iterateRows((page) => store.listMinions({ master: SERVICES_MASTER }, page))) {
    const known = member.collections.filter((id) => tree.get(id) !== undefined);
    const scopes = listServiceScopes({ id: member.id, collections: known }, tree);
    // Only Salt makes lookups.
    const deliveries = findDeliveries(
      scopes.filter((scope) => byScope.has(scope)),
      [],
    ).filter(({ way }) => way !== 'lookup');
    if (deliveries.length > 0)
      receivers.set(member.id, { deliveries, collections: withAncestors(known, tree) });
  }
  if (receivers.size === 0) return [];
  const services = await Array.fromAsync(iterateRows((page) => store.listServices(page)));
  const sids = services.flatMap(({ id, enrolmentIds }) => (receivers.has(id) ? enrolmentIds : []));
  const keysByService = await kms.findReadingKeys(sids, call).then(
    (keys) => Map.groupBy(keys, ({ service }) => service),
    (error) => (error instanceof ColonnadeError ? undefined : Promise.reject(error)),
  );
  return Array.from(receivers, ([id, { deliveries, collections: ids }]) => {
    const isReading = (key: ReadingKey) =>
      canKeyRead(key, { collections: ids, getBranch: tree.branch }, teams);
    const creators = (keysByService?.get(id) ?? []).filter(isReading).map(({ creator }) => creator);
    return { id, deliveries, keyCreators: keysByService && [...new Set(creators)].sort() };
  });
}

export function describeKeyCreators({ keyCreators }: ServiceAccess): string {
  if (keyCreators === undefined) return "its keys are unknown, because crypto-kms doesn't answer";
  return keyCreators.length === 0
    ? 'none of its keys reads pillars'
    : `its keys were created by ${keyCreators.join(', ')}`;
}
