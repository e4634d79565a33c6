// A team owns a task if it owns all of the task's targets. Tasks name them by IDs, which may since have been reused.
import { LIMITS, ownsMinion, type Place, type TargetPlace, taskTarget } from '@colonnade/contracts';
import type { RecordState, TaskRecord, TaskTargets } from '@colonnade/estate-store';
import type { CallerAccess } from './caller-access.ts';

type Caller = { access: CallerAccess; sub?: string };
type History = Pick<CallerAccess['tree'], 'readStates'>;
type CollectionHistoryReader = (
  id: string,
) => Promise<readonly RecordState<{ parentId: string | undefined }>[]>;
type DatedTargets = TaskTargets & Pick<TaskRecord, 'createdAtMs'>;

/** Adds the targets to the place of a task or of its pillar. Any other place is returned as it is. */
export async function locateTask<P extends Place>(caller: Caller, place: P): Promise<P> {
  const { teams, newTasks, tree } = caller.access;
  if (teams.length === 0 || !('tgtType' in place) || place.tgtType !== 'task' || 'targets' in place)
    return place;
  const newTask = newTasks?.get(place.tgtId);
  if (newTask !== undefined) return { ...place, targets: newTask };
  const task = await tree.getTask(place.tgtId);
  return { ...place, targets: task && (await resolveTargets(caller, task)) };
}

/** Like `locateTask`, for a task that has already been read. */
export async function locateStoredTask(caller: Caller, task: TaskRecord): Promise<TargetPlace> {
  return { ...taskTarget(task.id), targets: await resolveTargets(caller, task) };
}

/** Lets the caller's checks find tasks that are not stored yet. */
export function withNewTasks<C extends Caller>(caller: C, newTasks: ReadonlyMap<string, TaskTargets>): C {
  return newTasks.size === 0 ? caller : { ...caller, access: { ...caller.access, newTasks } };
}

/** Returns a function that gives a task's place, whoever asks. It reads each collection's history only once. */
export function createTaskLocator(tree: History): (task: TaskRecord) => Promise<TargetPlace> {
  const histories = new Map<string, ReturnType<CollectionHistoryReader>>();
  const readHistory = (id: string) =>
    histories.getOrInsertComputed(id, () => tree.readStates('collections', id));
  return async (task) => ({ ...taskTarget(task.id), targets: await findHeirs(readHistory, task) });
}

/** After a minion's deletion, only the task's creator keeps the task, because the name may have changed hands. */
export async function ownsTaskMinions({ access, sub }: Caller, task: TaskRecord): Promise<boolean> {
  const { teams, tree } = access;
  const { minions, createdAtMs, createdBy } = task;
  // This only saves reads. `may` decides.
  if (!teams.some((team) => minions.every(({ master, id }) => ownsMinion(team, master, id)))) return false;
  for (const { master, id } of createdBy === sub ? [] : minions)
    if (findDeletion(await tree.readStates('minions', `${master}/${id}`), createdAtMs)) return false;
  return true;
}

/** @returns undefined if the task belongs to none of the caller's teams */
async function resolveTargets(caller: Caller, task: TaskRecord): Promise<TaskTargets | undefined> {
  return (await ownsTaskMinions(caller, task))
    ? await resolveCollectionHeirs(caller.access.tree, task)
    : undefined;
}

/**
 * Returns the targets that decide which team may own a task, whoever asks. A collection that was deleted after the
 * task's creation counts as its last parent.
 * @returns undefined if one of its collections was deleted, along with all of its ancestors
 */
export async function resolveCollectionHeirs(
  tree: History,
  task: DatedTargets,
): Promise<TaskTargets | undefined> {
  return await findHeirs((id) => tree.readStates('collections', id), task);
}

async function findHeirs(
  readHistory: CollectionHistoryReader,
  task: DatedTargets,
): Promise<TaskTargets | undefined> {
  const collections: string[] = [];
  for (const id of task.collections) {
    const heir = await findHeir(readHistory, id, task.createdAtMs);
    if (heir === undefined) return undefined;
    collections.push(heir);
  }
  return { minions: task.minions, collections };
}

/** Returns the collection that had this ID at the time or, if it was deleted, its closest surviving ancestor. */
async function findHeir(
  readHistory: CollectionHistoryReader,
  firstId: string,
  atMs: number,
): Promise<string | undefined> {
  let id: string | undefined = firstId;
  let sinceMs = atMs;
  for (let level = 0; id !== undefined && level <= LIMITS.collectionDepth; level += 1) {
    const states = await readHistory(id);
    const deletion = findDeletion(states, sinceMs);
    if (deletion === undefined) return states.length === 0 ? undefined : id;
    id = deletion.record.parentId;
    sinceMs = deletion.end?.atMs ?? sinceMs;
  }
  return undefined;
}

function findDeletion<R>(states: readonly RecordState<R>[], sinceMs: number): RecordState<R> | undefined {
  return states.find(({ end }) => end?.isDeleted === true && end.atMs >= sinceMs);
}
