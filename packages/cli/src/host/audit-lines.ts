import { tellAction } from '@colonnade/api-client/audit-sentences';
import { notesOf, outcomeOf, type ParsedEvent, summarise } from '@colonnade/audit-log';
import { AUDIT_DRY_RUN, AUDIT_MINION, AUDIT_PART_OF } from '@colonnade/contracts';
import { escapeLine } from '../terminal/escape.ts';
import type { Output } from '../terminal/output.ts';
import type { Column } from '../terminal/table.ts';

const WRITES: readonly unknown[] = ['create', 'update', 'patch', 'delete', 'deletecollection'];
/** Subresources that accept a POST but change nothing. */
const READ_ONLY_SUBRESOURCES: readonly unknown[] = ['reveal', 'explain'];
/** The maximum number of unfinished requests to track. Beyond that, the oldest is shown without its result. */
const MAX_OPEN = 10_000;

const fieldsOf = (part: unknown) => (part ?? {}) as Readonly<Record<string, unknown>>;
const userOf = ({ user, impersonatedUser }: ParsedEvent) =>
  [fieldsOf(user).username ?? '-', fieldsOf(impersonatedUser).username].filter(Boolean).join(' as ');
const pathOf = ({ requestURI }: ParsedEvent) => String(requestURI).split('?')[0];
const isEnd = ({ stage }: ParsedEvent) => stage === 'ResponseComplete' || stage === 'Panic';

function objectOf({ objectRef, requestURI }: ParsedEvent): string {
  const { resource, namespace, name, subresource } = fieldsOf(objectRef);
  return [resource, namespace, name, subresource].filter(Boolean).join('/') || String(requestURI);
}

/** Whether an import was a dry run. In records from earlier releases, only the URI shows this. */
function isDryRun({ annotations, requestURI }: ParsedEvent): boolean {
  return (
    fieldsOf(annotations)[AUDIT_DRY_RUN] === 'true' ||
    /^\/import\?(?:[^#]*&)?dry_run=true(?:&|$)/u.test(String(requestURI))
  );
}

function ownedObjectOf(event: ParsedEvent): string {
  return [objectOf(event), fieldsOf(event.annotations)[AUDIT_MINION]].filter(Boolean).join(' of ');
}

function sentenceOf(event: ParsedEvent): string {
  const entry = { ...summarise(event), notes: notesOf(event), ...outcomeOf(event) };
  const sentence = tellAction(
    isDryRun(event) && entry.kind === 'change' ? { ...entry, kind: 'read' } : entry,
  );
  const isPart = AUDIT_PART_OF in fieldsOf(event.annotations) && entry.outcome?.result !== 'applied';
  return isPart ? `${sentence}, as part of ${pathOf(event)}` : sentence;
}

function statusOf({ annotations, responseStatus }: ParsedEvent): string {
  return 'colonnade/aborted' in fieldsOf(annotations)
    ? 'aborted'
    : String(fieldsOf(responseStatus).code ?? 'no end');
}

function resultOf(event: ParsedEvent): string {
  const { code, reason } = fieldsOf(event.responseStatus);
  const notes = fieldsOf(event.annotations);
  if (AUDIT_PART_OF in notes) return `${code} by ${pathOf(event)}`;
  if ('colonnade/aborted' in notes) return 'aborted';
  return [code ?? 'no end', reason, isDryRun(event) && 'dry run'].filter(Boolean).join(' ');
}

/** Whether a request may have changed something, meaning that it was not a read or a dry run and was not refused. */
export function isWrite(event: ParsedEvent): boolean {
  const code = Number(fieldsOf(event.responseStatus).code);
  const isRefused = code >= 400 && code < 500;
  return (
    WRITES.includes(event.verb) &&
    !READ_ONLY_SUBRESOURCES.includes(fieldsOf(event.objectRef).subresource) &&
    !isRefused &&
    !isDryRun(event)
  );
}

const TIME: Column<ParsedEvent> = {
  title: 'TIME',
  of: ({ stageTimestamp }) => String(stageTimestamp).replace(/\.\d+/u, ''),
};
const USER: Column<ParsedEvent> = { title: 'USER', of: userOf };
const AUDIT_ID: Column<ParsedEvent> = {
  title: 'AUDIT ID',
  of: ({ annotations, auditID }) => String(fieldsOf(annotations)[AUDIT_PART_OF] ?? auditID),
};

/** The table for a pipe and for CSV. Scripts compare its cells. */
export const REQUEST_COLUMNS: readonly Column<ParsedEvent>[] = [
  TIME,
  USER,
  { title: 'VERB', of: ({ verb }) => String(verb) },
  { title: 'OBJECT', of: ownedObjectOf },
  { title: 'RESULT', of: resultOf },
  AUDIT_ID,
];

/** The table for a terminal. */
export const SENTENCE_COLUMNS: readonly Column<ParsedEvent>[] = [
  TIME,
  USER,
  { title: 'STATUS', of: statusOf },
  AUDIT_ID,
  { title: 'WHAT', of: sentenceOf },
];

/**
 * Prints the record for one stage. Scripts expect exactly seven fields, so the dry-run marker is attached to a field
 * and remarks go to standard error.
 */
export async function showStage(out: Output, event: ParsedEvent): Promise<void> {
  const { stageTimestamp, stage, verb, responseStatus, auditID } = event;
  const words = [
    stageTimestamp,
    stage,
    fieldsOf(event.user).username ?? '-',
    verb,
    objectOf(event) + (isDryRun(event) ? '(dry-run)' : ''),
    fieldsOf(responseStatus).code ?? '-',
    auditID,
  ];
  await out.line(escapeLine(words.map(String).join('  ')));
  if (isEnd(event) && event.impersonatedUser) out.note(`request ${auditID} was made by ${userOf(event)}`);
}

/** Yields the last record of each request. Unfinished requests come last. */
export async function* lastStages<T extends { event: ParsedEvent }>(
  records: AsyncIterable<T>,
): AsyncGenerator<T> {
  const open = new Map<string, T>();
  for await (const record of records) {
    const { auditID, requestURI, requestReceivedTimestamp } = record.event;
    const key = [auditID, requestURI, requestReceivedTimestamp].join(' ');
    open.delete(key);
    if (isEnd(record.event)) yield record;
    else open.set(key, record);
    for (const [oldest, waiting] of open) {
      if (open.size <= MAX_OPEN) break;
      open.delete(oldest);
      yield waiting;
    }
  }
  yield* open.values();
}
