import { ColonnadeError } from '@colonnade/contracts';
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { Telemetry } from '../telemetry.ts';
import { HTTP_PROBLEMS } from './problem.ts';

/**
 * Limits denied requests. Each one leaves a record in the AUDIT stream, and a full stream blocks all changes, so anyone
 * who can reach the port or has a read-only token could otherwise freeze the estate. Denials are counted per source,
 * which is an anonymous caller's address or a token's user. Allowed requests are never limited here.
 */
export type DenialLimit = AsyncDisposable & {
  /**
   * Counts a denial.
   * @returns the seconds to wait if the source has used up this minute's quota, otherwise undefined
   */
  count(source: string): number | undefined;
  /**
   * Reports the current minute if it has ended. A job calls this, because there may be no further denial to trigger the
   * report.
   */
  flushIfDue(): Promise<void>;
};

/** The denials in one minute that got no audit record of their own. */
export type SuppressedDenials = { total: number; sources: ReadonlyMap<string, number> };

const WINDOW_MS = 60_000;
/** The maximum number of sources to track. Any further sources share one counter. */
const MAX_SOURCES = 10_000;
const OTHERS = 'others';

/** @param report called at the end of a minute and on disposal, if any denial was suppressed */
export function createDenialLimit(options: {
  perMinute: number;
  report: (suppressed: SuppressedDenials) => Promise<void> | void;
  nowMs?: () => number;
}): DenialLimit {
  const { perMinute, report, nowMs = () => performance.now() } = options;
  let counts = new Map<string, number>();
  let windowEndsMs = 0;

  const flush = async () => {
    const overLimit = [...counts].filter(([, count]) => count > perMinute);
    counts = new Map();
    const sources = new Map(overLimit.map(([source, count]) => [source, count - perMinute]));
    const total = [...sources.values()].reduce((sum, count) => sum + count, 0);
    if (total > 0) await report({ total, sources });
  };
  return {
    count(source) {
      const now = nowMs();
      if (now >= windowEndsMs) {
        void flush();
        windowEndsMs = now + WINDOW_MS;
      }
      const key = counts.has(source) || counts.size < MAX_SOURCES ? source : OTHERS;
      const count = (counts.get(key) ?? 0) + 1;
      counts.set(key, count);
      if (count <= perMinute) return undefined;
      return Math.max(1, Math.ceil((windowEndsMs - now) / 1000));
    },
    async flushIfDue() {
      if (nowMs() >= windowEndsMs) await flush();
    },
    [Symbol.asyncDispose]: flush,
  };
}

/**
 * Counts each denial against its caller. Over the limit, the error becomes `rate_limited`, which is not audited
 * individually (see audit.ts). Instead, one record per minute gives the total.
 */
export function limitDenials(
  denials: DenialLimit,
  telemetry: Pick<Telemetry, 'denialSuppressed'>,
  error: ColonnadeError,
  request: FastifyRequest,
  reply: FastifyReply,
): ColonnadeError {
  if (![401, 403].includes(HTTP_PROBLEMS[error.code].status)) return error;
  const { principal, ip } = request;
  // A one-time token does not identify its holder until it is used.
  const isAnonymous = principal === undefined || principal.workload?.kind === 'enrolment';
  const source = isAnonymous ? `address:${ip}` : `user:${principal.sub}`;
  const waitS = denials.count(source);
  if (waitS === undefined) return error;
  telemetry.denialSuppressed({ kind: isAnonymous ? 'address' : 'user' });
  reply.header('retry-after', String(waitS));
  const qualifier = isAnonymous ? 'without a valid token from this address' : 'that this user may not make';
  return new ColonnadeError('rate_limited', `too many requests ${qualifier}`, { cause: error });
}
