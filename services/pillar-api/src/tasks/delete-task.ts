import { taskTarget } from '@colonnade/contracts';
import type { PillarRecord, TaskRecord } from '@colonnade/estate-store';
import { type Estate, iterateRows } from '../estate/estate.ts';
import { buildTaskEvent } from '../estate/estate-events.ts';
import type { EstateWrite } from '../estate/pipeline-types.ts';

export async function readTaskPillars({ store }: Estate, id: string): Promise<PillarRecord[]> {
  const { tgtType, tgtId, pillarenv } = taskTarget(id);
  const filter = { tgtTypes: [tgtType], tgtId, pillarenv };
  return await Array.fromAsync(iterateRows((page) => store.listPillars(filter, page)));
}

/** Builds the change that deletes a task along with its pillars. */
export async function draftTaskDeletion(
  estate: Estate,
  task: TaskRecord,
): Promise<Required<EstateWrite> & { known: PillarRecord[] }> {
  const { id, tick: expectTick } = task;
  const pillars = await readTaskPillars(estate, id);
  return {
    mutations: [
      ...pillars.map(({ pid, tick }) => ({ kind: 'pillar.delete', pid, expectTick: tick }) as const),
      { kind: 'task.delete', id, expectTick },
    ],
    events: [buildTaskEvent('task.deleted', task)],
    known: pillars,
  };
}
