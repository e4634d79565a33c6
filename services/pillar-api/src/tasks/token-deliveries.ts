import { ColonnadeError } from '@colonnade/contracts';
import { type EstateStore, isLiveTask, type TaskRecord } from '@colonnade/estate-store';
import { iterateRows } from '../estate/estate.ts';
import { includeDescendants } from '../minions/reach.ts';
import { parseTaskTokenDelivery } from './identity-block.ts';

type Store = Pick<EstateStore, 'getTask' | 'listTasks' | 'getMinion' | 'listMinions' | 'listCollections'>;

/** Lists the active tasks that deliver a token to this master's minions, along with those minions. */
export async function listTaskTokenDeliveries(store: Store, master: string) {
  const minionsByTask = new Map<string, string[]>();
  // Read the states in this order, so that a task that starts running in between is not missed.
  for (const state of ['created', 'running'] as const) {
    for await (const task of iterateRows((page) => store.listTasks({ state }, page))) {
      const minions = await listRecipients(store, task, master);
      if (minions.length > 0) minionsByTask.set(task.id, minions);
    }
  }
  return [...minionsByTask].map(([id, minions]) => ({ id, minions }));
}

/**
 * Returns the details that crypto-kms needs to issue a task's token to this master.
 * @throws ColonnadeError `not_found`
 */
export async function requireTaskTokenDelivery(store: Store, master: string, id: string) {
  const task = await store.getTask(id);
  const delivery = task && parseTaskTokenDelivery(task);
  if (task && delivery && (await listRecipients(store, task, master)).length > 0) {
    return { task: id, template: task.templateId, ...delivery };
  }
  throw new ColonnadeError(
    'not_found',
    'no active task with this id delivers a token to minions of this master',
  );
}

async function listRecipients(store: Store, task: TaskRecord, master: string): Promise<string[]> {
  if (task.delivery === undefined || !isLiveTask(task, Date.now())) return [];
  const ids = new Set<string>();
  for (const minion of task.minions) {
    if (minion.master === master && (await store.getMinion(master, minion.id))) ids.add(minion.id);
  }
  if (task.collections.length > 0) {
    const collections = [...(await includeDescendants(store, task.collections))];
    for await (const { id } of iterateRows((page) => store.listMinions({ master, collections }, page)))
      ids.add(id);
  }
  return [...ids].sort();
}
