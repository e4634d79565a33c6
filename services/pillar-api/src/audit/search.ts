import { setTimeout as sleep } from 'node:timers/promises';
import { type Bus, isNoResponders, isTimeout } from '@colonnade/bus';
import {
  type AuditCoverage,
  type AuditCursor,
  auditSearch,
  auditSearchLogCopy,
  type CallContext,
  ColonnadeError,
  formatAuditCursor,
  LIMITS,
  parseAuditCursor,
  remainingMs,
  withNewDeadline,
} from '@colonnade/contracts';
import type { z } from 'zod';

type Requester = Pick<Bus, 'request'>;
type SearchQuery = z.output<typeof auditSearch.request>;
type SearchReply = z.output<typeof auditSearch.response>;
type Page = Omit<SearchReply, 'position'>;
/** `complete_since` and `kept_since` are present if the search's period begins before the full log does. */
type AuditPage = Omit<Page, 'coverage'> & AuditCoverage;
type LogResult = { answer: SearchReply; cursor: AuditCursor };

const ENDPOINTS = { first: auditSearch, copy: auditSearchLogCopy };
const OTHER_LOG = { first: 'copy', copy: 'first' } as const;
const EMPTY_PAGE: Page = { items: [], unverified: 0 };

/**
 * Returns one page of the audit log from whichever of a cluster's two logs responds. When one log ends, the search
 * continues in the other, because the log on a replaced host lacks the earlier records.
 * @throws ColonnadeError any error of the `auditSearch` endpoint, or `unavailable`
 */
export async function searchAudit(bus: Requester, query: SearchQuery, call: CallContext): Promise<AuditPage> {
  const { coverage, ...page } = await searchBothLogs(bus, query, call);
  return { ...page, ...coverage };
}

/**
 * Yields the pages of a search, all within the call's deadline. A page can be empty without being the last.
 * @throws the same errors as `searchAudit`
 */
export async function* iterateAuditPages(
  bus: Requester,
  query: SearchQuery,
  call: CallContext,
): AsyncGenerator<AuditPage> {
  let { after } = query;
  do {
    const page = await searchAudit(bus, { ...query, after }, call);
    yield page;
    after = page.next;
  } while (after !== undefined);
}

async function searchBothLogs(
  bus: Requester,
  { after, ...search }: SearchQuery,
  call: CallContext,
): Promise<Page> {
  const startCursor = parseAuditCursor(after);
  if (startCursor.isLastLog && startCursor.place === undefined)
    return continueInOtherLog(bus, search, startCursor, call);
  const { answer, cursor } = await queryEitherLog(bus, search, startCursor, call);
  const page = toPage({ answer, cursor });
  if (page.next !== undefined || answer.position === undefined || cursor.isLastLog) return page;

  const otherCursor = { position: answer.position, log: OTHER_LOG[cursor.log], isLastLog: true };
  const remainingSearch = { ...search, limit: search.limit - page.items.length };
  const otherPage = await continueInOtherLog(
    bus,
    remainingSearch,
    otherCursor,
    withNewDeadline(getFailoverDelayMs(call), call),
  ).catch(
    // The request for the next page will retry with a fresh time budget.
    (): Page => ({ ...EMPTY_PAGE, next: formatAuditCursor(otherCursor) }),
  );
  const [oldest] = [page.oldest, otherPage.oldest].filter((time) => time !== undefined).sort();
  // Until the other log has been searched to its end, it may turn out to have everything.
  const coverage = chooseLongerCoverage(
    page.coverage,
    otherPage.coverage ?? (otherPage.next ? {} : undefined),
  );
  return {
    ...otherPage,
    ...(coverage !== undefined && { coverage }),
    items: [...page.items, ...otherPage.items],
    unverified: page.unverified + otherPage.unverified,
    ...(oldest !== undefined && { oldest }),
    ...(page.complete_until !== undefined && { complete_until: page.complete_until }),
    ...(page.missing_files !== undefined && { missing_files: page.missing_files }),
  };
}

