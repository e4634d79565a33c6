import { randomUUID } from 'node:crypto';
import type { ApiAnswer, ApiClient } from '@colonnade/embedded';
import { findTraces } from '../../support/search-traces.ts';
import { callTime, count, type History, noteAttempt, returnTime, violate } from '../history.ts';

/** The outcome of a request: applied, definitely not applied, or unknown. */
export type Sent = { call: number; return: number; auditId: string } & (
  | { outcome: 'ok'; answer: ApiAnswer }
  | { outcome: 'refused'; status: number; code: string; isHeld: boolean }
  | { outcome: 'unknown' }
);

export type Send = (
  method: string,
  where: string,
  body?: Parameters<ApiClient['send']>[2],
  headers?: Record<string, string>,
) => Promise<Sent>;

/** A request counts as hung after twice the sum of its five-second deadline and the longest pause. */
const HANGS_MS = 20_000;
/** Clients wait just long enough to detect a hung request. */
export const HTTP_LIMIT_MS = HANGS_MS + 1000;

/**
 * These statuses are expected when the client's view is out of date. The workload sends only valid requests, so any
 * other 4xx, except `in_flight`, is a server bug.
 */
const REFUSED: ReadonlySet<number> = new Set([404, 409, 412]);

/** Names a kind of request, because one kind can keep failing while the others work. */
function clientOf(method: string, where: string): string {
  const isRead = method === 'GET' || /\/(?:list|reveal)$/u.test(where);
  return `${isRead ? 'reads' : 'writes'} of ${where.split('/')[1]}`;
}

/** Returns a function that calls pillar-api and classifies the outcome. Every request gets its own Audit-ID. */
export function createSender(api: Pick<ApiClient, 'send'>, history: History, canary: string): Send {
  return async (method, where, body, headers = {}) => {
    const auditId = randomUUID();
    const call = callTime();
    const answer = await api
      .send(method, where, body, { ...headers, 'audit-id': auditId })
      .catch(() => undefined);
    const times = { call, return: returnTime(), auditId };
    // A refusal may come before the part that is broken, so it counts as neither.
    const status = answer?.status ?? 500;
    if (!REFUSED.has(status)) noteAttempt(history, clientOf(method, where), call, status < 500);
    if (times.return - call > HANGS_MS * 1000)
      violate(history, 'hanging', `${method} ${where}, Audit-ID ${auditId}`);
    if (answer === undefined) {
      count(history.refusals, 'http: no answer');
      return { ...times, outcome: 'unknown' };
    }
    if (answer.status < 300) return { ...times, outcome: 'ok', answer };
    const problem = answer.value as Record<string, unknown> | undefined;
    const code = String(problem?.code);
    count(history.refusals, `http: ${answer.status} ${code}`);
    const text = JSON.stringify(answer.value, (_, v) => (typeof v === 'bigint' ? String(v) : v)) ?? '';
    for (const trace of findTraces('an HTTP error', Buffer.from(text), [canary]))
      violate(history, 'leak', trace);
    // A temporary fault must be reported as a 503 with Retry-After.
    if (answer.status >= 500 && (answer.status !== 503 || !answer.headers.has('retry-after'))) {
      violate(history, 'wrong refusal', `${method} ${where}: ${answer.status} ${code}, Audit-ID ${auditId}`);
    }
    if (answer.status >= 500 || code === 'in_flight') return { ...times, outcome: 'unknown' };
    if (!REFUSED.has(answer.status)) {
      violate(history, 'wrong refusal', `${method} ${where}: ${answer.status} ${text}`);
    }
    return {
      ...times,
      outcome: 'refused',
      status: answer.status,
      code,
      isHeld: problem?.field === 'protection',
    };
  };
}
