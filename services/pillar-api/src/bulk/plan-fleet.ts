import {
  encodeTree,
  type InventoryFacts,
  isServiceMember,
  SERVICES_MASTER,
  zInventoryFacts,
} from '@colonnade/contracts';
import { getExplicitCollections, requireAllFields } from '@colonnade/estate-store';
import { fromPlain, parseValue, type Value, type ValueObject } from '@colonnade/value';
import { requirePermission } from '../auth/rights.ts';
import { buildInventoryEvent } from '../estate/estate-events.ts';
import { createFieldError } from '../estate/field-error.ts';
import { toServeField } from '../estate/view-fields.ts';
import { completeAbsentGrains } from '../minions/absent-grains.ts';
import { serializeRule } from '../minions/membership/rule.ts';
import { checkEventTypeSchemas, toStoredEventTypes } from '../service-events/event-types.ts';
import { findKeptTeam } from '../subscriptions/plan.ts';
import { toSubscriber } from '../subscriptions/subscriber.ts';
import {
  createUnknownMasterError,
  type ImportRecord,
  isUnchanged,
  PLANNED_TICK,
  type PlannedRecord,
  type PlanningContext,
  toDiffValues,
} from './planned-record.ts';

export async function planCollection(
  { principal, lookup }: PlanningContext,
  input: ImportRecord<'collection'>,
): Promise<PlannedRecord> {
  const { id, name } = input;
  const parentId = input.parent_id ?? undefined;
  const parent = parentId === undefined ? undefined : await lookup.getCollection(parentId);
  if (parentId !== undefined && parent === undefined) {
    throw createFieldError(
      'parent_id',
      'no such collection; it must be in the estate, or come before this record in the file',
    );
  }
  const existing = await lookup.getCollection(id);
  const owner = input.owner ?? parent?.owner ?? existing?.owner ?? principal.sub;
  if (parent !== undefined && owner !== parent.owner)
    throw createFieldError('owner', 'a child collection must have the same owner as its parent');
  if (existing !== undefined && existing.owner !== owner)
    throw createFieldError('owner', 'cannot be changed by an import');
  const record = requireAllFields('collection.put', { id, name, parentId, owner });
  const rule = input.rule === undefined ? (existing?.rule ?? null) : serializeRule(input.rule);
  const hasRuleChanged = rule !== (existing?.rule ?? null);
  const planned = {
    kind: 'collection',
    key: id,
    stored: existing,
    ...(existing === undefined ? {} : { before: toCollectionValue(existing, existing.rule ?? null) }),
    after: toCollectionValue(record, rule),
  } as const;
  if (isUnchanged(planned)) return { ...planned, change: undefined };
  const put = { kind: 'collection.put', expect: existing?.tick ?? 'absent', record } as const;
  return { ...planned, change: hasRuleChanged ? { ...put, rule } : put };
}

type Collection = { name: string; parentId: string | undefined; owner: string };

/** The rule bypasses `fromPlain`, which would turn 1.0 into 1. */
function toCollectionValue({ name, parentId, owner }: Collection, rule: string | null): Value {
  const ruleField = rule === null ? {} : { rule: parseValue(rule) };
  return Object.assign(fromPlain({ name, parent_id: parentId ?? null, owner }) as ValueObject, ruleField);
}

export async function planMaster(
  { lookup }: PlanningContext,
  input: ImportRecord<'master'>,
): Promise<PlannedRecord> {
  const { id } = input;
  const existing = await lookup.getMaster(id);
  const envs = input.envs ?? existing?.envs ?? [];
  const onUnknownMinion = input.on_unknown_minion ?? existing?.onUnknownMinion ?? 'register';
  const record = requireAllFields('master.put', {
    id,
    envs,
    onUnknownMinion,
    ...toServeField(input.serve ?? existing?.serve),
    tokenIds: existing?.tokenIds ?? [],
  });
  const toView = (master: Pick<typeof record, 'envs' | 'onUnknownMinion' | 'serve'>) => ({
    envs: [...master.envs],
    on_unknown_minion: master.onUnknownMinion,
    ...toServeField(master.serve),
  });
  const planned = {
    kind: 'master',
    key: id,
    stored: existing,
    ...toDiffValues(existing && toView(existing), toView(record)),
  } as const;
  if (isUnchanged(planned)) return { ...planned, change: undefined };
  return { ...planned, change: { kind: 'master.put', expect: existing?.tick ?? 'absent', record } };
}

