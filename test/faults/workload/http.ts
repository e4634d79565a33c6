import { randomUUID } from 'node:crypto';
import type { ApiClient, ApiClientResponse } from '@colonnade/embedded';
import { findSecretLeaks } from '@colonnade/test-support/secret-leaks';
import {
  getCallTime,
  getReturnTime,
  incrementCount,
  type RunHistory,
  recordAttempt,
  recordViolation,
} from '../history.ts';

/** The outcome of a request: applied, definitely not applied, or unknown. */
export type SendResult = { call: number; return: number; auditId: string } & (
  | { outcome: 'ok'; response: ApiClientResponse }
  | { outcome: 'refused'; status: number; code: string; isHeld: boolean }
  | { outcome: 'unknown' }
);

export type SendRequest = (
  method: string,
  route: string,
  body?: Parameters<ApiClient['send']>[2],
  headers?: Record<string, string>,
) => Promise<SendResult>;

/** A request counts as hung after twice the sum of its five-second deadline and the longest pause. */
const HANG_THRESHOLD_MS = 20_000;
/** Clients wait just long enough to detect a hung request. */
export const HTTP_TIMEOUT_MS = HANG_THRESHOLD_MS + 1000;

/**
 * These statuses are expected when the client's view is out of date. The workload sends only valid requests, so any
 * other 4xx, except `in_flight`, is a server bug.
 */
const EXPECTED_REFUSAL_STATUSES: ReadonlySet<number> = new Set([404, 409, 412]);

/** Names a kind of request, because one kind can keep failing while the others work. */
function describeRequestKind(method: string, route: string): string {
  const isRead = method === 'GET' || /\/(?:list|reveal)$/u.test(route);
  return `${isRead ? 'reads' : 'writes'} of ${route.split('/')[1]}`;
}

/** Returns a function that calls pillar-api and classifies the outcome. Every request gets its own Audit-ID. */
export function createSender(api: Pick<ApiClient, 'send'>, history: RunHistory, canary: string): SendRequest {
  return async (method, route, body, headers = {}) => {
    const auditId = randomUUID();
    const call = getCallTime();
    const response = await api
      .send(method, route, body, { ...headers, 'audit-id': auditId })
      .catch(() => undefined);
    const times = { call, return: getReturnTime(), auditId };
    // A refusal may come before the part that is broken, so it counts as neither.
    const status = response?.status ?? 500;
    if (!EXPECTED_REFUSAL_STATUSES.has(status))
      recordAttempt(history, describeRequestKind(method, route), call, status < 500);
    if (times.return - call > HANG_THRESHOLD_MS * 1000)
      recordViolation(history, 'hanging', `${method} ${route}, Audit-ID ${auditId}`);
    if (response === undefined) {
      incrementCount(history.refusals, 'http: no answer');
      return { ...times, outcome: 'unknown' };
    }
    if (response.status < 300) return { ...times, outcome: 'ok', response };
    const problem = response.value as Record<string, unknown> | undefined;
    const code = String(problem?.code);
    incrementCount(history.refusals, `http: ${response.status} ${code}`);
    const text =
      JSON.stringify(response.value, (_, value) => (typeof value === 'bigint' ? String(value) : value)) ?? '';
    for (const leak of findSecretLeaks('an HTTP error', Buffer.from(text), [canary]))
      recordViolation(history, 'leak', leak);
    // A temporary fault must be reported as a 503 with Retry-After.
    if (response.status >= 500 && (response.status !== 503 || !response.headers.has('retry-after'))) {
      recordViolation(
        history,
        'wrong refusal',
        `${method} ${route}: ${response.status} ${code}, Audit-ID ${auditId}`,
      );
    }
    if (response.status >= 500 || code === 'in_flight') return { ...times, outcome: 'unknown' };
    if (!EXPECTED_REFUSAL_STATUSES.has(response.status)) {
      recordViolation(history, 'wrong refusal', `${method} ${route}: ${response.status} ${text}`);
    }
    return {
      ...times,
      outcome: 'refused',
      status: response.status,
      code,
      isHeld: problem?.field === 'protection',
    };
  };
}
