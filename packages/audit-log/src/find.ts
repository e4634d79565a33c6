import { stat } from 'node:fs/promises';
import { CLUSTER_ANNOTATION, PARENT_REQUEST_ANNOTATION } from '@colonnade/contracts';
import { getLogFileNames } from './files.ts';
import { listSearchableSegments } from './kept-index.ts';
import type { JournalRecord } from './journal.ts';
import { isSegmentOlderThan, readLatestTimesCache } from './latest-times.ts';
import { findSkippableOldLines } from './old-lines.ts';
import { type ParsedEvent, parseAuditEvent } from './parse-message.ts';
import { readVerifiedLines, type SequenceRange, type SkippedLines } from './verified-lines.ts';

/** Search criteria. An omitted field matches everything. Times are RFC 3339 and inclusive. */
export type AuditLogQuery = {
  auditID?: string;
  /** The user who sent the request, or the user that it impersonated. */
  user?: string;
  verb?: string;
  /** The resource, optionally with its subresource, as in `pillars/reveal`. */
  resource?: string;
  namespace?: string;
  name?: string;
  /** The Kubernetes cluster that sent the event. */
  cluster?: string;
  since?: string;
  until?: string;
};

export type FindEventsOptions = {
  /** Limits the search to these stream sequence numbers. */
  range?: SequenceRange | undefined;
  /** Limits the search to files modified since this time, in epoch milliseconds. */
  writtenSinceMs?: number | undefined;
  /** Called once for each file with lines that its journal does not cover. Those lines are left out of the results. */
  onSkipped?: (skipped: SkippedLines) => void;
};

/**
 * Yields the matching events of a JSON log, oldest first, including those in rotated and compressed files. Skips lines
 * that are not events or do not match the journal. With `since`, older lines may not be verified.
 * @throws ColonnadeError `not_found` if there is no log, or one of its files is damaged
 */
export async function* findEvents(
  logPath: string,
  query: AuditLogQuery,
  { range, writtenSinceMs, onSkipped = () => {} }: FindEventsOptions = {},
): AsyncGenerator<{ file: string; line: string; event: ParsedEvent }> {
  const matches = createEventMatcher(query);
  const sinceMs = parseOptionalTime(query.since);
  const parts = await listSearchableSegments(logPath);
  const latestTimes = sinceMs === undefined ? {} : await readLatestTimesCache(getLogFileNames(logPath));
  for (const part of parts) {
    if (writtenSinceMs !== undefined && (await stat(part.log)).mtimeMs < writtenSinceMs) continue;
    if (sinceMs !== undefined && (await isSegmentOlderThan(part, latestTimes, sinceMs))) continue;
    const oldLines = sinceMs === undefined ? undefined : await findSkippableOldLines(part, sinceMs);
    if (oldLines === 'all') continue;
    for await (const { record, bytes } of readVerifiedLines(part, onSkipped, oldLines)) {
      if (range !== undefined && !isInRange(record, range)) continue;
      const parsed = parseAuditEvent(bytes);
      if (parsed.ok && matches(parsed.event))
        yield { file: part.name, line: parsed.text, event: parsed.event };
    }
  }
}

/** Whether a record is in the range. Gap records never are, because they did not come from the stream. */
function isInRange({ kind, seq }: JournalRecord, { from, to }: SequenceRange): boolean {
  return kind !== 'g' && seq >= from && seq <= to;
}

export function createEventMatcher(query: AuditLogQuery): (event: ParsedEvent) => boolean {
  const since = parseOptionalTime(query.since);
  const until = parseOptionalTime(query.until);
  const { auditID, user, verb, resource, namespace, name } = query;
  return (event) => {
    const object = (event.objectRef ?? {}) as Record<string, unknown>;
    const annotations = (event.annotations ?? {}) as Record<string, unknown>;
    const users = [event.user, event.impersonatedUser] as ({ username?: unknown } | undefined)[];
    const time = Date.parse(String(event.stageTimestamp));
    return (
      (auditID === undefined ||
        event.auditID === auditID ||
        annotations[PARENT_REQUEST_ANNOTATION] === auditID) &&
      (user === undefined || users.some((candidate) => candidate?.username === user)) &&
      (verb === undefined || event.verb === verb) &&
      (resource === undefined ||
        object.resource === resource ||
        `${object.resource}/${object.subresource}` === resource) &&
      (namespace === undefined || object.namespace === namespace) &&
      (name === undefined || object.name === name) &&
      (query.cluster === undefined ||
        (event.annotations as Record<string, unknown> | undefined)?.[CLUSTER_ANNOTATION] === query.cluster) &&
      (since === undefined || time >= since) &&
      (until === undefined || time <= until)
    );
  };
}

function parseOptionalTime(text: string | undefined): number | undefined {
  return text === undefined ? undefined : Date.parse(text);
}
