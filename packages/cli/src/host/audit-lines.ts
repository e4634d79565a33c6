import { getEventNotes, getEventOutcome, type ParsedEvent, summarizeEvent } from '@colonnade/audit-log';
import { DRY_RUN_ANNOTATION, MINION_ANNOTATION, PARENT_REQUEST_ANNOTATION } from '@colonnade/contracts';
import { formatAuditAction } from '@colonnade/contracts/audit-sentences';
import { escapeLine } from '../terminal/escape.ts';
import type { Output } from '../terminal/output.ts';
import type { Column } from '../terminal/table.ts';

const WRITE_VERBS: readonly unknown[] = ['create', 'update', 'patch', 'delete', 'deletecollection'];
/** Subresources that accept a POST but change nothing. */
const READ_ONLY_SUBRESOURCES: readonly unknown[] = ['reveal', 'explain'];
/** The maximum number of unfinished requests to track. Beyond that, the oldest is shown without its result. */
const MAX_OPEN_REQUESTS = 10_000;

const asRecord = (value: unknown) => (value ?? {}) as Readonly<Record<string, unknown>>;
const formatUser = ({ user, impersonatedUser }: ParsedEvent) =>
  [asRecord(user).username ?? '-', asRecord(impersonatedUser).username].filter(Boolean).join(' as ');
const getRequestPath = ({ requestURI }: ParsedEvent) => String(requestURI).split('?')[0];
const isFinalStage = ({ stage }: ParsedEvent) => stage === 'ResponseComplete' || stage === 'Panic';

function formatObject({ objectRef, requestURI }: ParsedEvent): string {
  const { resource, namespace, name, subresource } = asRecord(objectRef);
  return [resource, namespace, name, subresource].filter(Boolean).join('/') || String(requestURI);
}

/** Whether an import was a dry run. In a record without the annotation, the URI shows this. */
function isDryRun({ annotations, requestURI }: ParsedEvent): boolean {
  return (
    asRecord(annotations)[DRY_RUN_ANNOTATION] === 'true' ||
    /^\/import\?(?:[^#]*&)?dry_run=true(?:&|$)/u.test(String(requestURI))
  );
}

function formatObjectWithMinion(event: ParsedEvent): string {
  return [formatObject(event), asRecord(event.annotations)[MINION_ANNOTATION]].filter(Boolean).join(' of ');
}

function describeEvent(event: ParsedEvent): string {
  const entry = { ...summarizeEvent(event), notes: getEventNotes(event), ...getEventOutcome(event) };
  const sentence = formatAuditAction(
    isDryRun(event) && entry.kind === 'change' ? { ...entry, kind: 'read' } : entry,
  );
  const isPart =
    PARENT_REQUEST_ANNOTATION in asRecord(event.annotations) && entry.outcome?.result !== 'applied';
  return isPart ? `${sentence}, as part of ${getRequestPath(event)}` : sentence;
}

function formatStatus({ annotations, responseStatus }: ParsedEvent): string {
  return 'colonnade/aborted' in asRecord(annotations)
    ? 'aborted'
    : String(asRecord(responseStatus).code ?? 'no end');
}

function formatResult(event: ParsedEvent): string {
  const { code, reason } = asRecord(event.responseStatus);
  const annotations = asRecord(event.annotations);
  if (PARENT_REQUEST_ANNOTATION in annotations) return `${code} by ${getRequestPath(event)}`;
  if ('colonnade/aborted' in annotations) return 'aborted';
  return [code ?? 'no end', reason, isDryRun(event) && 'dry run'].filter(Boolean).join(' ');
}

/** Whether a request may have changed something, meaning that it was not a read or a dry run and was not refused. */
export function isWrite(event: ParsedEvent): boolean {
  const code = Number(asRecord(event.responseStatus).code);
  const isRefused = code >= 400 && code < 500;
  return (
    WRITE_VERBS.includes(event.verb) &&
    !READ_ONLY_SUBRESOURCES.includes(asRecord(event.objectRef).subresource) &&
    !isRefused &&
    !isDryRun(event)
  );
}

const TIME: Column<ParsedEvent> = {
  title: 'TIME',
  format: ({ stageTimestamp }) => String(stageTimestamp).replace(/\.\d+/u, ''),
};
const USER: Column<ParsedEvent> = { title: 'USER', format: formatUser };
const AUDIT_ID: Column<ParsedEvent> = {
  title: 'AUDIT ID',
  format: ({ annotations, auditID }) => String(asRecord(annotations)[PARENT_REQUEST_ANNOTATION] ?? auditID),
};

/** The table for a pipe and for CSV. Scripts compare its cells. */
export const PIPED_AUDIT_COLUMNS: readonly Column<ParsedEvent>[] = [
  TIME,
  USER,
  { title: 'VERB', format: ({ verb }) => String(verb) },
  { title: 'OBJECT', format: formatObjectWithMinion },
  { title: 'RESULT', format: formatResult },
  AUDIT_ID,
];

/** The table for a terminal. */
export const TERMINAL_AUDIT_COLUMNS: readonly Column<ParsedEvent>[] = [
  TIME,
  USER,
  { title: 'STATUS', format: formatStatus },
  AUDIT_ID,
  { title: 'WHAT', format: describeEvent },
];

/**
 * Prints the record for one stage. Scripts expect exactly seven fields, so the dry-run marker is attached to a field
 * and remarks go to standard error.
 */
export async function printAuditStage(out: Output, event: ParsedEvent): Promise<void> {
  const { stageTimestamp, stage, verb, responseStatus, auditID } = event;
  const fields = [
    stageTimestamp,
    stage,
    asRecord(event.user).username ?? '-',
    verb,
    formatObject(event) + (isDryRun(event) ? '(dry-run)' : ''),
    asRecord(responseStatus).code ?? '-',
    auditID,
  ];
  await out.line(escapeLine(fields.map(String).join('  ')));
  if (isFinalStage(event) && event.impersonatedUser)
    out.note(`request ${auditID} was made by ${formatUser(event)}`);
}

/** Yields the last record of each request. Unfinished requests come last. */
export async function* keepLastStages<T extends { event: ParsedEvent }>(
  records: AsyncIterable<T>,
): AsyncGenerator<T> {
  const openRequests = new Map<string, T>();
  for await (const record of records) {
    const { auditID, requestURI, requestReceivedTimestamp } = record.event;
    const key = [auditID, requestURI, requestReceivedTimestamp].join(' ');
    openRequests.delete(key);
    if (isFinalStage(record.event)) yield record;
    else openRequests.set(key, record);
    for (const [oldestKey, oldestRecord] of openRequests) {
      if (openRequests.size <= MAX_OPEN_REQUESTS) break;
      openRequests.delete(oldestKey);
      yield oldestRecord;
    }
  }
  yield* openRequests.values();
}
