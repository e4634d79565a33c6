import { AsyncLocalStorage } from 'node:async_hooks';
import {
  type AuditResult,
  ColonnadeError,
  clipText,
  LIMITS,
  REASON_ANNOTATION,
  RESULT_ANNOTATION,
  SUMMARY_ANNOTATION,
} from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';

/** The current request's audit annotations. Its writes take their reason from here. */
const annotationStorage = new AsyncLocalStorage<{ notes: Record<string, string> | undefined }>();

const STORED_RESULTS: ReadonlySet<string> = new Set<AuditResult>(['written', 'applied', 'emergency']);

/**
 * Runs a handler and collects its `annotations`. They are detached afterward, because background work that the
 * handler wakes outlives it. If it fails without storing its change, the record keeps the caller's own reason: the one
 * that the handler prepared for the history describes a write that didn't happen.
 */
export async function collectAnnotations<T>(
  annotations: Record<string, string>,
  handle: () => Promise<T>,
): Promise<T> {
  const context: { notes: typeof annotations | undefined } = { notes: annotations };
  const callerReason = annotations[REASON_ANNOTATION];
  try {
    return await annotationStorage.run(context, handle);
  } catch (error) {
    if (STORED_RESULTS.has(annotations[RESULT_ANNOTATION] ?? '')) throw error;
    if (callerReason === undefined) delete annotations[REASON_ANNOTATION];
    else annotations[REASON_ANNOTATION] = callerReason;
    throw error;
  } finally {
    context.notes = undefined;
  }
}

export function annotateAudit(annotations: Readonly<Record<string, string>>): void {
  Object.assign(annotationStorage.getStore()?.notes ?? {}, annotations);
}

/**
 * Adds a summary to the audit record when the object alone doesn't show what a write did. It must not contain values.
 */
export function recordAuditSummary(summary: string): void {
  annotateAudit({ [SUMMARY_ANNOTATION]: clipText(summary, LIMITS.auditSearchChars) });
}

/** Records what became of the request's change. A follow-up write doesn't replace the result of the first. */
export function recordAuditResult(result: AuditResult): void {
  annotateAudit({ [RESULT_ANNOTATION]: getCurrentAnnotation(RESULT_ANNOTATION) ?? result });
}

export function getCurrentAnnotation(name: string): string | undefined {
  return annotationStorage.getStore()?.notes?.[name];
}

export function getCurrentReason(): string | undefined {
  return getCurrentAnnotation(REASON_ANNOTATION);
}

/**
 * Converts the `Colonnade-Reason` header to an audit annotation.
 * @throws ColonnadeError `bad_request`
 */
export function parseReasonHeader(header: string | string[] | undefined): Record<string, string> {
  if (header === undefined) return {};
  const reason = decode(String(header))?.trim();
  if (reason === undefined) throw createReasonError('must be percent-encoded UTF-8');
  if (Buffer.byteLength(reason) > LIMITS.reasonBytes)
    throw createReasonError(`is longer than ${LIMITS.reasonBytes} bytes`);
  if (/\p{Cc}/u.test(reason)) throw createReasonError('must be one line without control characters');
  return reason === '' ? {} : { [REASON_ANNOTATION]: reason };
}

function decode(header: string): string | undefined {
  try {
    return /^[ -~]*$/u.test(header) ? decodeURIComponent(header) : undefined;
  } catch {
    return undefined;
  }
}

function createReasonError(problem: string): ColonnadeError {
  return new ColonnadeError('bad_request', `the reason ${problem}`, { field: 'Colonnade-Reason' });
}

/** Adds to each row the reason recorded for its clock, if any. */
export async function withReasons<T extends { clock: number }>(
  store: Pick<EstateStore, 'readReasons'>,
  rows: readonly T[],
): Promise<(T & { reason?: string })[]> {
  const reasons = await store.readReasons(rows.map(({ clock }) => clock));
  return rows.map((row) => (reasons.has(row.clock) ? { ...row, reason: reasons.get(row.clock) } : row));
}
