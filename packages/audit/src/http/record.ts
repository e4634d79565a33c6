import { isUtf8 } from 'node:buffer';
import { isIP } from 'node:net';
import { type AuditStage, ColonnadeError, isAuditId, maskTokens } from '@colonnade/contracts';
import type { FastifyRequest } from 'fastify';
import type { HttpAuditSpan } from '../event/auditor.ts';
import type { AuditBacklog } from '../event/backlog.ts';
import type { AuditOutcome } from '../event/request.ts';
import type { AuditTelemetry } from '../event/telemetry.ts';

/** How a request waits for its records, like kube-apiserver's `--audit-log-mode`. */
export const AUDIT_MODES = ['blocking-strict', 'blocking', 'batch'] as const;
export type AuditMode = (typeof AUDIT_MODES)[number];

const READ_VERBS: ReadonlySet<string> = new Set(['get', 'list', 'watch', 'head', 'options']);

type ModeInputs = {
  /** AUDIT_MODE, if it is set. */
  configuredMode: AuditMode | undefined;
  verb: string;
  /** True for changes, reveals, key operations and merges. */
  floor: boolean;
  denied: boolean;
};

/**
 * By default, writes and denials use `blocking-strict` and reads use `batch`. A request with a floor is always strict.
 */
export function chooseAuditMode({ configuredMode, verb, floor, denied }: ModeInputs): AuditMode {
  if (floor) return 'blocking-strict';
  if (configuredMode !== undefined) return configuredMode;
  return READ_VERBS.has(verb) && !denied ? 'batch' : 'blocking-strict';
}

/** Returns the client's Audit-ID, or undefined if it is missing, malformed or contains a token. */
export function getClientAuditId(request: FastifyRequest): string | undefined {
  const header = request.headers['audit-id'];
  return isAuditId(header) && maskTokens(header) === header ? header : undefined;
}

/**
 * Returns the User-Agent header, if any. Node.js decodes headers as Latin-1, so bytes that are valid UTF-8 are decoded
 * again.
 */
export function getUserAgent({ headers }: FastifyRequest): string | undefined {
  const header = headers['user-agent'];
  if (header === undefined || !/[^\x00-\x7f]/u.test(header)) return header;
  const bytes = Buffer.from(header, 'latin1');
  return isUtf8(bytes) ? bytes.toString() : header;
}

/**
 * Returns the addresses that a request came through, from the client to the direct peer. X-Forwarded-For entries count
 * only if Fastify's `trustProxy` trusts the proxy that added them.
 */
export function getSourceIPs(request: FastifyRequest): string[] {
  const hops = (request.ips ?? [request.ip]).filter((hop) => isIP(hop) !== 0);
  return hops.toReversed();
}

/** The records of one request, stored according to its audit mode. */
export type RequestRecorder = {
  level: HttpAuditSpan['level'];
  /** @throws ColonnadeError `audit_unavailable`: the request must not be carried out */
  received(): Promise<void>;
  started(outcome: AuditOutcome): Promise<void>;
  /**
   * Records the end of the request. Later calls do nothing.
   * @throws ColonnadeError `audit_unavailable`: the response must be withheld
   */
  finish(outcome: AuditOutcome, options: { panicked: boolean }): Promise<void>;
};

type RecordOptions = {
  span: HttpAuditSpan;
  backlog: AuditBacklog;
  telemetry: AuditTelemetry;
  mode: AuditMode;
  /** Whether to withhold the response if the final record cannot be stored. */
  hold: boolean;
};

export function createRequestRecorder(options: RecordOptions): RequestRecorder {
  const { span, backlog, telemetry, mode, hold } = options;
  let refused = false;
  let finished = false;

  /** Queues a record in the backlog, which retries for as long as this process runs. */
  const storeLater = (stage: AuditStage, outcome?: AuditOutcome) => {
    const event = span.encode(stage, outcome);
    if (event !== undefined) backlog.add(event, span.getAttemptedBatch(stage));
  };
  const store = async (stage: AuditStage, publish: () => Promise<void>, outcome?: AuditOutcome) => {
    if (mode === 'batch' || refused) return storeLater(stage, outcome);
    await publish();
  };
  const reportUnavailable = (message: string, cause: unknown) => {
    telemetry.rejected({ auditID: span.auditID, error: cause });
    return new ColonnadeError('audit_unavailable', message, { cause });
  };

  return {
    level: span.level,
    async received() {
      try {
        await store('RequestReceived', () => span.received());
      } catch (error) {
        if (mode === 'blocking') return storeLater('RequestReceived');
        refused = true;
        throw reportUnavailable(
          'the request could not be recorded in the audit log, so nothing was done',
          error,
        );
      }
    },
    async started(outcome) {
      const publish = () => span.started(outcome);
      await store('ResponseStarted', publish, outcome).catch(() => storeLater('ResponseStarted', outcome));
    },
    async finish(outcome, { panicked }) {
      if (finished) return;
      finished = true;
      const stage = panicked ? 'Panic' : 'ResponseComplete';
      const publish = () => (panicked ? span.panicked(outcome) : span.complete(outcome));
      try {
        await store(stage, publish, outcome);
      } catch (error) {
        storeLater(stage, outcome);
        if (hold) throw reportUnavailable(describeWithheldResponse(outcome), error);
      }
    },
  };
}

function describeWithheldResponse({ code }: AuditOutcome): string {
  const subject = code < 400 ? 'the request was carried out, but its result' : 'the result of the request';
  return `${subject} could not be recorded in the audit log, so the response is withheld`;
}
