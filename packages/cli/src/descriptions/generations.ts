import type { OperationResponse } from '@colonnade/api-client';
import { formatQuantity } from '@colonnade/contracts';
import { type RecordDescription, undefinedIfEmpty } from '../terminal/record-description.ts';
import { formatAge, formatAgeAndTime } from '../terminal/times.ts';

export function describeGeneration(generation: OperationResponse<'GET /generations/:id'>): RecordDescription {
  const {
    id,
    status,
    reason,
    updated,
    failed,
    failed_count,
    timing = [],
    names_left_out: omittedCount,
  } = generation;
  const formatMinion = (minion: (typeof updated)[number]) => `${minion.master}/${minion.minion_id}`;
  const names = updated.length === 0 ? '' : `: ${updated.map(formatMinion).join(', ')}`;
  return {
    fields: {
      generation: id,
      status,
      reason,
      ended: formatAgeAndTime(generation.ended_at),
      causes: undefinedIfEmpty(generation.causes),
      updated: `${formatQuantity(Number(generation.updated_count), 'minion')}${names}`,
      refresh: generation.refresh,
      failed:
        failed_count > 0
          ? `${formatQuantity(Number(failed_count), 'minion')}, not told to refresh unless a lookup secret changed`
          : undefined,
      'not shown': omittedCount > 0 ? `${omittedCount} more, included in the counts` : undefined,
    },
    tables: [
      failed.map((failure) => ({ MINION: formatMinion(failure), REASON: failure.reason })),
      timing.map(({ step, ms }) => ({ STEP: step, TOOK: `${ms} ms` })),
    ],
  };
}

export function describeGenerationProgress({
  running,
  is_due,
  last,
}: OperationResponse<'GET /generations/current'>): RecordDescription {
  const status = running ? `Generation ${running.id} is running` : 'No generation is running';
  const sentences = [
    `${status}, and ${is_due ? 'changes are waiting for the next one' : 'no changes are waiting'}.`,
    ...(last === null ? [] : [`The last one started ${formatAge(last)}: colonnade generation get ${last}`]),
  ];
  if (running === null) return { sentences };
  const { step, done, minions, causes } = running;
  const progress = minions > 0 ? `${done} of ${formatQuantity(Number(minions), 'minion')}` : undefined;
  return { sentences, fields: { step, done: progress, causes: undefinedIfEmpty(causes) } };
}
