// A task's events name its collections by IDs, which may have been deleted or reused since the task was created.
import type { StoredMessage } from '@colonnade/bus';
import { EVENT_DATA_SCHEMAS, parseEventSubject, readStoredEvent } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import { resolveCollectionHeirs } from '../auth/task-places.ts';

export type TeamTaskStore = Pick<EstateStore, 'getTask' | 'readStates'>;

/** By task ID, the collections that decide which team owns it. Undefined means that no team does. */
export type TaskHeirs = ReadonlyMap<string, readonly string[] | undefined>;

const zTask = EVENT_DATA_SCHEMAS['task.deleted'].pick({ id: true, collections: true });

/**
 * Covers the events that follow a task's creation.
 * @throws ColonnadeError `unavailable`
 */
export async function readTaskHeirs(
  store: TeamTaskStore,
  messages: readonly StoredMessage[],
): Promise<TaskHeirs> {
  const heirs = new Map<string, readonly string[] | undefined>();
  for (const { subject, payload } of messages) {
    const { service, type } = parseEventSubject(subject);
    if (service !== undefined || !['task.state_changed', 'task.deleted'].includes(type)) continue;
    const named = zTask.safeParse(readStoredEvent(payload)?.data).data;
    if (named === undefined || heirs.has(named.id)) continue;
    const task = await store.getTask(named.id);
    const since = task ?? { minions: [], collections: named.collections, createdAtMs: 0 };
    const collections = (await resolveCollectionHeirs(store, since))?.collections;
    // A deleted task's age is unknown, so nobody can tell which holder of a reused ID it meant.
    const isCertain = task !== undefined || collections?.join() === named.collections.join();
    heirs.set(named.id, isCertain ? collections : undefined);
  }
  return heirs;
}
