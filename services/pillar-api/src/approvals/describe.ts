import { type ChangeRow, nameScope, readOutline } from '@colonnade/contracts';
import {
  deferredOf,
  type EstateStore,
  type Mutation,
  namedCollections,
  type PillarDraft,
} from '@colonnade/estate-store';
import { canonicalText, fromPlain, type Value } from '@colonnade/value';
import { outlineOf, parsePath, writeReference } from '@colonnade/value/outline';
import { collectionAfter, pidOf, pillarAfter } from '../effects/mutated.ts';
import { nameEnv } from '../estate/name-env.ts';
import { schemaForm } from '../estate/schema-form.ts';
import { type Compared, changeRows, moveRow } from '../git/change-rows.ts';
import { collectionForm, pillarForm } from '../git/file-form.ts';
import { findReplacedSecrets, type Replaced } from '../git/replaced-secrets.ts';
import { keyOf, type MinionKey } from '../minions/reach.ts';

type Store = Pick<
  EstateStore,
  | 'getPillar'
  | 'getVersion'
  | 'getCollection'
  | 'getMinion'
  | 'getMaster'
  | 'getRepository'
  | 'getProtection'
  | 'getInventory'
  | 'getSchema'
>;

/** `isSecret` is true if the change may give the record's secrets new values. */
type Described = Compared & { isSecret?: boolean; replaced?: readonly Replaced[] };

/**
 * Describes how the mutations would change the current records. Values are shown in their file form, so they contain no
 * secrets.
 */
export async function describeChanges(store: Store, mutations: readonly Mutation[]): Promise<ChangeRow[]> {
  const rows: ChangeRow[] = [];
  for (const mutation of mutations) {
    if (mutation.kind.startsWith('pillar.')) rows.push(...(await describePillarMutation(store, mutation)));
    else rows.push(...(await compare(store, mutation)).flatMap(rowsOf));
  }
  return rows;
}

async function compare(store: Store, mutation: Mutation): Promise<Described[]> {
  if (mutation.kind !== 'schema.put' && mutation.kind !== 'schema.delete')
    return await compareRecord(store, mutation);
  const is = mutation.kind === 'schema.put' ? mutation.record : undefined;
  const was = await store.getSchema(mutation.kind === 'schema.put' ? mutation.record.id : mutation.id);
  const [before, after] = [was, is].map((one) => one && outlineOf(schemaForm(one)));
  const { collectionId: id, name } = is ?? was ?? {};
  const scope = id === undefined ? 'base' : nameScope({ kind: 'collection', id });
  return [{ kind: 'schema', scope, name, before, after }];
}

/**
 * Builds the rows for one change. A secret's file form doesn't show a new value, so a changed secret gets an extra row.
 */
function rowsOf(described: Described): ChangeRow[] {
  const { kind, scope, name, isSecret = false } = described;
  const rows = visibleRows(described);
  const path = name === undefined ? '' : writeReference(name, []);
  const mayHideChange = isSecret && rows.every(({ secret }) => !secret);
  return rows.length === 0 || mayHideChange
    ? [...rows, { op: 'update', kind, scope, path, secret: isSecret }]
    : rows;
}

function visibleRows({ replaced = [], ...compared }: Described): ChangeRow[] {
  const { kind, scope } = compared;
  return [
    ...changeRows(compared),
    ...replaced.map((one): ChangeRow => ({ op: 'update', kind, scope, ...one, secret: true })),
  ];
}

/** A purge, restore or unseal is named in the row's path, because released clients reject any other `op`. */
async function describePillarMutation(store: Store, mutation: Mutation): Promise<ChangeRow[]> {
  const pid = pidOf(mutation);
  const before = pid === undefined ? undefined : await store.getPillar(pid);
  if (mutation.kind === 'pillar.purge') {
    // A deleted pillar can be purged too.
    const last = before ?? (await store.getVersion(mutation.pid));
    return describePillar(last, undefined).map((row) => ({ ...row, path: `${row.path} (purge)` }));
  }
  if (mutation.kind === 'pillar.restore')
    return describePillar(before, pillarAfter(mutation, before)).map((row) => ({
      ...row,
      path: `${row.path} (restore)`,
    }));
  const deferred = deferredOf(mutation);
  if (deferred?.step !== 'unseal' || before === undefined)
    return describePillar(before, pillarAfter(mutation, before));
  const path = `${writeReference(before.name, parsePath(deferred.field ?? ''))} (${deferred.step})`;
  return [{ op: 'update', kind: 'pillar', scope: nameEnv(before.pillarenv), path, secret: true }];
}

