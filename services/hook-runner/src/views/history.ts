import {
  ColonnadeError,
  clipText,
  type hooksGeneration,
  type hooksGenerations,
  type hooksHistory,
  LIMITS,
} from '@colonnade/contracts';
import type { z } from 'zod';
import { runIdOf } from '../generation/generation-hooks.ts';
import type { GenerationStore, GenerationSummary } from '../store/generation-store.ts';
import type { RunRecord, RunStore } from '../store/run-store.ts';
import { minionNamed } from '../store/touches.ts';
import { eventNamed } from './list-folders.ts';

/** Enough for a hook's name, exit status and output. */
const REASON_CHARACTERS = 600;

/** @throws ColonnadeError `bad_request`, `unavailable` */
export function viewRuns(
  { event, limit, after, event_ids: withIds, unresolved }: z.output<typeof hooksHistory.request>,
  store: Pick<RunStore, 'history' | 'unresolved'>,
): z.output<typeof hooksHistory.response> {
  const known = event === undefined ? undefined : eventNamed(event);
  const rows =
    unresolved && known ? store.unresolved(known) : store.history(limit + 1, known, placeOf(after));
  // Always include at least one run, or a paging caller could never get past an oversized one.
  const runs = takeWithinLimit(
    rows.slice(0, limit).map((row) => viewRun(row, withIds ? row.eventId : undefined)),
    1,
  );
  const last = rows[runs.length - 1];
  const next = rows.length > runs.length && last !== undefined ? { next: String(last.place) } : {};
  return { runs, ...next };
}

function placeOf(after: string | undefined): number | undefined {
  if (after === undefined) return undefined;
  if (/^[0-9]{1,15}$/u.test(after)) return Number(after);
  throw new ColonnadeError('bad_request', 'the history cursor is not valid: start from the first page', {
    field: 'cursor',
  });
}

function viewRun(
  { id, event, subject, begunMs, endedMs, status, fault, results, notRun }: RunRecord,
  eventId: string | undefined,
) {
  return {
    run: id,
    event,
    subject,
    ...(eventId === undefined ? {} : { event_id: eventId }),
    begun_at: new Date(begunMs).toISOString(),
    ended_at: endedMs === undefined ? null : new Date(endedMs).toISOString(),
    status: status ?? null,
    ...(fault === undefined ? {} : { fault }),
    results: results.map(({ hook, status: one, reason, durationMs, slow, said }) => {
      return { hook, status: one, reason, duration_ms: Math.round(durationMs), message: said, slow };
    }),
    not_run: [...notRun],
  };
}

/** @throws ColonnadeError `unavailable` */
export function viewGenerations(
  { limit, after }: z.output<typeof hooksGenerations.request>,
  store: Pick<GenerationStore, 'history'>,
): z.output<typeof hooksGenerations.response> {
  const rows = store.history(limit + 1, after);
  const shown = rows.slice(0, limit);
  const last = shown.at(-1);
  const next = rows.length > limit && last !== undefined ? { next: last.id } : {};
  return { generations: shown.map(viewGeneration), ...next };
}

/** @throws ColonnadeError `not_found`, `unavailable` */
export function viewGenerationDetail(
  { id, explained, check_queue }: z.output<typeof hooksGeneration.request>,
  store: Pick<GenerationStore, 'find' | 'isFullyQueued'>,
  findRun: RunStore['ended'] = () => undefined,
): z.output<typeof hooksGeneration.response> {
  const record = store.find(id);
  if (record === undefined) throw new ColonnadeError('not_found', 'no generation has this ID');
  const updated = takeWithinLimit(record.updated.map(refOf));
  const failed = takeWithinLimit(
    record.failed.map(({ minion, reason }) => {
      return { ...refOf(minion), reason: clipText(reason, REASON_CHARACTERS), refresh: 'withheld' as const };
    }),
  );
  // End hooks cannot change their generation's status, so their failures are not in its record.
  const event = `policy-generation-${record.status}` as const;
  const failures = (findRun(runIdOf(id, event))?.results ?? [])
    .filter(({ status }) => status !== 'ok' && status !== 'warning')
    .map(({ hook, reason, said }) => [`${event}/${hook}`, reason, said].filter(Boolean).join(': '));
  const all = record.updated.length + record.failed.length;
  return {
    ...viewGeneration({
      ...record,
      reason: [record.reason, ...failures].filter(Boolean).join('; ') || undefined,
      updatedCount: record.updated.length,
      failedCount: record.failed.length,
    }),
    ...(record.refresh === undefined ? {} : { refresh: record.refresh }),
    ...(explained ? { causes: record.causes, timing: record.timing } : {}),
    ...(check_queue ? { is_fully_queued: store.isFullyQueued(record) } : {}),
    updated,
    failed,
    names_left_out: all - updated.length - failed.length,
  };
}

/**
 * Returns as many leading items as fit within the item limit and half the maximum response size.
 * @param least how many items to keep regardless of size
 */
function takeWithinLimit<T>(items: readonly T[], least = 0): T[] {
  let left = LIMITS.generationListBytes;
  return items.slice(0, LIMITS.generationMinions).filter((item, i) => {
    left -= Buffer.byteLength(JSON.stringify(item)) + 1;
    return i < least || left >= 0;
  });
}

function viewGeneration({ id, endedAt, status, reason, updatedCount, failedCount }: GenerationSummary) {
  return {
    id,
    ended_at: endedAt,
    status,
    ...(reason === undefined ? {} : { reason: clipText(reason, REASON_CHARACTERS) }),
    updated_count: updatedCount,
    failed_count: failedCount,
  };
}

function refOf(name: string): { master: string; minion_id: string } {
  const { master, id } = minionNamed(name);
  return { master, minion_id: id };
}