export async function planMinion(
  { principal, lookup }: PlanningContext,
  input: ImportRecord<'minion'>,
): Promise<PlannedRecord> {
  const { master, id } = input;
  if (isServiceMember(input)) {
    if (!(await lookup.hasService(id)))
      throw createFieldError('id', 'no such service; "colonnade service create" creates one');
  } else if ((await lookup.getMaster(master)) === undefined) throw createUnknownMasterError();
  const existing = await lookup.getMinion(master, id);
  // Rule-based memberships cannot be imported.
  const explicit = existing && { collections: getExplicitCollections(existing) };
  const collections = input.collections ?? explicit?.collections ?? [];
  for (const [index, collection] of collections.entries()) {
    if ((await lookup.getCollection(collection)) !== undefined) continue;
    throw createFieldError(`collections.${index}`, 'no such collection');
  }
  const registeredBy = existing?.registeredBy ?? principal.sub;
  const record = requireAllFields('minion.put', { master, id, collections, registeredBy });
  const toView = (minion: { collections: readonly string[] }) => ({ collections: [...minion.collections] });
  const planned = {
    kind: 'minion',
    stored: existing,
    key: `${master}/${id}`,
    ...toDiffValues(explicit && toView(explicit), toView(record)),
  } as const;
  if (isUnchanged(planned)) return { ...planned, change: undefined };
  return {
    ...planned,
    change: { kind: 'minion.put', expect: existing?.tick ?? 'absent', record, byRule: existing?.byRule },
  };
}

/** @throws ColonnadeError unknown_master */
export async function planInventory(
  { lookup }: PlanningContext,
  input: ImportRecord<'inventory'>,
): Promise<PlannedRecord> {
  const { master, minion_id: id, facts: sentFacts } = input;
  if ((await lookup.getMaster(master)) === undefined) throw createUnknownMasterError();
  const existing = await lookup.getInventory(master, id);
  const completed = completeAbsentGrains(sentFacts, existing?.facts as InventoryFacts | undefined);
  const facts = encodeTree(zInventoryFacts, completed);
  const values = existing === undefined ? { after: facts } : { before: existing.facts, after: facts };
  const planned = { kind: 'inventory', key: `${master}/${id}`, stored: existing, ...values } as const;
  if (isUnchanged(planned)) return { ...planned, change: undefined };
  const state = (await lookup.getMinion(master, id)) === undefined ? 'pending' : 'accepted';
  return {
    ...planned,
    change: { kind: 'inventory.put', expect: existing?.tick ?? 'absent', record: { master, id, facts } },
    event: buildInventoryEvent('minion.inventory-received', { master, id, facts: sentFacts, state }),
  };
}

/**
 * Plans a service's event types and subscription. Enrolments are not imported: an existing service keeps its own, and a
 * new one has none.
 * @throws ColonnadeError unprocessable (invalid schema) | too_large | forbidden
 */
export async function planService(
  { principal, lookup, schemas, subscriptions }: PlanningContext,
  { id, types, subscription, team: namedTeam }: ImportRecord<'service'>,
): Promise<PlannedRecord> {
  const existing = await lookup.getService(id);
  const subscriber = existing && toSubscriber(existing);
  if (namedTeam !== undefined && subscription === undefined)
    throw createFieldError('team', 'limits a subscription, so add one or leave this out');
  const wants = subscription ?? subscriber?.wants;
  const team = namedTeam ?? (wants && findKeptTeam(subscriber, wants));
  const after = toServiceValue(toStoredEventTypes(types), wants, team);
  const before =
    existing === undefined
      ? {}
      : { before: toServiceValue(existing.types, subscriber?.wants, subscriber?.team) };
  const planned = { kind: 'service', key: id, stored: existing, ...before, after } as const;
  if (isUnchanged(planned)) return { ...planned, change: undefined };
  // Writing its collections changes the service's tick.
  if ((await lookup.getMinion(SERVICES_MASTER, id))?.tick === PLANNED_TICK)
    throw createFieldError('id', 'a service must come before its collections in the file');
  // Check early, because planning a subscription uses other services.
  requirePermission(principal.access.estateWide, 'service:write');
  await checkEventTypeSchemas(schemas, principal.rateKey, types);
  const { tick: _, ...existingFields } = existing ?? { tick: 0, enrolmentIds: [], createdAtMs: Date.now() };
  const { warnings, ...subscriptionField } = subscription
    ? await subscriptions.plan(subscription, { previous: subscriber, team })
    : { warnings: [] };
  const record = { ...existingFields, ...subscriptionField, id, types: toStoredEventTypes(types) };
  return {
    ...planned,
    warnings,
    change: { kind: 'service.put', expect: existing?.tick ?? 'absent', record },
  };
}

/** Schemas bypass `fromPlain`, which would turn 1.0 into 1. */
function toServiceValue(types: Value, subscription: object | undefined, team: string | undefined): Value {
  return Object.assign(
    fromPlain(subscription ? { subscription, ...(team && { team }) } : {}) as ValueObject,
    { types },
  );
}
