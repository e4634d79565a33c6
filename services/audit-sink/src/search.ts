import {
  canSkipRoutineEvents,
  createEventMatcher,
  findNewestEvents,
  getEventCluster,
  getEventNotes,
  getEventOutcome,
  getEventPillarenv,
  getRevealDetails,
  isFinalEvent,
  isRecurringWrite,
  isRoutineEvent,
  type ParsedEvent,
  type RoutineStretch,
  type StretchCache,
  summarizeEvent,
} from '@colonnade/audit-log';
import { type Bus, type BusRoute, createBusRoute } from '@colonnade/bus';
import {
  auditCopyConsumer,
  auditFileConsumer,
  auditSearch,
  auditSearchLogCopy,
  ColonnadeError,
  formatAuditPosition,
  LIMITS,
  parseAuditCursor,
  parseAuditPosition,
  remainingMs,
} from '@colonnade/contracts';
import { LRUCache } from 'lru-cache';
import { waitForLogCatchUp } from './catch-up.ts';
import type { AuditSinkConfig } from './config.ts';
import { listMissingFiles } from './file/missing-files.ts';

export type SearchRequest = ReturnType<typeof auditSearch.request.parse>;
type SearchResponse = ReturnType<typeof auditSearch.response.parse>;

/** About 20 MB of cache. A file has at most one more stretch than it has notable records. */
const MAX_STRETCHES = 40_000;

/** Creates the cache of log ranges that hold only routine records. The writer and the searches share it. */
export function createStretchCache(): StretchCache {
  return new LRUCache<string, readonly RoutineStretch[]>({
    maxSize: MAX_STRETCHES,
    sizeCalculation: ({ length }) => length + 1,
  });
}

export function createSearchBusRoute(
  { logPath, logFormat, logCopy }: Pick<AuditSinkConfig, 'logPath' | 'logFormat' | 'logCopy'>,
  stretchCache: StretchCache,
  bus: Pick<Bus, 'readConsumerState'>,
): BusRoute {
  const readState = () => bus.readConsumerState(logCopy ? auditCopyConsumer : auditFileConsumer);
  return createBusRoute(
    logCopy ? auditSearchLogCopy : auditSearch,
    async ({ with_reach: withReach, with_missing: withMissing, ...request }, call) => {
      if (logPath === '-' || logFormat !== 'json') {
        const requirement = 'audit-sink must write to a file (AUDIT_LOG_PATH) with AUDIT_LOG_FORMAT=json';
        throw new ColonnadeError('conflict', `the audit log cannot be searched: ${requirement}`);
      }
      const waitMs = Math.min(LIMITS.auditCatchUpMs, remainingMs(call) / 3);
      const completeUntil = withReach ? await waitForLogCatchUp(logPath, readState, waitMs) : undefined;
      const sinceMs = request.since === undefined ? 0 : Date.parse(request.since);
      const missingCount = withMissing ? (await listMissingFiles(logPath, sinceMs)).length : 0;
      const page = await searchLog(
        logPath,
        request,
        Math.min(LIMITS.auditSearchMs, remainingMs(call) / 2),
        stretchCache,
      );
      return {
        ...page,
        ...(completeUntil && { complete_until: completeUntil }),
        ...(missingCount > 0 && { missing_files: missingCount }),
      };
    },
  );
}

/**
 * Returns one page of search results.
 * @param stretchCache the cache of routine stretches. Without it, the search reads every record
 * @throws the same errors as `findNewestEvents`
 */
export async function searchLog(
  logPath: string,
  request: SearchRequest,
  budgetMs: number,
  stretchCache?: StretchCache,
): Promise<SearchResponse> {
  const {
    limit,
    after,
    kind,
    audit_id: auditID,
    name,
    uid,
    with_revealed: withRevealed,
    with_notes: withNotes,
    with_outcome: withOutcome,
    with_cluster: withCluster,
    omit_routine: omitsRecurring,
    with_pillarenv: withPillarenv,
    with_position: withPosition,
    ...query
  } = request;
  const matches = createEventMatcher({ ...query, auditID });
  const pick = (event: ParsedEvent) => {
    if (!isFinalEvent(event) || !matches(event)) return undefined;
    const entry = summarizeEvent(event);
    const isWanted = kind === 'notable' ? entry.kind !== 'read' : (kind ?? entry.kind) === entry.kind;
    if (!isWanted || (name ?? entry.name) !== entry.name) return undefined;
    if ((uid ?? entry.uid) !== entry.uid) return undefined;
    if (omitsRecurring && isRecurringWrite(event)) return undefined;
    return {
      ...entry,
      ...(withCluster && getEventCluster(event)),
      ...(withRevealed && getRevealDetails(event)),
      ...(withNotes && { notes: getEventNotes(event) }),
      ...(withOutcome && getEventOutcome(event)),
      ...(withPillarenv && { pillarenv: getEventPillarenv(event) }),
    };
  };
  const sinceMs = query.since === undefined ? undefined : Date.parse(query.since);
  const skip =
    stretchCache && canSkipRoutineEvents(kind, query.resource)
      ? { isRoutine: isRoutineEvent, cache: stretchCache }
      : undefined;
  const cursor = parseAuditCursor(after);
  const start = { after: cursor.place, position: parseAuditPosition(cursor.position) };
  const search = { ...start, pick, limit, sinceMs, budgetMs, skip, withPosition };
  const { oldest, position, ...page } = await findNewestEvents(logPath, search);
  return {
    ...page,
    ...(withRevealed && oldest !== '' && { oldest }),
    ...(position && { position: formatAuditPosition(position) }),
  };
}
