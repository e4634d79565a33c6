import { isDeepStrictEqual } from 'node:util';
import { isLiveTask } from '@colonnade/contracts/basics';
import type { ChangeKey, Clock } from '../records/bookkeeping.ts';
import { previousStatePrefix, type RecordsWithHistory, toTickKey } from '../records/record-history.ts';
import type { CollectionRecord, ProtectionRecord, TaskRecord } from '../records/records.ts';
import { toMinionKey } from '../rules/page.ts';
import {
  assertNoFactsInProtectedRules,
  type ChangeFootprint,
  type FleetLookup,
  findProtectionHits,
  HeldError,
  MINION_LOOKUP_BATCH_SIZE,
  type ProtectionHit,
  readDescendants,
} from '../rules/protection.ts';
import type { PackedMutation, TxWithMutationHook } from './mutations.ts';
import type { BatchHeader, Transaction } from './transaction.ts';
import type { Tx } from './tx.ts';
import { VETO_HOOK_KEY } from './veto-hook.ts';

/** The changes that the guard has observed during a tick. */
type ObservedChanges = {
  keys: Set<string>;
  /** The written collections as they were before, or undefined for a new one. */
  collections: Map<string, CollectionRecord | undefined>;
  inventories: string[];
  /** The tasks whose state changed. They may have been live before the change. */
  advancedTasks: Set<string>;
  /** The protections and repositories whose settings change, such as `repository main`. */
  settings: Set<string>;
};

/**
 * Writes a tick, but commits it only if no protection requires approval. The guard checks the change keys that every
 * write must record for the mergers' caches, so no route can bypass it.
 * @throws HeldError, ColonnadeError `conflict` (a rule in a protected tree uses facts), or any error from `run`
 */
export async function writeTickWithProtectionCheck(
  transaction: Transaction,
  header: BatchHeader,
  run: (tx: TxWithMutationHook) => Promise<void>,
): Promise<Clock> {
  const { passes = [], isAutomatic, isTrial } = header.clearance ?? {};
  // Read the protections first, so that a change to a protection is checked against its old settings.
  const protections = isAutomatic ? [] : await transaction.readProtections();
  const hasPass = ({ protection: { id, tick }, routines }: ProtectionHit) =>
    passes.some(
      ({ only, ...pass }) =>
        pass.id === id &&
        pass.tick === tick &&
        (only === undefined || routines?.every((routine) => only.includes(routine))),
    );
  return await transaction.writeTick(header, async (tx) => {
    const observed: ObservedChanges = {
      keys: new Set(),
      collections: new Map(),
      inventories: [],
      advancedTasks: new Set(),
      settings: new Set(),
    };
    const markChanged = (key: ChangeKey) => {
      // An inventory counts only if `watch` has found that it is not harmless. Nobody can approve a hook's file.
      if (!key.startsWith('inventory:') && key !== VETO_HOOK_KEY) observed.keys.add(key);
      tx.markChanged(key);
    };
    await run({ ...tx, markChanged, watch: (mutation) => watch(tx, observed, mutation) });
    if (observed.settings.size > 0 || (protections.length > 0 && observed.keys.has('collections')))
      await checkProtectedRules(tx);
    const hits = protections.length === 0 ? [] : await evaluateProtections(tx, protections, observed);
    const blockingIds = hits.filter((hit) => !hasPass(hit)).map(({ protection }) => protection.id);
    if (isTrial || blockingIds.length > 0) throw new HeldError(blockingIds);
  });

  /** Records the details that the change keys do not reveal. */
  async function watch({ rows }: Tx, observed: ObservedChanges, mutation: PackedMutation): Promise<void> {
    const [table = ''] = mutation.kind.split('.');
    switch (mutation.kind) {
      case 'collection.put':
      case 'collection.rule':
      case 'collection.delete': {
        const { id } = mutation.kind === 'collection.put' ? mutation.record : mutation;
        if (protections.length > 0 && !observed.collections.has(id))
          observed.collections.set(id, await rows.get('collections', id));
        return;
      }
      case 'inventory.put':
        if (!mutation.isHarmless) observed.inventories.push(toMinionKey(mutation.record));
        return;
      case 'task.setState':
        return void observed.advancedTasks.add(mutation.id);
      case 'authority.rotate':
        for (const scope of mutation.scopes) observed.keys.add(`scope:${scope}`);
        return;
      case 'protection.put':
      case 'repository.put':
        return void observed.settings.add(`${table} ${mutation.record.id}`);
      case 'protection.delete':
      case 'repository.delete':
        return void observed.settings.add(`${table} ${mutation.id}`);
    }
  }
}

