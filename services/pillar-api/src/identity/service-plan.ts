// Plans the merge of a service's pillars. Nothing is decrypted here.
import { hash } from 'node:crypto';
import { ColonnadeError, SERVICES_MASTER } from '@colonnade/contracts';
import type { Clock, EstateStore } from '@colonnade/estate-store';
import {
  AUTO_ENV,
  type CollectionTree,
  dropUnreferencedHiddenKeys,
  type LayeredPillarKey,
  listServiceScopes,
  type MergedRecords,
  planMerge,
  toLayeredPillarKeys,
} from '@colonnade/merge';
import { indexCollections } from '../estate/collection-index.ts';
import { readPartialSnapshot } from '../estate/read-snapshot.ts';
import type { WatchedService } from './scope-watcher.ts';

const MAX_ATTEMPTS = 10;

export type ServicePlan = {
  clock: Clock;
  service: WatchedService;
  tree: CollectionTree;
  merged: MergedRecords;
};

/**
 * Reads a service's memberships and pillars as they were at one moment.
 * @throws ColonnadeError `unavailable`
 */
export async function readServicePlan(
  store: Pick<EstateStore, 'snapshot' | 'listCollections'>,
  id: string,
): Promise<ServicePlan> {
  const key = `${SERVICES_MASTER}/${id}` as const;
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt += 1) {
    const first = await readPartialSnapshot(store, { minions: [{ master: SERVICES_MASTER, id }] });
    const member = first.minions.get(key);
    // Unlike a snapshot, this reuses the list until a collection changes.
    const { tree } = indexCollections(await store.listCollections());
    const collections = member?.collections ?? [];
    if (collections.some((collection) => tree.get(collection) === undefined)) continue;
    const scopes = listServiceScopes({ id, collections }, tree);
    const {
      clock,
      changed,
      scopes: pillars,
    } = await readPartialSnapshot(store, { since: first.clock, scopes });
    if (changed === 'all' || changed.includes('collections') || changed.includes(`minion:${key}`)) continue;
    const plan = planMerge(
      {
        master: () => undefined,
        minion: () => member,
        inventory: () => undefined,
        task: () => undefined,
        tree: () => tree,
        scope: (scope) => pillars.get(scope) ?? [],
      },
      { master: SERVICES_MASTER, minionId: id, pillarenv: AUTO_ENV, tokenId: undefined },
      'entitled',
    );
    const merged = plan.kind === 'merged' ? plan.merged : new Map();
    return { clock, service: { id, collections, scopes }, tree, merged };
  }
  throw new ColonnadeError('unavailable', "the service's collections keep changing: try again");
}

/** @throws ColonnadeError `value_invalid` if the merge options are malformed */
export function listDeliveredKeys({ merged }: ServicePlan): readonly LayeredPillarKey[] {
  return dropUnreferencedHiddenKeys(toLayeredPillarKeys(merged));
}

/** Covers the versions that make up the answer, and no values, so it can't confirm a guess of a secret. */
export function buildPillarsEtag({ incarnation }: Clock, keys: readonly LayeredPillarKey[]): string {
  const versions = keys.map(({ name, strategy, layers }) => [
    name,
    strategy,
    layers.map(({ pid, tick }) => [pid, tick]),
  ]);
  return `"${hash('sha256', JSON.stringify([incarnation, versions])).slice(0, 32)}"`;
}
