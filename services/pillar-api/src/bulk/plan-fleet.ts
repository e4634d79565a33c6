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
  asked: Of<'collection'>,
): Promise<Planned> {
  const { id, name } = asked;
  const parentId = asked.parent_id ?? undefined;
  const parent = parentId === undefined ? undefined : await lookup.getCollection(parentId);
  if (parentId !== undefined && parent === undefined) {
    throw refuse(
      'parent_id',
      'no such collection; it must be in the estate, or come before this record in the file',
    );
  }
  const found = await lookup.getCollection(id);
  const owner = asked.owner ?? parent?.owner ?? found?.owner ?? principal.sub;
  if (parent !== undefined && owner !== parent.owner)
    throw refuse('owner', 'a child collection must have the same owner as its parent');
  if (found !== undefined && found.owner !== owner) throw refuse('owner', 'cannot be changed by an import');
  const record = wholeRecord('collection.put', { id, name, parentId, owner });
  const rule = asked.rule === undefined ? (found?.rule ?? null) : ruleText(asked.rule);
  const isRuled = rule !== (found?.rule ?? null);
  const planned = {
    kind: 'collection',
    key: id,
    stored: found,
    ...(found === undefined ? {} : { before: collectionOf(found, found.rule ?? null) }),
    after: collectionOf(record, rule),
  } as const;
  if (isUnchanged(planned)) return { ...planned, change: undefined };
  const put = { kind: 'collection.put', expect: found?.tick ?? 'absent', record } as const;
  return { ...planned, change: isRuled ? { ...put, rule } : put };
}

type Collection = { name: string; parentId: string | undefined; owner: string };

/** The rule bypasses `fromPlain`, which would turn 1.0 into 1. */
function collectionOf({ name, parentId, owner }: Collection, rule: string | null): Value {
  const ruled = rule === null ? {} : { rule: parseValue(rule) };
  return Object.assign(fromPlain({ name, parent_id: parentId ?? null, owner }) as ValueObject, ruled);
}

export async function planMaster({ lookup }: Planning, asked: Of<'master'>): Promise<Planned> {
  const { id } = asked;
  const found = await lookup.getMaster(id);
  const envs = asked.envs ?? found?.envs ?? [];
  const onUnknownMinion = asked.on_unknown_minion ?? found?.onUnknownMinion ?? 'register';
  const record = wholeRecord('master.put', {
    id,
    envs,
    onUnknownMinion,
    ...serveField(asked.serve ?? found?.serve),
    tokenIds: found?.tokenIds ?? [],
  });
  const view = (of: Pick<typeof record, 'envs' | 'onUnknownMinion' | 'serve'>) => ({
    envs: [...of.envs],
    on_unknown_minion: of.onUnknownMinion,
    ...serveField(of.serve),
  });
  const planned = {
    kind: 'master',
    key: id,
    stored: found,
    ...shown(found && view(found), view(record)),
  } as const;
  if (isUnchanged(planned)) return { ...planned, change: undefined };
  return { ...planned, change: { kind: 'master.put', expect: found?.tick ?? 'absent', record } };
}

export async function planMinion({ principal, lookup }: Planning, asked: Of<'minion'>): Promise<Planned> {
  const { master, id } = asked;
  if ((await lookup.getMaster(master)) === undefined) {
    throw unknownMaster();
  }
  const found = await lookup.getMinion(master, id);
  // Rule-based memberships cannot be imported.
  const named = found && { collections: namedCollections(found) };
  const collections = asked.collections ?? named?.collections ?? [];
  for (const [index, collection] of collections.entries()) {
    if ((await lookup.getCollection(collection)) !== undefined) continue;
    throw refuse(`collections.${index}`, 'no such collection');
  }
  const registeredBy = found?.registeredBy ?? principal.sub;
  const record = wholeRecord('minion.put', { master, id, collections, registeredBy });
  const view = (of: { collections: readonly string[] }) => ({ collections: [...of.collections] });
  const planned = {
    kind: 'minion',
    stored: found,
    key: `${master}/${id}`,
    ...shown(named && view(named), view(record)),
  } as const;
  if (isUnchanged(planned)) return { ...planned, change: undefined };
  return {
    ...planned,
    change: { kind: 'minion.put', expect: found?.tick ?? 'absent', record, byRule: found?.byRule },
  };
}

/** @throws ColonnadeError unknown_master */
export async function planInventory({ lookup }: Planning, asked: Of<'inventory'>): Promise<Planned> {
  const { master, minion_id: id, facts: told } = asked;
  if ((await lookup.getMaster(master)) === undefined) throw unknownMaster();
  const found = await lookup.getInventory(master, id);
  const facts = encodeTree(zInventoryFacts, told);
  const values = found === undefined ? { after: facts } : { before: found.facts, after: facts };
  const planned = { kind: 'inventory', key: `${master}/${id}`, stored: found, ...values } as const;
  if (isUnchanged(planned)) return { ...planned, change: undefined };
  const state = (await lookup.getMinion(master, id)) === undefined ? 'pending' : 'accepted';
  return {
    ...planned,
    change: { kind: 'inventory.put', expect: found?.tick ?? 'absent', record: { master, id, facts } },
    event: inventoryEvent('minion.inventory-received', { master, id, facts: told, state }),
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
  const found = await lookup.getService(id);
  const subscriber = found && subscriberOf(found);
  const after = shownService(valueOfTypes(types), subscription ?? subscriber?.wants);
  const before = found === undefined ? {} : { before: shownService(found.types, subscriber?.wants) };
  const planned = { kind: 'service', key: id, stored: found, ...before, after } as const;
  if (isUnchanged(planned)) return { ...planned, change: undefined };
  // Check early, because planning a subscription uses other services.
  requirePermission(principal.access.whole, 'service:write');
  await checkTypes(schemas, principal.rateKey, types);
  const { tick: _, ...kept } = found ?? { tick: 0, enrolmentIds: [] };
  const receiving = subscription && { subscription: await subscriptions.plan(subscription, subscriber) };
  const record = { ...kept, ...receiving, id, types: valueOfTypes(types) };
  return { ...planned, change: { kind: 'service.put', expect: found?.tick ?? 'absent', record } };
}

/** Schemas bypass `fromPlain`, which would turn 1.0 into 1. */
function shownService(types: Value, subscription: object | undefined): Value {
  return Object.assign(fromPlain(subscription ? { subscription } : {}) as ValueObject, { types });
}
