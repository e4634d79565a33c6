import {
  collectionEnv,
  IDENTITY_KEY_NAME,
  type PillarView,
  taskEnv,
  toIsoTime,
  type zCollectionView,
  type zKeyVersion,
  type zKeyVersionView,
  type zMasterView,
  type zMinionView,
  type zRevocationView,
  type zRewrapProgress,
  type zServiceView,
  type zTaskView,
  type zTemplateView,
  type zTokenView,
} from '@colonnade/contracts';
import {
  type ApiTokenRecord,
  type CollectionRecord,
  getExplicitCollections,
  isLiveTask,
  type MasterRecord,
  type MinionRecord,
  type OutsideServiceRecord,
  type PillarRecord,
  type TaskRecord,
  type TaskTemplateRecord,
} from '@colonnade/estate-store';
import { parseValue } from '@colonnade/value';
import type { z } from 'zod';
import { getRevocationKind } from '../auth/revocations.ts';
import { toDisplayValue, toOptionalIsoTime, toOutlineFields, toServeField } from '../estate/view-fields.ts';
import { buildEtag } from '../http/etag.ts';
import type { RewrapStatus } from '../secrets/rewrap/worker.ts';
import { getEventTypes } from '../service-events/event-types.ts';
import { toSubscriber } from '../subscriptions/subscriber.ts';
import { toIdentityBlockView } from '../tasks/identity-block.ts';

// Converts stored records to the form that responses use.

export function toPillarView(pillar: PillarRecord, incarnation: string): PillarView {
  return {
    pid: pillar.pid,
    tgt_type: pillar.tgtType,
    tgt_id: pillar.tgtId,
    pillarenv: pillar.pillarenv,
    name: pillar.name,
    value: toDisplayValue(pillar),
    is_secret: pillar.isSecret,
    ...toOutlineFields(pillar),
    created_by: pillar.createdBy,
    updated_by: pillar.updatedBy,
    created_at: toIsoTime(pillar.createdAtMs),
    updated_at: toIsoTime(pillar.updatedAtMs),
    clock: pillar.tick,
    etag: buildEtag(pillar.pid, incarnation, pillar.tick),
  };
}

export function toCollectionView(
  collection: CollectionRecord,
  incarnation: string,
): z.output<typeof zCollectionView> {
  const { id, name, parentId, owner, rule, tick } = collection;
  return {
    id,
    name,
    parent_id: parentId ?? null,
    owner,
    pillarenv: collectionEnv(id, owner),
    ...(rule === undefined ? {} : { rule: parseValue(rule) }),
    clock: tick,
    etag: buildEtag(id, incarnation, tick),
  };
}

export function toServiceView(
  service: OutsideServiceRecord,
  incarnation: string,
): z.output<typeof zServiceView> {
  const { id, enrolmentIds, tick } = service;
  const types = [...getEventTypes(service)];
  return {
    id,
    types,
    subscription: toSubscriber(service)?.wants,
    enrolment_ids: [...enrolmentIds],
    clock: tick,
    etag: buildEtag(id, incarnation, tick),
  };
}

export function toMasterView(master: MasterRecord, incarnation: string): z.output<typeof zMasterView> {
  return {
    id: master.id,
    envs: [...master.envs],
    on_unknown_minion: master.onUnknownMinion,
    ...toServeField(master.serve),
    token_ids: [...master.tokenIds],
    clock: master.tick,
    etag: buildEtag(master.id, incarnation, master.tick),
  };
}

export function toMinionView(minion: MinionRecord, incarnation: string): z.output<typeof zMinionView> {
  return {
    master: minion.master,
    id: minion.id,
    collections: [...getExplicitCollections(minion)],
    ...(minion.byRule === undefined ? {} : { rule_collections: [...minion.byRule] }),
    registered_by: minion.registeredBy,
    clock: minion.tick,
    etag: buildEtag(`${minion.master}/${minion.id}`, incarnation, minion.tick),
  };
}

