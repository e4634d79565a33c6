import { isUtf8 } from 'node:buffer';
import { isIP } from 'node:net';
import { type AuditStage, ColonnadeError, hideTokens, isAuditId } from '@colonnade/contracts';
import type { FastifyRequest } from 'fastify';
import type { RequestSpan } from '../event/auditor.ts';
import type { Backlog } from '../event/backlog.ts';
import type { AuditOutcome } from '../event/request.ts';
import type { AuditWatch } from '../event/watch.ts';

/** How a request waits for its records, as kube-apiserver's `--audit-log-mode`. */
export const AUDIT_MODES = ['blocking-strict', 'blocking', 'batch'] as const;
export type AuditMode = (typeof AUDIT_MODES)[number];

const READS: ReadonlySet<string> = new Set(['get', 'list', 'watch', 'head', 'options']);

type ModeFacts = {
  /** AUDIT_MODE, when it is set. */
  asked: AuditMode | undefined;
  verb: string;
  /** A change, a reveal, a key operation or a merge. */
  floor: boolean;
  denied: boolean;
};

/**
 * Unless told otherwise, what changes something and what is denied is `blocking-strict`, and what reads is `batch`. A
 * floor is strict whatever was said.
 */
export function modeOf({ asked, verb, floor, denied }: ModeFacts): AuditMode {
  if (floor) return 'blocking-strict';
  if (asked !== undefined) return asked;
  return READS.has(verb) && !denied ? 'batch' : 'blocking-strict';
}

/** The client's Audit-ID; undefined for what is none. */
export function auditIdOf(request: FastifyRequest): string | undefined {
  const given = request.headers['audit-id'];
  return isAuditId(given) && hideTokens(given) === given ? given : undefined;
}

/** Header bytes reach us as Latin-1; what is valid UTF-8 was meant as that. Undefined: none was sent. */
export function userAgentOf({ headers }: FastifyRequest): string | undefined {
  const given = headers['user-agent'];
  if (given === undefined || !/[^\x00-\x7f]/u.test(given)) return given;
  const bytes = Buffer.from(given, 'latin1');
  return isUtf8(bytes) ? bytes.toString() : given;
}

/**
 * Where a request came from: first the client, then each proxy, and last the one that connected to us. X-Forwarded-For
 * counts only as far as Fastify's `trustProxy` trusts its writer.
 */
export function sourceIPsOf(request: FastifyRequest): string[] {
  const hops = (request.ips ?? [request.ip]).filter((hop) => isIP(hop) !== 0);
  return hops.toReversed();
}

/** The records of one request, each stored as its mode says. */
export type RequestRecord = {
  level: RequestSpan['level'];
  /** @throws ColonnadeError `audit_unavailable`: the request must not be carried out */
  received(): Promise<void>;
  started(outcome: AuditOutcome): Promise<void>;
  /** The end, told once: later calls change nothing. @throws ColonnadeError `audit_unavailable`: withhold the answer */
  finish(outcome: AuditOutcome, options: { panicked: boolean }): Promise<void>;
};

type RecordOptions = {
  span: RequestSpan;
  backlog: Backlog;
  watch: AuditWatch;
  mode: AuditMode;
  /** The answer may not leave without the record of its end. */
  hold: boolean;
};

export function createRequestRecord(options: RecordOptions): RequestRecord {
  const { span, backlog, watch, mode, hold } = options;
  let refused = false;
  let finished = false;

  /** What could not be stored now is stored later, as long as this process lives. */
  const storeLater = (stage: AuditStage, outcome?: AuditOutcome) => {
    const event = span.encode(stage, outcome);
    if (event !== undefined) backlog.add(event, span.triedIn(stage));
  };
  const store = async (stage: AuditStage, publish: () => Promise<void>, outcome?: AuditOutcome) => {
    if (mode === 'batch' || refused) return storeLater(stage, outcome);
    await publish();
  };
  const unavailable = (what: string, cause: unknown) => {
    watch.rejected({ auditID: span.auditID, error: cause });
    return new ColonnadeError('audit_unavailable', what, { cause });
  };

  return {
    level: span.level,
    async received() {
      try {
        await store('RequestReceived', () => span.received());
      } catch (thrown) {
        if (mode === 'blocking') return storeLater('RequestReceived');
        refused = true;
        throw unavailable('the request could not be recorded in the audit log, so nothing was done', thrown);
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
      } catch (thrown) {
        storeLater(stage, outcome);
        if (hold) throw unavailable(withheld(outcome), thrown);
      }
    },
  };
}

function withheld({ code }: AuditOutcome): string {
  const done = code < 400 ? 'the request was carried out, but its result' : 'the result of the request';
  return `${done} could not be recorded in the audit log; the answer is withheld`;
}
