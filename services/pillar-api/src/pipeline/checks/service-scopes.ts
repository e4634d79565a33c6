// Anyone who may enroll a service could read its secrets, so giving it a scope is as good as revealing that scope.

import {
  type CallContext,
  ColonnadeError,
  createBranchLookup,
  isServiceMember,
  may,
  type ReadingKey,
  SERVICES_MASTER,
  serviceTarget,
  startCall,
} from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import type { Principal } from '../../auth/authenticate.ts';
import { describeStoppedKeys, type ServiceCollections } from '../../auth/reading-keys.ts';
import { iterateRows } from '../../estate/estate.ts';
import { filterChangesByKind, type RecordChange } from '../../estate/pipeline-types.ts';
import type { KmsClient } from '../../kms/kms.ts';
import type { ChangeCheck, ChangeCheckDeps } from './check.ts';
import { listMovedCollectionIds, readParentChange } from './tree-change.ts';

export type ServiceScopeStore = Pick<EstateStore, 'listCollections' | 'listMinions'>;

export type ServiceScopeChange = {
  service: string;
  before: ServiceCollections;
  after: ServiceCollections;
  /** The collections that it didn't have before, including ancestors. */
  gained: string[];
  /** Whether it gets its record, and with that its own scope. */
  isNew: boolean;
};

const KEYS_TIMEOUT_MS = 2000;
const HIDDEN_KEYS_WARNING =
  "this stops keys of services that you can't see from reading pillars. Ask an admin to preview the change, which names them";

/** It runs with the checks of minions, because only they see all the moves of an import or an apply together. */
export const serviceScopeCheck: ChangeCheck = {
  name: 'serviceScopes',
  finds:
    'a service that gains a scope through someone who may not reveal it, or whose keys would stop reading',
  reads: 'minions',
  async run(deps, { actor, principal, viewer, records }) {
    const changes = await findServiceScopeChanges(deps.store, records);
    // A repository lets its jobs place secrets, but not read them.
    const giver = principal?.identity?.kind === 'ci' ? (actor.request?.principal ?? principal) : principal;
    if (giver !== undefined) authorizeServiceScopes(giver, changes);
    const rights = viewer ?? giver?.access;
    const hasMoves = listMovedCollectionIds(records).length > 0;
    const isVisible = ({ service, before }: ServiceScopeChange) =>
      !rights || may(rights, 'estate:read', { service }, before.getBranch);
    // A team learns that it would stop another team's keys only if it could make the change.
    const riskyChanges = changes.filter(
      (change) => (hasMoves || change.gained.length > 0) && (principal !== undefined || isVisible(change)),
    );
    const warnings = await listStoppedKeyWarnings(deps, riskyChanges, isVisible);
    return warnings.map((detail) => ({ detail }));
  },
};

export async function listStoppedKeyWarnings(
  deps: Pick<ChangeCheckDeps, 'store' | 'kms' | 'teams'>,
  changes: readonly ServiceScopeChange[],
  isVisible: (change: ServiceScopeChange) => boolean = () => true,
): Promise<string[]> {
  const keys = await findKeysByService(deps, changes, () => startCall(KEYS_TIMEOUT_MS));
  const warnings = new Set<string>();
  for (const change of changes) {
    const warning = describeStoppedKeys(keys.get(change.service) ?? [], change, deps.teams);
    if (warning !== undefined) warnings.add(isVisible(change) ? warning : HIDDEN_KEYS_WARNING);
  }
  return [...warnings];
}

/** @param startLookup runs after the store has been read, so that crypto-kms gets all of the call's time */
export async function findKeysByService(
  { store, kms }: { store: Pick<EstateStore, 'getService'>; kms: Pick<KmsClient, 'findReadingKeys'> },
  changes: readonly ServiceScopeChange[],
  startLookup: () => CallContext,
): Promise<Map<string, ReadingKey[]>> {
  const sids: string[] = [];
  for (const { service } of changes) sids.push(...((await store.getService(service))?.enrolmentIds ?? []));
  const keys = sids.length === 0 ? [] : await kms.findReadingKeys(sids, startLookup());
  return Map.groupBy(keys, ({ service }) => service);
}

/** @throws ColonnadeError `forbidden` */
export function authorizeServiceScopes(
  { access }: Pick<Principal, 'access'>,
  changes: readonly ServiceScopeChange[],
): void {
  for (const {
    service,
    before: { getBranch },
    gained,
    isNew,
  } of changes) {
    const denied = gained.find(
      (tgtId) => !may(access, 'secret:reveal', { tgtType: 'collection', tgtId }, getBranch),
    );
    const reader = may(access, 'estate:read', { service }, getBranch)
      ? `the service ${service}`
      : 'a service';
    if (denied !== undefined) throw createRefusal(`the collection ${denied}`, reader);
    if (isNew && !may(access, 'secret:reveal', serviceTarget(service), getBranch))
      throw createRefusal(`the pillars of ${reader}`, 'it');
  }
}

/** Finds the services whose record is written, and those with a collection that moves. */
export async function findServiceScopeChanges(
  store: ServiceScopeStore,
  records: readonly RecordChange[],
): Promise<ServiceScopeChange[]> {
  const written = filterChangesByKind(records, 'minion').filter(isServiceMember);
  const members = new Map(written.map(({ id, before, after }) => [id, { before, after }]));
  const movedIds = new Set(listMovedCollectionIds(records));
  if (members.size + movedIds.size === 0) return [];
  const parents = await readParentChange(store, records);
  // A collection counts where it is now, so that moving it in the same change gives no right to it.
  const getOldBranch = createBranchLookup(new Map([...parents.after, ...parents.before]));
  const getNewBranch = createBranchLookup(parents.after);
  if (movedIds.size > 0)
    for await (const member of iterateRows((page) => store.listMinions({ master: SERVICES_MASTER }, page)))
      if (!members.has(member.id) && member.collections.flatMap(getOldBranch).some((id) => movedIds.has(id)))
        members.set(member.id, { before: member, after: member });
  return [...members].flatMap(([service, { before, after }]) => {
    if (after === undefined) return [];
    const oldIds = new Set(before?.collections.flatMap(getOldBranch));
    const newIds = new Set(after.collections.flatMap(getNewBranch));
    return {
      service,
      before: { collections: [...oldIds], getBranch: getOldBranch },
      after: { collections: [...newIds], getBranch: getNewBranch },
      gained: [...newIds.difference(oldIds)],
      isNew: before === undefined,
    };
  });
}

function createRefusal(scope: string, reader: string): ColonnadeError {
  return new ColonnadeError(
    'forbidden',
    `this needs the permission secret:reveal for ${scope}, because ${reader} would read the secrets there. Ask someone who has it to make this change`,
    { reason: 'needs_right', details: { permission: 'secret:reveal', place: 'secret' } },
  );
}
