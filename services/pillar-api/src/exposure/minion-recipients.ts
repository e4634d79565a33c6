// Finds the minions and services that could have got a secret, and the recorded requests that delivered it.

import { MAX_PILLARENV_CHARS } from '@colonnade/audit';
import {
  collectionEnv,
  isServiceMember,
  minionEnv,
  parseEnv,
  type SecretRecipient,
  taskEnv,
} from '@colonnade/contracts';
import type {
  CollectionRecord,
  EstateStore,
  MinionRecord,
  RecordState,
  TaskRecord,
} from '@colonnade/estate-store';
import { AUTO_ENV, BASE_ENV, resolveScopes } from '@colonnade/merge';
import { yieldIfBusy } from '@colonnade/service-kit/scheduling';
import type { searchAudit } from '../audit/search.ts';
import { formatMinionKey, type MinionKey } from '../minions/reach.ts';
import { createPastDeliveries, type PastDeliveries } from './past-deliveries.ts';
import { findRecordAt, type PastFleet, readPastFleet } from './past-fleet.ts';
import type { SecretHistory } from './secret-history.ts';

type Store = Pick<EstateStore, 'openView' | 'getTask'>;
type AuditItem = Awaited<ReturnType<typeof searchAudit>>['items'][number];
type Member = Pick<MinionRecord, 'master' | 'id' | 'collections'>;

export type PastEstate = { pid: string; deliveries: PastDeliveries; fleet: PastFleet; tasks: TaskRecord[] };

export async function readPastEstate(store: Store, history: SecretHistory): Promise<PastEstate> {
  const [first] = history.versions;
  const deliveries = createPastDeliveries(history);
  const tasks: TaskRecord[] = [];
  for (const env of Array.from(deliveries.ticksByScope.keys(), parseEnv)) {
    const task = env.kind === 'task' ? await store.getTask(env.taskId) : undefined;
    if (task !== undefined) tasks.push(task);
  }
  const fleet = await readPastFleet(store, first?.op === 'create' ? first.tick : 0);
  return { pid: first?.pid ?? '', deliveries, fleet, tasks };
}

/** Lists the minions and services that were ever entitled to the secret, whether or not they asked for it. */
export async function listEntitledRecipients(estate: PastEstate): Promise<SecretRecipient[]> {
  const recipients: SecretRecipient[] = [];
  for (const states of estate.fleet.minions.values()) {
    await yieldIfBusy();
    const entitled = findEntitledState(estate, states, Infinity);
    if (entitled !== undefined) recipients.push(toRecipient(estate, entitled.record, 'scope'));
  }
  return recipients;
}

/** A record that names a generation doesn't say whether its pillar was the current one, or an older one that hooks accepted. */
export function couldBeInAcceptedPillar(estate: PastEstate, { namespace, name, merge }: AuditItem): boolean {
  if (merge?.generation === undefined) return false;
  const states = estate.fleet.minions.get(formatMinionKey({ master: namespace, id: name })) ?? [];
  return findEntitledState(estate, states, merge.clock) !== undefined;
}

function findEntitledState(estate: PastEstate, states: readonly RecordState<MinionRecord>[], until: number) {
  return states.findLast(({ record, end }, i) => {
    const before = states[i - 1]?.end;
    // A state also covers any gap before it.
    const from = before === undefined || before.isDeleted ? record.tick : before.tick;
    return from < until && wasEntitled(estate, record, from, Math.min(until, end?.tick ?? Infinity));
  });
}

