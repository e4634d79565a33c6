import { encodeTree, zInventoryFacts } from '@colonnade/contracts';
import { namedCollections, wholeRecord } from '@colonnade/estate-store';
import { fromPlain, parseValue, type Value, type ValueObject } from '@colonnade/value';
import { requirePermission } from '../auth/rights.ts';
import { inventoryEvent } from '../estate/estate-events.ts';
import { refuse } from '../estate/refuse.ts';
import { serveField } from '../estate/view-fields.ts';
import { ruleText } from '../minions/membership/rule.ts';
import { checkTypes, valueOfTypes } from '../service-events/own-types.ts';
import { subscriberOf } from '../subscriptions/subscriber.ts';
import { isUnchanged, type Of, type Planned, type Planning, shown, unknownMaster } from './planned.ts';

export async function planCollection(
  { principal, lookup }: Planning,
  input: Of<'collection'>,
): Promise<Planned> {
  const { id, name } = input;
  const parentId = input.parent_id ?? undefined;
  const parent = parentId === undefined ? undefined : await lookup.getCollection(parentId);
  if (parentId !== undefined && parent === undefined) {
    throw refuse(
      'parent_id',
      'no such collection; it must be in the estate, or come before this record in the file',
    );
  }
  const existing = await lookup.getCollection(id);
  const owner = input.owner ?? parent?.owner ?? existing?.owner ?? principal.sub;
  if (parent !== undefined && owner !== parent.owner)
    throw refuse('owner', 'a child collection must have the same owner as its parent');
  if (existing !== undefined && existing.owner !== owner)
    throw refuse('owner', 'cannot be changed by an import');
  const record = wholeRecord('collection.put', { id, name, parentId, owner });
  const rule = input.rule === undefined ? (existing?.rule ?? null) : ruleText(input.rule);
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

export async function planMaster({ lookup }: Planning, input: Of<'master'>): Promise<Planned> {
  const { id } = input;
  const existing = await lookup.getMaster(id);
  const envs = input.envs ?? existing?.envs ?? [];
  const onUnknownMinion = input.on_unknown_minion ?? existing?.onUnknownMinion ?? 'register';
  const record = wholeRecord('master.put', {
    id,
    envs,
    onUnknownMinion,
    ...serveField(input.serve ?? existing?.serve),
    tokenIds: existing?.tokenIds ?? [],
  });
  const toView = (master: Pick<typeof record, 'envs' | 'onUnknownMinion' | 'serve'>) => ({
    envs: [...master.envs],
    on_unknown_minion: master.onUnknownMinion,
    ...serveField(master.serve),
  });
  const planned = {
    kind: 'master',
    key: id,
    stored: existing,
    ...shown(existing && toView(existing), toView(record)),
  } as const;
  if (isUnchanged(planned)) return { ...planned, change: undefined };
  return { ...planned, change: { kind: 'master.put', expect: existing?.tick ?? 'absent', record } };
}

export async function planMinion({ principal, lookup }: Planning, input: Of<'minion'>): Promise<Planned> {
  const { master, id } = input;
  if ((await lookup.getMaster(master)) === undefined) {
    throw unknownMaster();
  }
  const existing = await lookup.getMinion(master, id);
  // Rule-based memberships cannot be imported.
  const explicit = existing && { collections: namedCollections(existing) };
  const collections = input.collections ?? explicit?.collections ?? [];
  for (const [index, collection] of collections.entries()) {
    if ((await lookup.getCollection(collection)) !== undefined) continue;
    throw refuse(`collections.${index}`, 'no such collection');
  }
  const registeredBy = existing?.registeredBy ?? principal.sub;
  const record = wholeRecord('minion.put', { master, id, collections, registeredBy });
  const toView = (minion: { collections: readonly string[] }) => ({ collections: [...minion.collections] });
  const planned = {
    kind: 'minion',
    stored: existing,
    key: `${master}/${id}`,
    ...shown(explicit && toView(explicit), toView(record)),
  } as const;
  if (isUnchanged(planned)) return { ...planned, change: undefined };
  return {
    ...planned,
    change: { kind: 'minion.put', expect: existing?.tick ?? 'absent', record, byRule: existing?.byRule },
  };
}

/** @throws ColonnadeError unknown_master */
export async function planInventory({ lookup }: Planning, input: Of<'inventory'>): Promise<Planned> {
  const { master, minion_id: id, facts: sentFacts } = input;
  if ((await lookup.getMaster(master)) === undefined) throw unknownMaster();
  const existing = await lookup.getInventory(master, id);
  const facts = encodeTree(zInventoryFacts, sentFacts);
  const values = existing === undefined ? { after: facts } : { before: existing.facts, after: facts };
  const planned = { kind: 'inventory', key: `${master}/${id}`, stored: existing, ...values } as const;
  if (isUnchanged(planned)) return { ...planned, change: undefined };
  const state = (await lookup.getMinion(master, id)) === undefined ? 'pending' : 'accepted';
  return {
    ...planned,
    change: { kind: 'inventory.put', expect: existing?.tick ?? 'absent', record: { master, id, facts } },
    event: inventoryEvent('minion.inventory-received', { master, id, facts: sentFacts, state }),
  };
}

/**
 * Plans a service's event types and subscription. Enrolments are not imported: an existing service keeps its own, and a
 * new one has none.
 * @throws ColonnadeError unprocessable (invalid schema) | too_large | forbidden
 */
export async function planService(
  { principal, lookup, schemas, subscriptions }: Planning,
  { id, types, subscription }: Of<'service'>,
): Promise<Planned> {
  const existing = await lookup.getService(id);
  const subscriber = existing && subscriberOf(existing);
  const after = toServiceValue(valueOfTypes(types), subscription ?? subscriber?.wants);
  const before = existing === undefined ? {} : { before: toServiceValue(existing.types, subscriber?.wants) };
  const planned = { kind: 'service', key: id, stored: existing, ...before, after } as const;
  if (isUnchanged(planned)) return { ...planned, change: undefined };
  // Check early, because planning a subscription uses other services.
  requirePermission(principal.access.whole, 'service:write');
  await checkTypes(schemas, principal.rateKey, types);
  const { tick: _, ...existingFields } = existing ?? { tick: 0, enrolmentIds: [] };
  const subscriptionField = subscription && {
    subscription: await subscriptions.plan(subscription, subscriber),
  };
  const record = { ...existingFields, ...subscriptionField, id, types: valueOfTypes(types) };
  return { ...planned, change: { kind: 'service.put', expect: existing?.tick ?? 'absent', record } };
}

/** Schemas bypass `fromPlain`, which would turn 1.0 into 1. */
function toServiceValue(types: Value, subscription: object | undefined): Value {
  return Object.assign(fromPlain(subscription ? { subscription } : {}) as ValueObject, { types });
}