/** Prefers the log whose changes and reveals go back further. A log that didn't answer has no coverage. */
function chooseLongerCoverage(first: AuditCoverage | undefined, second: AuditCoverage | undefined) {
  if (first === undefined || second === undefined) return first ?? second;
  const getStart = (coverage: AuditCoverage) => coverage.kept_since ?? coverage.complete_since ?? '';
  return getStart(second) < getStart(first) ? second : first;
}

function toPage({ answer: { position, next, ...page }, cursor }: LogResult): Page {
  return next === undefined
    ? page
    : { ...page, next: formatAuditCursor({ ...cursor, place: next, position }) };
}

/**
 * Queries the cursor's log, and also the other log if that one fails, is slow or is behind. The first response wins,
 * unless the other one reaches further.
 */
async function queryEitherLog(
  bus: Requester,
  search: SearchQuery,
  cursor: AuditCursor,
  call: CallContext,
): Promise<LogResult> {
  const preferred = queryLog(bus, search, cursor, call);
  const isTiedToLog = cursor.isLastLog || (cursor.place !== undefined && cursor.position === undefined);
  if (isTiedToLog) return preferred;
  const { promise: failover, resolve: startFailover } = Promise.withResolvers<void>();
  const timer = setTimeout(startFailover, getFailoverDelayMs(call));
  preferred.catch(() => startFailover());
  // On identical hosts, files in both logs can have the same ID, so never send one log's `place` to the other.
  const otherCursor = { ...cursor, place: undefined, log: OTHER_LOG[cursor.log] };
  const other = failover.then(() => queryLog(bus, search, otherCursor, call));
  try {
    const first = await Promise.any([preferred, other]);
    if (first.answer.complete_until === undefined) return first;
    startFailover();
    return await chooseFresher(first, first.cursor.log === cursor.log ? other : preferred, call);
  } catch {
    // Both logs failed. A single host has no second log, so report the preferred log's error.
    return await preferred;
  } finally {
    clearTimeout(timer);
  }
}

/** Returns the other log's answer if it arrives in time and reaches further than that of the log that is behind. */
async function chooseFresher(
  staleResult: LogResult,
  other: Promise<LogResult>,
  call: CallContext,
): Promise<LogResult> {
  const timeout = sleep(remainingMs(call) * 0.8, staleResult, { ref: false });
  // If the other log fails, the answer that we have is still correct, because it says how far it reaches.
  const second = await Promise.race([other.catch(() => staleResult), timeout]);
  const getCompleteUntilMs = ({ answer }: LogResult) =>
    answer.complete_until === undefined ? Number.POSITIVE_INFINITY : Date.parse(answer.complete_until);
  return getCompleteUntilMs(second) > getCompleteUntilMs(staleResult) ? second : staleResult;
}

/**
 * Returns the first page from the other log, or an empty page if its audit-sink is not running. NATS takes a few
 * seconds to notice an unresponsive host and drops requests to it until then, so retry on timeouts.
 */
async function continueInOtherLog(
  bus: Requester,
  search: SearchQuery,
  cursor: AuditCursor,
  call: CallContext,
): Promise<Page> {
  for (;;) {
    const limitMs = Math.min(LIMITS.auditSilenceMs, remainingMs(call));
    try {
      return toPage(await queryLog(bus, search, cursor, withNewDeadline(limitMs, call)));
    } catch (error) {
      if (!(error instanceof ColonnadeError)) throw error;
      if (isNoResponders(error.cause)) return EMPTY_PAGE;
      if (!isTimeout(error.cause)) throw error;
    }
  }
}

async function queryLog(
  bus: Requester,
  search: SearchQuery,
  cursor: AuditCursor,
  call: CallContext,
): Promise<LogResult> {
  const after = formatAuditCursor(cursor);
  return {
    answer: await bus.request(ENDPOINTS[cursor.log], { ...search, ...(after && { after }) }, call),
    cursor,
  };
}

const getFailoverDelayMs = (call: CallContext): number =>
  Math.min(LIMITS.auditSilenceMs, remainingMs(call) / 2);
