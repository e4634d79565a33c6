import type { Answer } from '@colonnade/api-client';
import { quantity } from '@colonnade/contracts';
import { type Description, ifAny } from '../terminal/description.ts';
import { ageText, timeText } from '../terminal/times.ts';

export function describeGeneration(generation: Answer<'GET /generations/:id'>): Description {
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
      ended: timeText(generation.ended_at),
      causes: ifAny(generation.causes),
      updated: `${quantity(Number(generation.updated_count), 'minion')}${names}`,
      refresh: generation.refresh,
      failed:
        failed_count > 0 ? `${quantity(Number(failed_count), 'minion')}, not told to refresh` : undefined,
      'not shown': omittedCount > 0 ? `${omittedCount} more, included in the counts` : undefined,
    },
    tables: [
      failed.map((failure) => ({ MINION: formatMinion(failure), REASON: failure.reason })),
      timing.map(({ step, ms }) => ({ STEP: step, TOOK: `${ms} ms` })),
    ],
  };
}

export function describeProgress({ running, is_due, last }: Answer<'GET /generations/current'>): Description {
  const status = running ? `Generation ${running.id} is running` : 'No generation is running';
  const sentences = [
    `${status}, and ${is_due ? 'changes are waiting for the next one' : 'no changes are waiting'}.`,
    ...(last === null ? [] : [`The last one started ${ageText(last)}: colonnade generation get ${last}`]),
  ];
  if (running === null) return { sentences };
  const { step, done, minions, causes } = running;
  const progress = minions > 0 ? `${done} of ${quantity(Number(minions), 'minion')}` : undefined;
  return { sentences, fields: { step, done: progress, causes: ifAny(causes) } };
}
