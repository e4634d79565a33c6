// Events for changes to the estate. They never contain values: a subscriber fetches those with its own permissions.
import type { EstateEventType, EventData, InventoryFacts } from '@colonnade/contracts';
import type {
  CollectionRecord,
  MasterRecord,
  MinionRecord,
  OutboxDraft,
  PillarAddress,
  PillarRecord,
  TaskRecord,
  TaskTemplateRecord,
} from '@colonnade/estate-store';
import { fromPlain } from '@colonnade/value';

type EventTypeFor<Kind extends string> = Extract<EstateEventType, `${Kind}.${string}`>;
type Relocation = 'pillar.renamed' | 'pillar.moved';
type NamedPillar = Pick<PillarRecord, 'pid' | 'tgtType' | 'tgtId' | 'pillarenv' | 'name' | 'isSecret'>;

/** Builds an outbox event whose data is type-checked against the event's schema. */
export function buildEstateEvent<Type extends EstateEventType>(
  type: Type,
  subject: string,
  data: EventData<Type>,
): OutboxDraft {
  return { type, subject, data: fromPlain(data) };
}

export function buildPillarEvent(
  type: Exclude<EventTypeFor<'pillar'>, Relocation>,
  pillar: NamedPillar,
): OutboxDraft {
  return buildEstateEvent(type, `/pillars/${pillar.pid}`, toPillarData(pillar));
}

/** @param pillar the pillar at its new location */
export function buildPillarMovedEvent(
  type: Relocation,
  pillar: NamedPillar,
  from: PillarAddress,
): OutboxDraft {
  return buildEstateEvent(type, `/pillars/${pillar.pid}`, {
    ...toPillarData(pillar),
    from: toLocationData(from),
  });
}

function toPillarData(pillar: NamedPillar): EventData<'pillar.updated'> {
  return { pid: pillar.pid, ...toLocationData(pillar), is_secret: pillar.isSecret };
}

function toLocationData({ tgtType, tgtId, pillarenv, name }: PillarAddress): EventData<Relocation>['from'] {
  return { tgt_type: tgtType, tgt_id: tgtId, pillarenv, name };
}

/** @param before the previous state; if the parent has changed, the event names the old one in `from` */
export function buildCollectionEvent(
  type: EventTypeFor<'collection'>,
  collection: Omit<CollectionRecord, 'tick'>,
  before: Pick<CollectionRecord, 'parentId'> = collection,
): OutboxDraft {
  const { id, name, parentId, owner } = collection;
  const moved = before.parentId === parentId ? {} : { from: { parent_id: before.parentId ?? null } };
  const data = { id, name, parent_id: parentId ?? null, owner, ...moved };
  return buildEstateEvent(type, `/collections/${encodeURIComponent(id)}`, data);
}

export function buildMasterEvent(
  type: EventTypeFor<'master'>,
  master: Pick<MasterRecord, 'id' | 'envs' | 'onUnknownMinion' | 'serve'>,
): OutboxDraft {
  const { id, envs, onUnknownMinion } = master;
  const data = {
    id,
    envs: [...envs],
    on_unknown_minion: onUnknownMinion,
    ...(master.serve === 'generation' && { serve: master.serve }),
  };
  return buildEstateEvent(type, `/masters/${id}`, data);
}

export function buildMinionEvent(
  type: 'minion.registered' | 'minion.updated' | 'minion.deleted',
  minion: Omit<MinionRecord, 'tick'>,
  facts?: InventoryFacts,
): OutboxDraft {
  const data = { ...toMinionData(minion), ...(facts === undefined ? {} : { facts: toFactsData(facts) }) };
  return buildEstateEvent(type, getMinionPath(minion), data);
}

/** @param minion the minion under its new master */
export function buildMinionMovedEvent(minion: Omit<MinionRecord, 'tick'>, fromMaster: string): OutboxDraft {
  const data = { ...toMinionData(minion), from_master: fromMaster };
  return buildEstateEvent('minion.moved', getMinionPath(minion), data);
}

function toMinionData({
  master,
  id,
  collections,
  registeredBy,
}: Omit<MinionRecord, 'tick'>): EventData<'minion.updated'> {
  return { master, id, collections: [...collections], registered_by: registeredBy };
}

export function buildInventoryEvent(
  type: 'minion.inventory-received' | 'minion.inventory-deleted',
  inventory: { master: string; id: string; facts: InventoryFacts; state: 'pending' | 'accepted' },
): OutboxDraft {
  const { master, id, facts, state } = inventory;
  const data = { master, id, state, facts: toFactsData(facts) };
  return buildEstateEvent(type, getMinionPath(inventory), data);
}

export function getMinionPath({ master, id }: Pick<MinionRecord, 'master' | 'id'>): string {
  return `/masters/${master}/minions/${encodeURIComponent(id)}`;
}

/** Returns the facts that hooks receive, which exclude the inventory's free-form `properties`. */
function toFactsData({ hostname, os, ips, agent_type, roles }: InventoryFacts) {
  return {
    hostname: hostname ?? '',
    os_name: os?.name ?? '',
    os_version: os?.version ?? '',
    os_service_pack: os?.service_pack ?? '',
    os_string: os?.string ?? '',
    ips: ips ?? [],
    agent_type: agent_type ?? '',
    roles: roles ?? [],
  };
}

export function buildTemplateEvent(
  type: EventTypeFor<'template'>,
  { id, name }: Pick<TaskTemplateRecord, 'id' | 'name'>,
): OutboxDraft {
  return buildEstateEvent(type, `/tasks/templates/${encodeURIComponent(id)}`, { id, name });
}

export function buildTaskEvent(
  type: EventTypeFor<'task'>,
  task: Pick<TaskRecord, 'id' | 'templateId' | 'state' | 'minions' | 'collections'>,
): OutboxDraft {
  const { id, templateId, state, minions, collections } = task;
  const targets = { minions: minions.map((minion) => ({ master: minion.master, minion_id: minion.id })) };
  const data = { id, tpl_id: templateId, state, ...targets, collections: [...collections] };
  return buildEstateEvent(type, `/tasks/${encodeURIComponent(id)}`, data);
}
