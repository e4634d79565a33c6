import { setTimeout as sleep } from 'node:timers/promises';
import { type Bus, isNoResponders, isNotPermitted, isTimeout } from '@colonnade/bus';
import {
  type AuditCursor,
  auditSearch,
  auditSearchCopy,
  type Call,
  ColonnadeError,
  formatAuditCursor,
  LIMITS,
  parseAuditCursor,
  remainingMs,
  restartCall,
} from '@colonnade/contracts';
import type { z } from 'zod';

type Requester = Pick<Bus, 'request'>;
type Search = Omit<z.output<typeof auditSearch.request>, 'with_position' | 'with_reach' | 'with_missing'>;
type Answer = z.output<typeof auditSearch.response>;
type Page = Omit<Answer, 'position'>;
type Answered = { answer: Answer; cursor: AuditCursor };

const ENDPOINTS = { first: auditSearch, copy: auditSearchCopy };
const OTHER = { first: 'copy', copy: 'first' } as const;
const EMPTY: Page = { items: [], unverified: 0 };

/**
 * Returns one page of the audit log from whichever of a cluster's two logs responds. When one log ends, the search
 * continues in the other, because the log on a replaced host lacks the earlier records.
 * @throws ColonnadeError any error of the `auditSearch` endpoint, or `unavailable`
 */
export async function searchAudit(bus: Requester, { after, ...search }: Search, call: Call): Promise<Page> {
  const asked = parseAuditCursor(after);
  if (asked.isLastLog && asked.place === undefined) return beginOtherLog(bus, search, asked, call);
  const { answer, cursor } = await askEitherLog(bus, search, asked, call);
  const page = pageOf({ answer, cursor });
  if (page.next !== undefined || answer.position === undefined || cursor.isLastLog) return page;

  const rest = { position: answer.position, log: OTHER[cursor.log], isLastLog: true };
  const room = { ...search, limit: search.limit - page.items.length };
  const more = await beginOtherLog(bus, room, rest, restartCall(failoverDelayMs(call), call)).catch(
    // The request for the next page will retry with a fresh time budget.
    (): Page => ({ ...EMPTY, next: formatAuditCursor(rest) }),
  );
  const [oldest] = [page.oldest, more.oldest].filter((time) => time !== undefined).sort();
  return {
    ...more,
    items: [...page.items, ...more.items],
    unverified: page.unverified + more.unverified,
    ...(oldest !== undefined && { oldest }),
    ...(page.complete_until !== undefined && { complete_until: page.complete_until }),
    ...(page.missing_files !== undefined && { missing_files: page.missing_files }),
  };
}

function pageOf({ answer: { position, next, ...page }, cursor }: Answered): Page {
  return next === undefined
    ? page
    : { ...page, next: formatAuditCursor({ ...cursor, place: next, position }) };
}

/**
 * Queries the cursor's log, and also the other log if that one fails, is slow or is behind. The first response wins,
 * unless the other one reaches further.
 */
async function askEitherLog(
  bus: Requester,
  search: Search,
  cursor: AuditCursor,
  call: Call,
): Promise<Answered> {
  const preferred = askLog(bus, search, cursor, call);
  const isTiedToLog = cursor.isLastLog || (cursor.place !== undefined && cursor.position === undefined);
  if (isTiedToLog) return preferred;
  const { promise: isTime, resolve: askOther } = Promise.withResolvers<void>();
  const timer = setTimeout(askOther, failoverDelayMs(call));
  preferred.catch(() => askOther());
  // On identical hosts, files in both logs can have the same ID, so never send one log's `place` to the other.
  const inOther = { ...cursor, place: undefined, log: OTHER[cursor.log] };
  const other = isTime.then(() => askLog(bus, search, inOther, call));
  try {
    const first = await Promise.any([preferred, other]);
    if (first.answer.complete_until === undefined) return first;
    askOther();
    return await chooseFresher(first, first.cursor.log === cursor.log ? other : preferred, call);
  } catch {
    // Both logs failed. A single host has no second log, so report the preferred log's error.
    return await preferred;
  } finally {
    clearTimeout(timer);
  }
}

/** Returns the other log's answer if it arrives in time and reaches further than that of the log that is behind. */
async function chooseFresher(behind: Answered, other: Promise<Answered>, call: Call): Promise<Answered> {
  const tooLate = sleep(remainingMs(call) * 0.8, behind, { ref: false });
  // If the other log fails, the answer that we have is still correct, because it says how far it reaches.
  const second = await Promise.race([other.catch(() => behind), tooLate]);
  const reachOf = ({ answer }: Answered) =>
    answer.complete_until === undefined ? Number.POSITIVE_INFINITY : Date.parse(answer.complete_until);
  return reachOf(second) > reachOf(behind) ? second : behind;
}

/**
 * Returns the first page from the other log, or an empty page if its audit-sink is not running. NATS takes a few
 * seconds to notice an unresponsive host and drops requests to it until then, so retry on timeouts.
 */
async function beginOtherLog(bus: Requester, search: Search, cursor: AuditCursor, call: Call): Promise<Page> {
  for (;;) {
    const limitMs = Math.min(LIMITS.auditSilenceMs, remainingMs(call));
    try {
      return pageOf(await askLog(bus, search, cursor, restartCall(limitMs, call)));
    } catch (thrown) {
      if (!(thrown instanceof ColonnadeError)) throw thrown;
      const isAbsent = isNoResponders(thrown.cause) || isNotPermitted(thrown.cause);
      // An audit-sink from an earlier release cannot resume from a position.
      if (isAbsent || thrown.code === 'bad_request') return EMPTY;
      if (!isTimeout(thrown.cause)) throw thrown;
    }
  }
}

async function askLog(bus: Requester, search: Search, cursor: AuditCursor, call: Call): Promise<Answered> {
  const endpoint = ENDPOINTS[cursor.log];
  const ask = (after: string, more?: { with_position: true; with_reach?: true; with_missing?: true }) =>
    bus.request(endpoint, { ...search, ...(after && { after }), ...more }, call);
  const askPage = (more = {}) => ask(formatAuditCursor(cursor), { with_position: true, ...more });
  const orWith = (more: object) => (thrown: unknown) =>
    isEarlierRelease(thrown) ? askPage(more) : Promise.reject(thrown);
  const isFirstPage = cursor.place === undefined && cursor.position === undefined;
  const asked = isFirstPage
    ? askPage({ with_reach: true, with_missing: true })
        .catch(orWith({ with_reach: true }))
        .catch(orWith({}))
    : askPage();
  const answer = await asked.catch((thrown: unknown) => {
    // The earliest releases also reject `with_position`, and understand only `place`.
    if (!isEarlierRelease(thrown) || (cursor.place === undefined && cursor.position !== undefined))
      throw thrown;
    return ask(cursor.place ?? '');
  });
  return { answer, cursor };
}

/** An audit-sink from an earlier release rejects the fields that it doesn't know. */
function isEarlierRelease(thrown: unknown): boolean {
  return thrown instanceof ColonnadeError && thrown.code === 'bad_request';
}

const failoverDelayMs = (call: Call): number => Math.min(LIMITS.auditSilenceMs, remainingMs(call) / 2);