export function toTokenView(token: Omit<ApiTokenRecord, 'tick'>): z.output<typeof zTokenView> {
  return {
    id: token.id,
    sub: token.sub,
    roles: [...token.roles],
    scoped_roles: [...token.scopedRoles],
    team_roles: token.teamRoles && [...token.teamRoles],
    inventories_of: token.inventoriesOf,
    created_at: toIsoTime(token.createdAtMs),
    expires_at: toOptionalIsoTime(token.expiresAtMs),
    last_used_at: toOptionalIsoTime(token.lastUsedAtMs),
    identity: token.identity,
    made_by: token.madeBy,
  };
}

export function toRevocationView(record: Omit<ApiTokenRecord, 'tick'>): z.output<typeof zRevocationView> {
  const isUser = getRevocationKind(record) === 'sub';
  return {
    id: record.id,
    sub: isUser ? record.sub : null,
    jti: isUser ? null : record.sub,
    revoked_at: toIsoTime(record.createdAtMs),
    ends_at: toIsoTime(record.expiresAtMs ?? record.createdAtMs),
  };
}

/** @param usage the number of values stored under each kid */
export function toKeyVersionView(
  key: { name: string; min_version: number },
  keyVersion: z.output<typeof zKeyVersion>,
  usage: ReadonlyMap<string, number>,
): z.output<typeof zKeyVersionView> {
  const { version, kid, state, encryptions } = keyVersion;
  return {
    name: key.name,
    purpose: key.name === IDENTITY_KEY_NAME ? 'sign' : 'seal',
    version,
    kid,
    state,
    encryptions,
    opens: version >= key.min_version && state !== 'destroyed',
    values: usage.get(kid) ?? 0,
    created_at: toIsoTime(keyVersion.created_at_ms),
    active_from: toIsoTime(keyVersion.active_from_ms),
    destroyed_at: toOptionalIsoTime(keyVersion.destroyed_at_ms ?? undefined),
    erased_after: toOptionalIsoTime(keyVersion.erase_after_ms ?? undefined),
  };
}

export function toRewrapView({
  key,
  kid,
  left,
  pending,
  run,
}: RewrapStatus): z.output<typeof zRewrapProgress> {
  const isRunning = run !== undefined && run.finishedAtMs === undefined;
  return {
    name: key.name,
    state: isRunning ? 'running' : 'idle',
    kid,
    left,
    ...(pending && { pending: { kid: pending.kid, active_from: toIsoTime(pending.active_from_ms) } }),
    run:
      run === undefined
        ? null
        : {
            by: run.by,
            kid: run.kid,
            rewrapped: run.rewrapped,
            failed: run.failed,
            started_at: toIsoTime(run.startedAtMs),
            updated_at: toIsoTime(run.updatedAtMs),
            finished_at: toOptionalIsoTime(run.finishedAtMs),
          },
  };
}

export function toTemplateView(
  template: TaskTemplateRecord,
  incarnation: string,
): z.output<typeof zTemplateView> {
  const { id, name, schema, tick } = template;
  return {
    id,
    name,
    schema,
    ...toAuthorshipFields(template),
    clock: tick,
    etag: buildEtag(id, incarnation, tick),
  };
}

/** @param nowMs the time used to decide whether the task is still active */
export function toTaskView(task: TaskRecord, incarnation: string, nowMs: number): z.output<typeof zTaskView> {
  const { id, state, expiresAtMs, endedAtMs, tick } = task;
  return {
    id,
    tpl_id: task.templateId,
    state,
    live: isLiveTask(task, nowMs),
    minions: task.minions.map((minion) => ({ master: minion.master, minion_id: minion.id })),
    collections: [...task.collections],
    pillarenv: taskEnv(id),
    ...toIdentityBlockView(task),
    ...toAuthorshipFields(task),
    expires_at: expiresAtMs === undefined ? null : toIsoTime(expiresAtMs),
    ended_at: endedAtMs === undefined ? null : toIsoTime(endedAtMs),
    clock: tick,
    etag: buildEtag(id, incarnation, tick),
  };
}

function toAuthorshipFields(
  record: Pick<TaskTemplateRecord, 'createdBy' | 'updatedBy' | 'createdAtMs' | 'updatedAtMs'>,
) {
  return {
    created_by: record.createdBy,
    updated_by: record.updatedBy,
    created_at: toIsoTime(record.createdAtMs),
    updated_at: toIsoTime(record.updatedAtMs),
  };
}
