// An estate on SQLite, and the mutations with which the tests of narrow checks change it.
import { randomUUID } from 'node:crypto';
import { collectionTarget, joinOutline, minionTarget, rootTarget } from '@colonnade/contracts';
import { type EstateStore, type Mutation, openSqliteStore } from '@colonnade/estate-store';
import { tempDir } from '@colonnade/test-support/temp';
import { fromPlain } from '@colonnade/value';
import { previewProtectedMinionEffects } from '../src/approvals/protected-effects.ts';
import { findEffects, type WatchedChange } from '../src/effects/effects.ts';
import type { ReferenceCache } from '../src/effects/reference-cache.ts';
import { createRequestlessActor } from '../src/estate/pipeline-types.ts';
import { buildMembershipWrite } from '../src/minions/membership/reconcile.ts';
import { buildRecordChanges } from '../src/pipeline/records.ts';

/** `store` and `writerStore` share one file, the way that two processes do. Only `writerStore` writes. */
export async function openTestEstate() {
  await using stack = new AsyncDisposableStack();
  const path = `${stack.use(await tempDir('narrow')).path}/estate.sqlite`;
  const writerStore = stack.use(await openSqliteStore({ path }));
  const store = stack.use(await openSqliteStore({ path }));
  const write = (mutations: readonly Mutation[], isTrial = false) =>
    writerStore.write({
      mutations,
      events: [],
      by: 'ann',
      atMs: 0,
      clearance: { isAutomatic: !isTrial, isTrial },
    });
  const resources = stack.move();
  return { store, writerStore, write, [Symbol.asyncDispose]: () => resources.disposeAsync() };
}

/** Minions have a dot in their IDs, and no collection has, except the master's secrets. */
export function toScopeTarget(scope: string) {
  if (scope === 'base' || scope === 'dev') return { ...rootTarget, pillarenv: scope };
  return scope.includes('.') && scope !== 'm.secrets'
    ? minionTarget(scope, 'm')
    : collectionTarget(scope, 'ann');
}

/** A value with a marker becomes an outline. */
export function createPillar(
  scope: string,
  name: string,
  plain: unknown,
): Extract<Mutation, { kind: 'pillar.create' }> {
  const isSecret = JSON.stringify(plain).includes('"!');
  const value = isSecret
    ? joinOutline(fromPlain({ $enc: null }), { value: fromPlain(plain), hidden: false })
    : fromPlain(plain);
  return {
    kind: 'pillar.create',
    record: { pid: randomUUID(), ...toScopeTarget(scope), name, value, isSecret },
  };
}

export function putMinion(id: string, collections: readonly string[], expect?: 'absent'): Mutation {
  return { kind: 'minion.put', expect, record: { master: 'm', id, collections, registeredBy: 'ann' } };
}

export function putCollection(id: string, parentId: string | undefined, expect?: 'absent'): Mutation {
  return { kind: 'collection.put', expect, record: { id, name: id, parentId, owner: 'ann' } };
}

export function putMasterEnvs(envs: readonly string[], expect?: 'absent'): Mutation {
  return { kind: 'master.put', expect, record: { id: 'm', envs, tokenIds: [], onUnknownMinion: 'refuse' } };
}

export function putInventory(id: string, grains: object, expect?: 'absent'): Mutation {
  return {
    kind: 'inventory.put',
    expect,
    record: { master: 'm', id, facts: fromPlain({ properties: { grains } }) },
  };
}

export function putProtection(collection: string): Mutation {
  const people = { approvers: ['lead'], approvals: 1, trusted: [], onCall: [], tokens: [] };
  return { kind: 'protection.put', expect: 'absent', record: { id: collection, collection, ...people } };
}

export function buildPasswordRecipe(): object {
  return { '!generate': { type: 'password', per: 'minion', state: { id: '0123456789abcdef' } } };
}

/** Returns what an approval of these mutations would cover. */
export async function findApprovalFacts(
  store: EstateStore,
  references: ReferenceCache,
  mutations: readonly Mutation[],
) {
  const preview = async ({ watch }: WatchedChange) => ({
    mutations,
    records: await buildRecordChanges(store, mutations),
    ruled: buildMembershipWrite([]),
    effects: await findEffects(store, references, mutations, { watch }),
  });
  type FactsDeps = Parameters<typeof previewProtectedMinionEffects>[0];
  const deps = { estate: { store, preview }, references, config: {} } as unknown as FactsDeps;
  const change = { door: 'pillar', actor: createRequestlessActor('ann'), mutations } as const;
  return (await previewProtectedMinionEffects(deps, change, Number.MAX_SAFE_INTEGER)).facts;
}
