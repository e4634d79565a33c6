import {
  buildQueryNeedles,
  canSkipRecurringWrites,
  canSkipRoutineEvents,
  createEventMatcher,
  findNewestEvents,
  findRenamedPillars,
  getEventCluster,
  getEventNotes,
  getEventOutcome,
  getEventPillarenv,
  getEventTokenId,
  getMergeDetails,
  getRevealDetails,
  isFinalEvent,
  isRecurringWrite,
  isRoutineEvent,
  isRoutineOrRecurring,
  type ParsedEvent,
  type RenameCache,
  type RoutineStretch,
  readLogCoverage,
  type StretchCache,
  selectRecurringStretches,
  summarizeEvent,
  type TimeMarkCache,
} from '@colonnade/audit-log';
import { type Bus, type BusRoute, createBusRoute } from '@colonnade/bus';
import {
  type AuditEntry,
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

/** About 40 MB of cache. A file has at most one more stretch of each kind than it has notable records. */
const MAX_STRETCHES = 80_000;
/** Several times the number of files that a log keeps by default. */
const MAX_RENAME_FILES = 10_000;
/** About 10 MB, or 12 GB of log. Rotated files need none once `audit.log.times` has them. */
const MAX_TIME_MARKS = 200_000;
/** A lookup can name hundreds of secrets, and a page must fit in one message. */
const PAGE_SIZE = {
  maxBytes: LIMITS.natsPayloadBytes / 4,
  measure: ({ secrets }: AuditEntry) => (secrets ? Buffer.byteLength(JSON.stringify(secrets)) : 0),
};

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
  const renameCache: RenameCache = new LRUCache({ max: MAX_RENAME_FILES });
  const timeCache: TimeMarkCache = new LRUCache<string, NonNullable<ReturnType<TimeMarkCache['get']>>>({
    maxSize: MAX_TIME_MARKS,
    sizeCalculation: ({ marks }) => marks.length + 1,
  });
  return createBusRoute(logCopy ? auditSearchLogCopy : auditSearch, async (request, call) => {
    if (logPath === '-' || logFormat !== 'json') {
      const requirement = 'audit-sink must write to a file (AUDIT_LOG_PATH) with AUDIT_LOG_FORMAT=json';
      throw new ColonnadeError('conflict', `the audit log cannot be searched: ${requirement}`);
    }
    const waitMs = Math.min(LIMITS.auditCatchUpMs, remainingMs(call) / 3);
    const isFirstPage = request.after === undefined;
    const completeUntil = isFirstPage ? await waitForLogCatchUp(logPath, readState, waitMs) : undefined;
    const sinceMs = request.since === undefined ? 0 : Date.parse(request.since);
    const missingCount = isFirstPage ? (await listMissingFiles(logPath, sinceMs)).length : 0;
    const page = await searchLog(
      logPath,
      request,
      Math.min(LIMITS.auditSearchMs, remainingMs(call) / 2),
      stretchCache,
      renameCache,
      timeCache,
    );
    const start = await readLogCoverage(logPath, sinceMs);
    return {
      ...page,
      ...(start && (start.wasPruned || page.next === undefined) && { coverage: start.coverage }),
      ...(completeUntil && { complete_until: completeUntil }),
      ...(missingCount > 0 && { missing_files: missingCount }),
    };
  });
}

/**
 * Returns one page of search results.
 * @param stretchCache the cache of routine stretches. Without it, the search reads every record
 * @param renameCache without it, every page of a search by name looks for renames, however long that takes
 * @param timeCache without it, every search with `since` reads the timestamps of the active file
 * @throws the same errors as `findNewestEvents`
 */
export async function searchLog(
  logPath: string,
  request: SearchRequest,
  budgetMs: number,
  stretchCache?: StretchCache,
  renameCache?: RenameCache,
  timeCache?: TimeMarkCache,
): Promise<SearchResponse> {
  const deadlineMs = performance.now() + budgetMs;
  const {
    limit,
    after,
    kind,
    audit_id: auditID,
    token_id: tokenId,
    name,
    uid,
    omit_routine: omitsRecurring,
    any_case: anyCase,
    ...query
  } = request;
  const sinceMs = query.since === undefined ? undefined : Date.parse(query.since);
  const cursor = parseAuditCursor(after);
  const aliases =
    name === undefined
      ? undefined
      : await findRenamedPillars(logPath, name, {
          sinceMs,
          anyCase,
          ...(renameCache && { cache: renameCache, deadlineMs }),
        });
  const matches = createEventMatcher({ ...query, auditID, tokenId, name, anyCase }, aliases);
  const pick = (event: ParsedEvent) => {
    if (!isFinalEvent(event) || !matches(event)) return undefined;
    const entry = summarizeEvent(event);
    const isWanted = kind === 'notable' ? entry.kind !== 'read' : (kind ?? entry.kind) === entry.kind;
    const hasUid = uid === undefined || uid === entry.uid || entry.secrets?.some(({ pid }) => pid === uid);
    if (!isWanted || !hasUid) return undefined;
    if (omitsRecurring && isRecurringWrite(event)) return undefined;
    // Being told that a change needs approval is the usual first step of a proposal.
    if (omitsRecurring && kind === 'failed' && getEventOutcome(event).outcome?.result === 'held')
      return undefined;
    return {
      ...entry,
      ...getEventCluster(event),
      ...getRevealDetails(event),
      ...getMergeDetails(event),
      ...getEventTokenId(event),
      notes: getEventNotes(event),
      ...getEventOutcome(event),
      pillarenv: getEventPillarenv(event),
    };
  };
  const search = {
    after: cursor.place,
    position: parseAuditPosition(cursor.position),
    pick,
    limit,
    size: PAGE_SIZE,
    sinceMs,
    timeCache,
    budgetMs: deadlineMs - performance.now(),
    withPosition: true,
    needles: buildQueryNeedles({ ...query, auditID, tokenId, name, uid, anyCase }, aliases),
    ...(stretchCache && selectStretches(request, stretchCache)),
    // The next request continues to look for renames.
    isPostponed: name !== undefined && aliases === undefined,
  };
  const { oldest, position, ...page } = await findNewestEvents(logPath, search);
  return {
    ...page,
    ...(oldest !== '' && { oldest }),
    ...(position && { position: formatAuditPosition(position) }),
  };
}

/** Returns the longest stretches that a search can skip. */
function selectStretches(
  { kind, resource, omit_routine: omitsRecurring }: SearchRequest,
  cache: StretchCache,
) {
  const recurringCache = selectRecurringStretches(cache);
  if (!canSkipRoutineEvents(kind, resource)) return { knownStretches: recurringCache };
  return omitsRecurring || canSkipRecurringWrites(kind, resource)
    ? { skip: { isRoutine: isRoutineOrRecurring, cache: recurringCache } }
    : { skip: { isRoutine: isRoutineEvent, cache }, knownStretches: recurringCache };
}