function wasEntitled(estate: PastEstate, minion: MinionRecord, from: number, until: number): boolean {
  const { deliveries, fleet } = estate;
  const { collections, envs, ticks } = fleet.listInfluences(minion);
  const everScopes = listEntitledScopes(estate, minion, collections, envs);
  if (!everScopes.some((scope) => deliveries.ownScopes.has(scope))) return false;
  const changes = [...ticks, ...everScopes.flatMap((scope) => deliveries.ticksByScope.get(scope) ?? [])];
  const clocks = new Set([from, ...changes.filter((tick) => from < tick && tick < until)]);
  return clocks.values().some((clock) => {
    const branches = new Set(minion.collections.flatMap((id) => fleet.getBranch(id, clock)));
    const masterEnvs = fleet.getMasterEnvs(minion.master, clock);
    const delivery = deliveries.find(listEntitledScopes(estate, minion, branches, masterEnvs), clock);
    return delivery.isMerged || (!isServiceMember(minion) && delivery.canBeLookedUp(masterEnvs));
  });
}

/** Tasks have no history, so they count for their targets at every clock. */
function listEntitledScopes(
  { tasks }: PastEstate,
  minion: MinionKey,
  collections: ReadonlySet<string>,
  masterEnvs: Iterable<string>,
): string[] {
  const scopes = [...Array.from(collections, (id) => collectionEnv(id)), minionEnv(minion.id, minion.master)];
  if (isServiceMember(minion)) return scopes;
  const isTarget = (task: TaskRecord) =>
    task.collections.some((id) => collections.has(id)) ||
    task.minions.some(({ master, id }) => master === minion.master && id === minion.id);
  return [BASE_ENV, ...masterEnvs, ...scopes, ...tasks.filter(isTarget).map(({ id }) => taskEnv(id))];
}

/**
 * Judges the record of a merge or a lookup by the estate as it was at the record's clock. Returns `scope` if the record
 * can't tell, and undefined if the request did not deliver the secret.
 */
export function findRequestRecipient(estate: PastEstate, entry: AuditItem): SecretRecipient | undefined {
  const { namespace: master, name: id, at, secrets = [], pillarenv = AUTO_ENV, merge } = entry;
  const { pid, deliveries, fleet } = estate;
  const why = entry.resource === 'minions/secret' ? 'looked-up' : 'merged';
  const recipient = { ...toRecipient(estate, { master, id }, why), last_at: new Date(at).toISOString() };
  if (secrets.some((secret) => secret.pid === pid)) return recipient;
  if (merge === undefined) return undefined;
  const collections = findRecordAt(fleet.minions.get(recipient.name), merge.clock)?.collections ?? [];
  const isDelivered = (masterEnvs: readonly string[] | undefined) => {
    const scopes = listRequestedScopes(
      fleet,
      { master, id, collections },
      pillarenv,
      merge.clock,
      masterEnvs,
    );
    const delivery = deliveries.find(scopes, merge.clock);
    return why === 'merged' ? delivery.isMerged : secrets.some(delivery.isSentFor);
  };
  if (isDelivered(fleet.getMasterEnvs(master, merge.clock))) return recipient;
  // Only a merger with PILLARENV_POLICY=trust serves an environment that the master doesn't list.
  const isUncertain = pillarenv.length >= MAX_PILLARENV_CHARS || isDelivered(undefined);
  return isUncertain ? toRecipient(estate, { master, id }, 'scope') : undefined;
}

function listRequestedScopes(
  fleet: PastFleet,
  minion: Member,
  pillarenv: string,
  clock: number,
  masterEnvs: readonly string[] | undefined,
): readonly string[] {
  const tree = {
    records: [],
    // The owner is left out, as it is in `toScope`.
    get: (id: string) => ({ id }) as CollectionRecord,
    branch: (id: string) => fleet.getBranch(id, clock),
  };
  return resolveScopes(pillarenv, minion, tree, masterEnvs).scopes;
}

function toRecipient(
  { fleet }: PastEstate,
  minion: MinionKey,
  why: SecretRecipient['why'][number],
): SecretRecipient {
  const key = formatMinionKey(minion);
  const last = fleet.minions.get(key)?.at(-1);
  const state = (last === undefined || last.end !== undefined) && { is_deleted: true };
  return isServiceMember(minion)
    ? { kind: 'service', name: minion.id, why: [why], ...state }
    : { kind: 'minion', name: key, why: [why], ...state };
}
