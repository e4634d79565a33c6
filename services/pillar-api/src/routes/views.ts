import {
  collectionEnv,
  IDENTITY_KEY,
  type PillarView,
  taskEnv,
  type zCollectionView,
  type zKeyVersion,
  type zKeyVersionView,
  type zMasterView,
  type zMinionView,
  type zRevocationView,
  type zRewrapView,
  type zServiceView,
  type zTaskView,
  type zTemplateView,
  type zTokenView,
} from '@colonnade/contracts';
import {
  type ApiTokenRecord,
  type CollectionRecord,
  isLiveTask,
  type MasterRecord,
  type MinionRecord,
  namedCollections,
  type PillarRecord,
  type ServiceRecord,
  type TaskRecord,
  type TemplateRecord,
} from '@colonnade/estate-store';
import { parseValue } from '@colonnade/value';
import type { z } from 'zod';
import { kindOf } from '../auth/revocations.ts';
import { outlineFields, serveField, shownValue, viewOptionalTime, viewTime } from '../estate/view-fields.ts';
import { etagOf } from '../http/etag.ts';
import type { RewrapStatus } from '../secrets/rewrap/worker.ts';
import { typesOf } from '../service-events/own-types.ts';
import { subscriberOf } from '../subscriptions/subscriber.ts';
import { viewIdentityBlock } from '../tasks/identity-block.ts';

// Converts stored records to the form that responses use.

export function viewPillar(pillar: PillarRecord, incarnation: string): PillarView {
  return {
    pid: pillar.pid,
    tgt_type: pillar.tgtType,
    tgt_id: pillar.tgtId,
    pillarenv: pillar.pillarenv,
    name: pillar.name,
    value: shownValue(pillar),
    is_secret: pillar.isSecret,
    ...outlineFields(pillar),
    created_by: pillar.createdBy,
    updated_by: pillar.updatedBy,
    created_at: viewTime(pillar.createdAtMs),
    updated_at: viewTime(pillar.updatedAtMs),
    clock: pillar.tick,
    etag: etagOf(pillar.pid, incarnation, pillar.tick),
  };
}

export function viewCollection(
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
    etag: etagOf(id, incarnation, tick),
  };
}

export function viewService(service: ServiceRecord, incarnation: string): z.output<typeof zServiceView> {
  const { id, enrolmentIds, tick } = service;
  const types = [...typesOf(service)];
  return {
    id,
    types,
    subscription: subscriberOf(service)?.wants,
    enrolment_ids: [...enrolmentIds],
    clock: tick,
    etag: etagOf(id, incarnation, tick),
  };
}

export function viewMaster(master: MasterRecord, incarnation: string): z.output<typeof zMasterView> {
  return {
    id: master.id,
    envs: [...master.envs],
    on_unknown_minion: master.onUnknownMinion,
    ...serveField(master.serve),
    token_ids: [...master.tokenIds],
    clock: master.tick,
    etag: etagOf(master.id, incarnation, master.tick),
  };
}

export function viewMinion(minion: MinionRecord, incarnation: string): z.output<typeof zMinionView> {
  return {
    master: minion.master,
    id: minion.id,
    collections: [...namedCollections(minion)],
    ...(minion.byRule === undefined ? {} : { rule_collections: [...minion.byRule] }),
    registered_by: minion.registeredBy,
    clock: minion.tick,
    etag: etagOf(`${minion.master}/${minion.id}`, incarnation, minion.tick),
  };
}

export function viewToken(token: Omit<ApiTokenRecord, 'tick'>): z.output<typeof zTokenView> {
  return {
    id: token.id,
    sub: token.sub,
    roles: [...token.roles],
    scoped_roles: [...token.scopedRoles],
    inventories_of: token.inventoriesOf,
    created_at: viewTime(token.createdAtMs),
    expires_at: viewOptionalTime(token.expiresAtMs),
    last_used_at: viewOptionalTime(token.lastUsedAtMs),
    identity: token.identity,
    made_by: token.madeBy,
  };
}

export function viewRevocation(record: Omit<ApiTokenRecord, 'tick'>): z.output<typeof zRevocationView> {
  const isUser = kindOf(record) === 'sub';
  return {
    id: record.id,
    sub: isUser ? record.sub : null,
    jti: isUser ? null : record.sub,
    revoked_at: viewTime(record.createdAtMs),
    ends_at: viewTime(record.expiresAtMs ?? record.createdAtMs),
  };
}

/** @param usage the number of values stored under each kid */
export function viewKeyVersion(
  key: { name: string; min_version: number },
  keyVersion: z.output<typeof zKeyVersion>,
  usage: ReadonlyMap<string, number>,
): z.output<typeof zKeyVersionView> {
  const { version, kid, state, encryptions } = keyVersion;
  return {
    name: key.name,
    purpose: key.name === IDENTITY_KEY ? 'sign' : 'seal',
    version,
    kid,
    state,
    encryptions,
    opens: version >= key.min_version && state !== 'destroyed',
    values: usage.get(kid) ?? 0,
    created_at: viewTime(keyVersion.created_at_ms),
    active_from: viewTime(keyVersion.active_from_ms),
    destroyed_at: viewOptionalTime(keyVersion.destroyed_at_ms ?? undefined),
    erased_after: viewOptionalTime(keyVersion.erase_after_ms ?? undefined),
  };
}

export function viewRewrap({ key, kid, left, pending, run }: RewrapStatus): z.output<typeof zRewrapView> {
  const isRunning = run !== undefined && run.finishedAtMs === undefined;
  return {
    name: key.name,
    state: isRunning ? 'running' : 'idle',
    kid,
    left,
    ...(pending && { pending: { kid: pending.kid, active_from: viewTime(pending.active_from_ms) } }),
    run:
      run === undefined
        ? null
        : {
            by: run.by,
            kid: run.kid,
            rewrapped: run.rewrapped,
            failed: run.failed,
            started_at: viewTime(run.startedAtMs),
            updated_at: viewTime(run.updatedAtMs),
            finished_at: viewOptionalTime(run.finishedAtMs),
          },
  };
}

export function viewTemplate(template: TemplateRecord, incarnation: string): z.output<typeof zTemplateView> {
  const { id, name, schema, tick } = template;
  return {
    id,
    name,
    schema,
    ...toAuthorshipFields(template),
    clock: tick,
    etag: etagOf(id, incarnation, tick),
  };
}

/** @param nowMs the time used to decide whether the task is still active */
export function viewTask(task: TaskRecord, incarnation: string, nowMs: number): z.output<typeof zTaskView> {
  const { id, state, expiresAtMs, endedAtMs, tick } = task;
  return {
    id,
    tpl_id: task.templateId,
    state,
    live: isLiveTask(task, nowMs),
    minions: task.minions.map((minion) => ({ master: minion.master, minion_id: minion.id })),
    collections: [...task.collections],
    pillarenv: taskEnv(id),
    ...viewIdentityBlock(task),
    ...toAuthorshipFields(task),
    expires_at: expiresAtMs === undefined ? null : viewTime(expiresAtMs),
    ended_at: endedAtMs === undefined ? null : viewTime(endedAtMs),
    clock: tick,
    etag: etagOf(id, incarnation, tick),
  };
}

function toAuthorshipFields(
  record: Pick<TemplateRecord, 'createdBy' | 'updatedBy' | 'createdAtMs' | 'updatedAtMs'>,
) {
  return {
    created_by: record.createdBy,
    updated_by: record.updatedBy,
    created_at: viewTime(record.createdAtMs),
    updated_at: viewTime(record.updatedAtMs),
  };
}
