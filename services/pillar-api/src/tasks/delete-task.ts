import { taskTarget } from '@colonnade/contracts';
import type { PillarRecord, TaskRecord } from '@colonnade/estate-store';
import { type Estate, everyRow } from '../estate/estate.ts';
import { taskEvent } from '../estate/estate-events.ts';
import type { Write } from '../estate/pipeline-types.ts';

export async function readTaskPillars({ store }: Estate, id: string): Promise<PillarRecord[]> {
  const { tgtType, tgtId, pillarenv } = taskTarget(id);
  const filter = { tgtTypes: [tgtType], tgtId, pillarenv };
  return await Array.fromAsync(everyRow((page) => store.listPillars(filter, page)));
}

/** Builds the change that deletes a task along with its pillars. */
export async function draftTaskDeletion(
  estate: Estate,
  task: TaskRecord,
): Promise<Required<Write> & { known: PillarRecord[] }> {
  const { id, tick: expectTick } = task;
  const pillars = await readTaskPillars(estate, id);
  return {
    mutations: [
      ...pillars.map(({ pid, tick }) => ({ kind: 'pillar.delete', pid, expectTick: tick }) as const),
      { kind: 'task.delete', id, expectTick },
    ],
    events: [taskEvent('task.deleted', task)],
    known: pillars,
  };
}
