import { setImmediate as yieldToEventLoop } from 'node:timers/promises';
import { type AuditOutcome, type Auditor, type AuditSpan, buildPillarObjectRef } from '@colonnade/audit';
import {
  type BusUser,
  type CallContext,
  type ColonnadeError,
  type DecryptContext,
  type Endpoint,
  type ErrorCode,
  type ObjectRef,
  ON_BEHALF_OF_ANNOTATION,
  toColonnadeError,
} from '@colonnade/contracts';
import type { AuditRecordQueue } from './audit-record-queue.ts';

/**
 * One request to this service. The NATS subject identifies the calling service, and `user` is the user that it acts
 * for.
 */
type AuditedRequest = {
  verb: string;
  call: CallContext;
  endpoint: Endpoint;
  user: { username: string; groups: readonly string[] };
  caller: BusUser;
  objectRef?: ObjectRef;
};

/** Starts a request's audit record once its user is known. */
export type BeginAuditSpan = (user: AuditedRequest['user']) => AuditSpan;

export type AuditTrail = {
  begin(request: AuditedRequest): AuditSpan;
  /**
   * Queues the record, so that the reply doesn't have to wait for the stream.
   * @throws ColonnadeError `overloaded`
   */
  completeLater(span: AuditSpan, outcome: AuditOutcome, call: CallContext): Promise<void>;
};

export const ANONYMOUS_USER = { username: 'system:anonymous', groups: ['system:unauthenticated'] } as const;

export function createAuditTrail(auditor: Auditor, queue: AuditRecordQueue): AuditTrail {
  return {
    begin: ({ verb, call, endpoint, user, caller, objectRef }) =>
      auditor.begin({
        verb,
        requestURI: `nats:${endpoint.subject}`,
        user,
        userAgent: caller,
        // Reuse the audit ID, so that one search finds both the HTTP request and the work done for it here.
        ...(call.auditID === undefined ? {} : { auditID: call.auditID }),
        ...(objectRef === undefined ? {} : { objectRef }),
        ...(call.user === undefined || call.user === user.username
          ? {}
          : { annotations: { [ON_BEHALF_OF_ANNOTATION]: call.user } }),
      }),
    completeLater(span, outcome, call) {
      const store = async () => {
        // Let the reply go out before building the record.
        await yieldToEventLoop();
        await span.completeUntilStored(outcome);
      };
      return queue.add(store, call);
    },
  };
}

/**
 * Runs audited work. The record of its success or failure is acknowledged before the caller sees the result.
 * @throws ColonnadeError whatever the work threw, or `bus_unavailable` if the record can't be stored
 */
export async function runAudited<T>(
  span: AuditSpan,
  work: () => Promise<T>,
  annotate?: (result: T) => Readonly<Record<string, string>>,
): Promise<T> {
  let result: T;
  try {
    result = await work();
  } catch (error) {
    await span.complete(toFailureOutcome(toColonnadeError(error)));
    throw error;
  }
  await span.complete({ code: 200, ...(annotate === undefined ? {} : { annotations: annotate(result) }) });
  return result;
}

/**
 * Authenticates the caller. A failure is audited under an anonymous user before it is thrown.
 * @throws whatever `verify` threw, or ColonnadeError `bus_unavailable` if the record can't be stored
 */
export async function verifyWithAudit<T>(begin: BeginAuditSpan, verify: () => Promise<T>): Promise<T> {
  try {
    return await verify();
  } catch (error) {
    await begin(ANONYMOUS_USER).complete(toFailureOutcome(toColonnadeError(error)));
    throw error;
  }
}

/** Like `runAudited`, but also records the request before the change starts. */
export async function runAuditedChange<T>(
  span: AuditSpan,
  work: () => Promise<T>,
  annotate?: (result: T) => Readonly<Record<string, string>>,
): Promise<T> {
  await span.received();
  return runAudited(span, work, annotate);
}

export function toFailureOutcome(
  error: ColonnadeError,
  annotations?: Readonly<Record<string, string>>,
): AuditOutcome {
  return {
    code: STATUS_BY_CODE[error.code] ?? 500,
    reason: error.code,
    ...(annotations === undefined ? {} : { annotations }),
  };
}

/** Identifies a pillar in an audit record by its target and name, which aren't secret. */
export function contextToPillarRef(context: DecryptContext): ObjectRef {
  return buildPillarObjectRef({ tgtType: context.tgt_type, tgtId: context.tgt_id, name: context.name });
}

/** The HTTP status that audit records give each error code. Any other code is recorded as 500. */
const STATUS_BY_CODE: Partial<Record<ErrorCode, number>> = {
  bad_request: 400,
  unauthorized: 401,
  forbidden: 403,
  kms_refused: 403,
  not_found: 404,
  already_exists: 409,
  unprocessable: 422,
  conflict: 409,
  too_large: 413,
  value_invalid: 422,
  kid_unknown: 422,
  decrypt_failed: 422,
  rate_limited: 429,
  overloaded: 503,
  unavailable: 503,
  expired: 504,
};
