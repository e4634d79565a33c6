import { isDeepStrictEqual } from 'node:util';
import { formerPrefix, type RecordsWithHistory, tickKey } from '../records/former.ts';
import type { CollectionRecord, ProtectionRecord, TaskRecord } from '../records/records.ts';
import type { ChangeKey, Clock } from '../records/traces.ts';
import { minionCursor } from '../rules/page.ts';
import {
  checkProtectedRules,
  findHits,
  HeldError,
  type Hit,
  KEYS_AT_ONCE,
  type Touched,
} from '../rules/protection.ts';
import { isLiveTask } from '../rules/task.ts';
import type { PackedMutation, WatchedTx } from './mutations.ts';
import type { BatchHead, Transaction } from './transaction.ts';
import type { Tx } from './tx.ts';

/** The changes that the guard has observed during a tick. */
type Seen = {
  keys: Set<string>;
  /** All collections, as they were before the first change to any of them. */
  collections?: readonly CollectionRecord[];
  inventories: string[];
  /** The tasks whose state changed. They may have been live before the change. */
  advanced: Set<string>;
  /** The protections and repositories whose settings change, such as `repository main`. */
  settings: Set<string>;
};

/**
 * Writes a tick, but commits it only if no protection requires approval. The guard checks the change keys that every
 * write must record for the mergers' caches, so no route can bypass it.
 * @throws HeldError, ColonnadeError `conflict` (a rule in a protected tree uses facts), or any error from `run`
 */
export async function makeGuardedTick(
  transaction: Transaction,
  head: BatchHead,
  run: (tx: WatchedTx) => Promise<void>,
): Promise<Clock> {
  const { passes = [], isAutomatic, isTrial } = head.clearance ?? {};
  // Read the protections first, so that a change to a protection is checked against its old settings.
  const protections = isAutomatic ? [] : await transaction.readProtections();
  const isPassed = ({ protection: { id, tick }, routines }: Hit) =>
    passes.some(
      ({ only, ...pass }) =>
        pass.id === id &&
        pass.tick === tick &&
        (only === undefined || routines?.every((one) => only.includes(one))),
    );
  return await transaction.makeTick(head, async (tx) => {
    const seen: Seen = { keys: new Set(), inventories: [], advanced: new Set(), settings: new Set() };
    const change = (key: ChangeKey) => {
      // An inventory counts only if `watch` has found that it is not harmless.
      if (!key.startsWith('inventory:')) seen.keys.add(key);
      tx.change(key);
    };
    await run({ ...tx, change, watch: (mutation) => watch(tx, seen, mutation) });
    const { rows } = tx;
    if (seen.settings.size > 0 || (protections.length > 0 && seen.keys.has('collections')))
      checkProtectedRules(await rows.find('protections'), await rows.find('collections'));
    const hits = protections.length === 0 ? [] : await judge(tx, protections, seen);
    const held = hits.filter((hit) => !isPassed(hit)).map(({ protection }) => protection.id);
    if (isTrial || held.length > 0) throw new HeldError(held);
  });

  /** Records the details that the change keys do not reveal. */
  async function watch({ rows }: Tx, seen: Seen, mutation: PackedMutation): Promise<void> {
    const [table = ''] = mutation.kind.split('.');
    if (table === 'collection' && protections.length > 0) seen.collections ??= await rows.find('collections');
    switch (mutation.kind) {
      case 'inventory.put':
        if (!mutation.isHarmless) seen.inventories.push(minionCursor(mutation.record));
        return;
      case 'task.setState':
        return void seen.advanced.add(mutation.id);
      case 'authority.rotate':
        for (const scope of mutation.scopes) seen.keys.add(`scope:${scope}`);
        return;
      case 'protection.put':
      case 'repository.put':
        return void seen.settings.add(`${table} ${mutation.record.id}`);
      case 'protection.delete':
      case 'repository.delete':
        return void seen.settings.add(`${table} ${mutation.id}`);
    }
  }
}

async function judge(tx: Tx, protections: readonly ProtectionRecord[], seen: Seen): Promise<Hit[]> {
  const { rows } = tx;
  const { keys, inventories, settings } = seen;
  const isChanged = ({ id, via }: ProtectionRecord) =>
    settings.has(`protection ${id}`) || (via !== undefined && settings.has(`repository ${via}`));
  const always = protections.filter(isChanged).map((protection) => ({ protection }));
  if (keys.size + inventories.length === 0) return always;
  const fleet = {
    listMasters: () => rows.find('masters'),
    pickMinions: (some: readonly string[]) => rows.getAll('minions', some),
    hasMinion: rows.hasMinion,
    listChildren: (parentId: readonly string[]) => rows.find('collections', { where: { parentId } }),
  };
  const others = protections.filter((one) => !isChanged(one));
  return [...always, ...(await findHits(others, await readTouched(tx, seen), fleet))];
}

async function readTouched(tx: Tx, seen: Seen): Promise<Touched> {
  const byKind = Map.groupBy(
    seen.keys,
    (key) => /^(?:scope:(?:task:)?|minion:|master:|task:)/u.exec(key)?.[0] ?? '',
  );
  const idsOf = (kind: string) => (byKind.get(kind) ?? []).map((key) => key.slice(kind.length));
  const hasUnknown = idsOf('').some((key) => key !== 'collections' || seen.collections === undefined);
  const masters = [...(await readSides(tx, 'masters', idsOf('master:')))].filter(
    ([, [was, is]]) => !isDeepStrictEqual(was?.envs, is?.envs) || was?.serve !== is?.serve,
  );
  const isLive = (task: TaskRecord) =>
    isLiveTask(seen.advanced.has(task.id) ? { ...task, state: 'running' } : task, tx.atMs);
  const tasks: TaskRecord[] = [];
  for (const id of new Set([...idsOf('task:'), ...idsOf('scope:task:')])) {
    const task = await tx.rows.get('tasks', id);
    if (task !== undefined && isLive(task)) tasks.push(task);
  }
  return {
    // Treat a change that the guard cannot classify as affecting every minion.
    scopes: hasUnknown ? ['base'] : idsOf('scope:'),
    collections: seen.collections && [seen.collections, await tx.rows.find('collections')],
    minions: await readSides(tx, 'minions', idsOf('minion:')),
    masters: masters.map(([id]) => id),
    tasks,
    inventories: seen.inventories,
  };
}

/** Reads the before and after states of records that this tick changed. */
async function readSides<T extends keyof RecordsWithHistory>(
  { rows, tick }: Tx,
  table: T,
  keys: readonly string[],
) {
  type Side = RecordsWithHistory[T] | undefined;
  const sides = new Map<string, readonly [Side, Side]>();
  const formerKey = (key: string) => formerPrefix(table, key) + tickKey(tick);
  for (let at = 0; at < keys.length; at += KEYS_AT_ONCE) {
    const some = keys.slice(at, at + KEYS_AT_ONCE);
    const former = await rows.getAll('former', some.map(formerKey));
    for (const [key, now] of await rows.getAll(table, some)) {
      const was = former.get(formerKey(key))?.was;
      sides.set(key, [was === undefined ? undefined : JSON.parse(was), now as Side]);
    }
  }
  return sides;
}