/** `before` is undefined for a new pillar, and `after` for a deleted one. */
export function describePillar(before: PillarDraft | undefined, after: PillarDraft | undefined): ChangeRow[] {
  const place = after ?? before;
  if (place === undefined) return [];
  const [old, now] = [before && pillarForm(before), after && pillarForm(after)];
  const isSecret = before !== undefined && after !== undefined && hasOtherSecrets(before, after);
  const described: Described = {
    kind: 'pillar',
    scope: nameEnv(place.pillarenv),
    name: place.name,
    before: old?.form,
    after: now?.form,
    hidden: [old?.hidden ?? false, now?.hidden ?? false],
    replaced: isSecret ? findReplacedSecrets(place.name, before.value, after.value) : [],
  };
  if (before === undefined || (before.pillarenv === place.pillarenv && before.name === place.name))
    return rowsOf({ ...described, isSecret });
  // A move encrypts a whole secret again, so another ciphertext doesn't mean another value.
  const from = { scope: nameEnv(before.pillarenv), name: before.name };
  return [moveRow(described, from), ...visibleRows(described)];
}

/** Whether the pillar's secrets have changed. Fields are compared by ID, which changes whenever the value does. */
export function hasOtherSecrets(was: PillarDraft | undefined, is: PillarDraft): boolean {
  const secretsOf = ({ value, isSecret }: PillarDraft) =>
    readOutline(value)
      ?.sealed.map(({ id }) => id)
      .sort()
      .join() ?? (isSecret ? canonicalText(value) : '');
  return (was === undefined ? '' : secretsOf(was)) !== secretsOf(is);
}

async function compareRecord(store: Store, mutation: Mutation): Promise<Described[]> {
  const [kind = ''] = mutation.kind.split('.');
  const { id = '', master } = ('record' in mutation ? mutation.record : mutation) as Partial<MinionKey>;
  const sides = await readSides(store, mutation, { id, master: master ?? '' });
  if (sides === undefined) return [];
  const scope = `${kind === 'inventory' ? 'inventory of' : kind} ${master === undefined ? id : keyOf({ master, id })}`;
  return [{ kind, scope, before: sides[0], after: sides[1] }];
}

type Sides = readonly [before: Value | undefined, after: Value | undefined];

/** Returns undefined if the mutation changes nothing that a reviewer needs to see. */
async function readSides(
  store: Store,
  mutation: Mutation,
  { master, id }: MinionKey,
): Promise<Sides | undefined> {
  const record = 'record' in mutation ? mutation.record : undefined;
  const fieldsOf = (before: object | undefined, ...names: string[]): Sides => [
    before && pick(before, names),
    record && pick(record, names),
  ];
  switch (mutation.kind) {
    case 'collection.put':
    case 'collection.rule':
    case 'collection.delete': {
      const before = await store.getCollection(id);
      const after = collectionAfter(mutation, before);
      return [before && collectionForm(before), after && collectionForm(after)];
    }
    case 'minion.put':
    case 'minion.delete': {
      const before = await store.getMinion(master, id);
      return [
        before && [...namedCollections(before)],
        mutation.kind === 'minion.put' ? [...mutation.record.collections] : undefined,
      ];
    }
    case 'inventory.put':
      return [(await store.getInventory(master, id))?.facts, mutation.record.facts];
    case 'master.put':
      return fieldsOf(await store.getMaster(id), 'envs', 'onUnknownMinion', 'serve');
    case 'repository.put':
    case 'repository.delete':
      return fieldsOf(await store.getRepository(id), 'owns', 'trusts');
    case 'protection.put':
    case 'protection.delete':
      return fieldsOf(await store.getProtection(id), ...PROTECTION_FIELDS);
    case 'authority.rotate':
      return [fromPlain({ step: mutation.step }), fromPlain({ step: mutation.step + 1 })];
    case 'minion.ruled':
    case 'repository.applied':
    case 'scope.requireUnchanged':
      return undefined;
    default:
      // Templates, tasks and services get here only through an emergency import, whose record just lists their names.
      return [null, null];
  }
}

const PROTECTION_FIELDS = ['collection', 'approvers', 'approvals', 'via', 'trusted', 'onCall', 'tokens'];

/** Picks the named fields from a record and converts their names to the API's snake case. */
function pick(record: object, names: readonly string[]): Value {
  const given = names.flatMap((name) => {
    const field = (record as Record<string, unknown>)[name];
    return field === undefined ? [] : [[name.replace(/[A-Z]/gu, (c) => `_${c.toLowerCase()}`), field]];
  });
  return fromPlain(Object.fromEntries(given));
}
