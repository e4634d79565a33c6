import {
  ColonnadeError,
  clipText,
  type hooksGetGeneration,
  type hooksHistory,
  type hooksListGenerations,
  LIMITS,
} from '@colonnade/contracts';
import type { z } from 'zod';
import { buildGenerationRunId } from '../generation/generation-hooks.ts';
import type { GenerationStore, GenerationSummary } from '../store/generation-store.ts';
import type { RunRecord, RunStore } from '../store/run-store.ts';
import { parseMinionName } from '../store/touched-targets.ts';
import { parseHookEventName } from './list-folders.ts';

/** Enough for a hook's name, exit status and output. */
const MAX_REASON_CHARS = 600;

/** @throws ColonnadeError `bad_request`, `unavailable` */
export function viewRuns(
  { event, limit, after, unresolved, status, search, with_details }: z.output<typeof hooksHistory.request>,
  store: Pick<RunStore, 'history' | 'findUnresolved' | 'search'>,
): z.output<typeof hooksHistory.response> {
  const hookEvent = event === undefined ? undefined : parseHookEventName(event);
  const read = (): ReturnType<RunStore['search']> => {
    if (unresolved && hookEvent) return { rows: store.findUnresolved(hookEvent) };
    if (status || search)
      return store.search({ event: hookEvent, status, search }, limit + 1, parseCursor(after));
    return { rows: store.history(limit + 1, hookEvent, parseCursor(after)) };
  };
  const { rows, rest } = read();
  // Always include at least one run, or a paging caller could never get past an oversized one.
  const runs = takeWithinLimit(
    rows.slice(0, limit).map((row) => viewRun(row, with_details)),
    1,
  );
  const next = rows.length > runs.length ? rows[runs.length - 1]?.place : rest;
  return { runs, ...(next !== undefined && { next: String(next) }) };
}

function parseCursor(after: string | undefined): number | undefined {
  if (after === undefined) return undefined;
  if (/^[0-9]{1,15}$/u.test(after)) return Number(after);
  throw new ColonnadeError('bad_request', 'the history cursor is not valid: start from the first page', {
    field: 'cursor',
  });
}

function viewRun(
  { id, event, subject, eventId, begunMs, endedMs, status, fault, results, notRun, canRetry }: RunRecord,
  withDetails = false,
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
    results: results.map(({ hook, status: hookStatus, reason, durationMs, slow, said, stdout }) => {
      const result = {
        hook,
        status: hookStatus,
        reason,
        duration_ms: Math.round(durationMs),
        message: said,
        slow,
      };
      return { ...result, ...(withDetails && stdout !== undefined && { stdout }) };
    }),
    not_run: [...notRun],
    ...(withDetails && canRetry && { can_retry: true as const }),
  };
}

/** @throws ColonnadeError `unavailable` */
export function viewGenerations(
  { limit, after }: z.output<typeof hooksListGenerations.request>,
  store: Pick<GenerationStore, 'history'>,
): z.output<typeof hooksListGenerations.response> {
  const rows = store.history(limit + 1, after);
  const page = rows.slice(0, limit);
  const last = page.at(-1);
  const next = rows.length > limit && last !== undefined ? { next: last.id } : {};
  return { generations: page.map(viewGeneration), ...next };
}

/** @throws ColonnadeError `not_found`, `unavailable` */
export function viewGenerationDetail(
  { id, check_queue }: z.output<typeof hooksGetGeneration.request>,
  store: Pick<GenerationStore, 'find' | 'isFullyQueued'>,
  findRun: RunStore['findFinished'] = () => undefined,
): z.output<typeof hooksGetGeneration.response> {
  const record = store.find(id);
  if (record === undefined) throw new ColonnadeError('not_found', 'no generation has this ID');
  const updated = takeWithinLimit(record.updated.map(toMinionRef));
  const failed = takeWithinLimit(
    record.failed.map(({ minion, reason }) => {
      return {
        ...toMinionRef(minion),
        reason: clipText(reason, MAX_REASON_CHARS),
        refresh: 'withheld' as const,
      };
    }),
  );
  // End hooks cannot change their generation's status, so their failures are not in its record.
  const event = `policy-generation-${record.status}` as const;
  const failures = (findRun(buildGenerationRunId(id, event))?.results ?? [])
    .filter(({ status }) => status !== 'ok' && status !== 'warning')
    .map(({ hook, reason, said }) => [`${event}/${hook}`, reason, said].filter(Boolean).join(': '));
  const totalCount = record.updated.length + record.failed.length;
  return {
    ...viewGeneration({
      ...record,
      reason: [record.reason, ...failures].filter(Boolean).join('; ') || undefined,
      updatedCount: record.updated.length,
      failedCount: record.failed.length,
    }),
    ...(record.refresh === undefined ? {} : { refresh: record.refresh }),
    causes: record.causes,
    timing: record.timing,
    ...(check_queue ? { is_fully_queued: store.isFullyQueued(record) } : {}),
    updated,
    failed,
    names_left_out: totalCount - updated.length - failed.length,
  };
}

/**
 * Returns as many leading items as fit within the item limit and half the maximum response size.
 * @param minItems how many items to keep regardless of size
 */
function takeWithinLimit<T>(items: readonly T[], minItems = 0): T[] {
  let remainingBytes = LIMITS.generationListBytes;
  return items.slice(0, LIMITS.generationMinions).filter((item, i) => {
    remainingBytes -= Buffer.byteLength(JSON.stringify(item)) + 1;
    return i < minItems || remainingBytes >= 0;
  });
}

function viewGeneration({ id, endedAt, status, reason, updatedCount, failedCount }: GenerationSummary) {
  return {
    id,
    ended_at: endedAt,
    status,
    ...(reason === undefined ? {} : { reason: clipText(reason, MAX_REASON_CHARS) }),
    updated_count: updatedCount,
    failed_count: failedCount,
  };
}

function toMinionRef(name: string): { master: string; minion_id: string } {
  const { master, id } = parseMinionName(name);
  return { master, minion_id: id };
}