async function checkProtectedRules(tx: Tx): Promise<void> {
  const protections = await tx.rows.find('protections');
  const rootIds = protections.flatMap(({ collection }) => collection ?? []);
  const roots = listExisting(await tx.rows.getAll('collections', rootIds));
  assertNoFactsInProtectedRules(protections, [
    ...roots,
    ...(await readDescendants(createFleetLookup(tx), rootIds)),
  ]);
}

function createFleetLookup({ rows }: Tx): FleetLookup {
  return {
    listMasters: () => rows.find('masters'),
    pickMinions: (keys) => rows.getAll('minions', keys),
    hasMinion: rows.hasMinion,
    listChildren: (parentId) => rows.find('collections', { where: { parentId } }),
  };
}

function listExisting(collections: ObservedChanges['collections']): CollectionRecord[] {
  return [...collections.values()].filter((collection) => collection !== undefined);
}

async function evaluateProtections(
  tx: Tx,
  protections: readonly ProtectionRecord[],
  observed: ObservedChanges,
): Promise<ProtectionHit[]> {
  const { keys, inventories, settings } = observed;
  const isChanged = ({ id, via }: ProtectionRecord) =>
    settings.has(`protection ${id}`) || (via !== undefined && settings.has(`repository ${via}`));
  const settingsHits = protections.filter(isChanged).map((protection) => ({ protection }));
  if (keys.size + inventories.length === 0) return settingsHits;
  const fleet = createFleetLookup(tx);
  const others = protections.filter((protection) => !isChanged(protection));
  return [...settingsHits, ...(await findProtectionHits(others, await readFootprint(tx, observed), fleet))];
}

async function readFootprint(tx: Tx, observed: ObservedChanges): Promise<ChangeFootprint> {
  const byKind = Map.groupBy(
    observed.keys,
    (key) => /^(?:scope:(?:task:)?|minion:|master:|task:)/u.exec(key)?.[0] ?? '',
  );
  const getIds = (kind: string) => (byKind.get(kind) ?? []).map((key) => key.slice(kind.length));
  const hasUnknown = getIds('').some((key) => key !== 'collections' || observed.collections.size === 0);
  const masters = [...(await readBeforeAndAfter(tx, 'masters', getIds('master:')))].filter(
    ([, [before, after]]) => !isDeepStrictEqual(before?.envs, after?.envs) || before?.serve !== after?.serve,
  );
  const isLive = (task: TaskRecord) =>
    isLiveTask(observed.advancedTasks.has(task.id) ? { ...task, state: 'running' } : task, tx.atMs);
  const tasks: TaskRecord[] = [];
  for (const id of new Set([...getIds('task:'), ...getIds('scope:task:')])) {
    const task = await tx.rows.get('tasks', id);
    if (task !== undefined && isLive(task)) tasks.push(task);
  }
  const written = await tx.rows.getAll('collections', [...observed.collections.keys()]);
  return {
    // Treat a change that the guard cannot classify as affecting every minion.
    scopes: hasUnknown ? ['base'] : getIds('scope:'),
    collections: [listExisting(observed.collections), listExisting(written)],
    minions: await readBeforeAndAfter(tx, 'minions', getIds('minion:')),
    masters: masters.map(([id]) => id),
    tasks,
    inventories: observed.inventories,
  };
}

/** Reads the before and after states of records that this tick changed. */
async function readBeforeAndAfter<T extends keyof RecordsWithHistory>(
  { rows, tick }: Tx,
  table: T,
  keys: readonly string[],
) {
  type MaybeRecord = RecordsWithHistory[T] | undefined;
  const states = new Map<string, readonly [MaybeRecord, MaybeRecord]>();
  const toPreviousKey = (key: string) => previousStatePrefix(table, key) + toTickKey(tick);
  for (let offset = 0; offset < keys.length; offset += MINION_LOOKUP_BATCH_SIZE) {
    const chunk = keys.slice(offset, offset + MINION_LOOKUP_BATCH_SIZE);
    const previousRows = await rows.getAll('former', chunk.map(toPreviousKey));
    for (const [key, current] of await rows.getAll(table, chunk)) {
      const previousJson = previousRows.get(toPreviousKey(key))?.was;
      states.set(key, [
        previousJson === undefined ? undefined : JSON.parse(previousJson),
        current as MaybeRecord,
      ]);
    }
  }
  return states;
}
