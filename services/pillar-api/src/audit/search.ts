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

type Asker = Pick<Bus, 'request'>;
type Search = Omit<z.output<typeof auditSearch.request>, 'with_position'>;
type Answer = z.output<typeof auditSearch.response>;
type Page = Omit<Answer, 'position'>;
type Answered = { answer: Answer; cursor: AuditCursor };

const ENDPOINTS = { first: auditSearch, copy: auditSearchCopy };
const OTHER = { first: 'copy', copy: 'first' } as const;
const EMPTY: Page = { items: [], unverified: 0 };

/**
 * One page of the audit log, from whichever of a cluster's two logs answers. When one log ends, the search continues in
 * the other, because the log of a replaced host lacks the earlier records.
 * @throws ColonnadeError as the endpoint `auditSearch`, or `unavailable`
 */
export async function searchAudit(bus: Asker, { after, ...search }: Search, call: Call): Promise<Page> {
  const asked = parseAuditCursor(after);
  if (asked.isLastLog && asked.place === undefined) return beginOtherLog(bus, search, asked, call);
  const { answer, cursor } = await askEitherLog(bus, search, asked, call);
  const page = pageOf({ answer, cursor });
  if (page.next !== undefined || answer.position === undefined || cursor.isLastLog) return page;

  const rest = { position: answer.position, log: OTHER[cursor.log], isLastLog: true };
  const room = { ...search, limit: search.limit - page.items.length };
  const more = await beginOtherLog(bus, room, rest, restartCall(patienceMs(call), call)).catch(
    // The request for the next page tries again, with a budget of its own.
    (): Page => ({ ...EMPTY, next: formatAuditCursor(rest) }),
  );
  const [oldest] = [page.oldest, more.oldest].filter((time) => time !== undefined).sort();
  return {
    ...more,
    items: [...page.items, ...more.items],
    unverified: page.unverified + more.unverified,
    ...(oldest !== undefined && { oldest }),
  };
}

function pageOf({ answer: { position, next, ...page }, cursor }: Answered): Page {
  return next === undefined
    ? page
    : { ...page, next: formatAuditCursor({ ...cursor, place: next, position }) };
}

/** Asks the cursor's log, and also the other one once the first fails or stays silent. The first answer wins. */
async function askEitherLog(bus: Asker, search: Search, cursor: AuditCursor, call: Call): Promise<Answered> {
  const preferred = askLog(bus, search, cursor, call);
  const isTiedToLog = cursor.isLastLog || (cursor.place !== undefined && cursor.position === undefined);
  if (isTiedToLog) return preferred;
  const { promise: isTime, resolve: askOther } = Promise.withResolvers<void>();
  const timer = setTimeout(askOther, patienceMs(call));
  preferred.catch(() => askOther());
  // On identical hosts, the files of both logs can have the same id, so a place must not reach the other log.
  const inOther = { ...cursor, place: undefined, log: OTHER[cursor.log] };
  const other = isTime.then(() => askLog(bus, search, inOther, call));
  try {
    return await Promise.any([preferred, other]);
  } catch {
    // Both have failed. A single host has no copy, so the first error is the one that explains why.
    return await preferred;
  } finally {
    clearTimeout(timer);
  }
}

/**
 * The first page from the other log, which is empty if its audit-sink is not running. NATS takes some seconds to notice
 * a silent host, and loses the requests for it meanwhile, so those are sent again.
 */
async function beginOtherLog(bus: Asker, search: Search, cursor: AuditCursor, call: Call): Promise<Page> {
  for (;;) {
    const limitMs = Math.min(LIMITS.auditSilenceMs, remainingMs(call));
    try {
      return pageOf(await askLog(bus, search, cursor, restartCall(limitMs, call)));
    } catch (thrown) {
      if (!(thrown instanceof ColonnadeError)) throw thrown;
      const isAbsent = isNoResponders(thrown.cause) || isNotPermitted(thrown.cause);
      // An audit-sink of an earlier release cannot continue at a position.
      if (isAbsent || thrown.code === 'bad_request') return EMPTY;
      if (!isTimeout(thrown.cause)) throw thrown;
    }
  }
}

async function askLog(bus: Asker, search: Search, cursor: AuditCursor, call: Call): Promise<Answered> {
  const endpoint = ENDPOINTS[cursor.log];
  const ask = (after: string, more?: { with_position: true }) =>
    bus.request(endpoint, { ...search, ...(after && { after }), ...more }, call);
  const answer = await ask(formatAuditCursor(cursor), { with_position: true }).catch((thrown: unknown) => {
    // An audit-sink of an earlier release rejects `with_position`, and understands only places.
    const isEarlier = thrown instanceof ColonnadeError && thrown.code === 'bad_request';
    if (!isEarlier || (cursor.place === undefined && cursor.position !== undefined)) throw thrown;
    return ask(cursor.place ?? '');
  });
  return { answer, cursor };
}

const patienceMs = (call: Call): number => Math.min(LIMITS.auditSilenceMs, remainingMs(call) / 2);
