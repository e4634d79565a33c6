import {
  ColonnadeError,
  type ErrorCode,
  encodeText,
  LIMITS,
  PROBLEM_MEDIA_TYPE,
  type ProblemDocument,
  toColonnadeError,
  zProblemDocument,
} from '@colonnade/contracts';
import { getCurrentTraceId } from '@colonnade/service-kit/spans';
import { ValueError } from '@colonnade/value';
import type { FastifyReply } from 'fastify';

type ProblemType = { status: number; title: string };

/** The only mapping from error codes to HTTP statuses. */
export const HTTP_PROBLEMS: Readonly<Record<ErrorCode, ProblemType>> = {
  bad_request: { status: 400, title: 'Bad request' },
  unauthorized: { status: 401, title: 'Not authenticated' },
  forbidden: { status: 403, title: 'Not allowed' },
  not_found: { status: 404, title: 'Not found' },
  method_not_allowed: { status: 405, title: 'Method not allowed' },
  already_exists: { status: 409, title: 'Already exists' },
  conflict: { status: 409, title: 'In conflict with the estate' },
  in_flight: { status: 409, title: 'The same request is being handled' },
  secret_immutable: { status: 409, title: "A secret's value cannot be changed" },
  precondition_failed: { status: 412, title: 'Changed meanwhile' },
  too_large: { status: 413, title: 'Too large' },
  unsupported_media_type: { status: 415, title: 'Not JSON' },
  unprocessable: { status: 422, title: 'Content refused' },
  value_invalid: { status: 422, title: 'Value cannot be stored' },
  unknown_master: { status: 422, title: 'Unknown master' },
  unknown_minion: { status: 422, title: 'Unknown minion' },
  idempotency_mismatch: { status: 422, title: 'Idempotency-Key used for another request' },
  precondition_required: { status: 428, title: 'Precondition required' },
  rate_limited: { status: 429, title: 'Too many requests' },
  kms_refused: { status: 403, title: 'Refused by crypto-kms' },
  key_not_configured: { status: 500, title: 'PillarEncryptionKeyNotConfigured' },
  kid_unknown: { status: 500, title: 'Sealed with an unknown key' },
  decrypt_failed: { status: 500, title: 'Cannot be decrypted' },
  audit_unavailable: { status: 503, title: 'Cannot be recorded in the audit log' },
  misconfigured: { status: 500, title: 'Misconfigured' },
  internal: { status: 500, title: 'Internal fault' },
  overloaded: { status: 503, title: 'Overloaded' },
  duplicate: { status: 500, title: 'A message id was used twice' },
  kms_unavailable: { status: 503, title: 'crypto-kms unavailable' },
  bus_unavailable: { status: 503, title: 'Bus unavailable' },
  redis_unavailable: { status: 503, title: 'Redis unavailable' },
  unavailable: { status: 503, title: 'Unavailable' },
  expired: { status: 504, title: 'Took too long' },
};

const RETRY_AFTER_S = '1';

/**
 * Builds the problem document (RFC 9457) for an error. The cause is hidden, except for the position of a parse error.
 */
export function toProblem(error: ColonnadeError, requestId: string): ProblemDocument {
  const { status, title } = HTTP_PROBLEMS[error.code];
  return {
    type: `urn:colonnade:error:${error.code}`,
    title,
    status,
    detail: error.message.toWellFormed(),
    said: error.said?.toWellFormed(),
    code: error.code,
    reason: error.reason,
    details: error.details && toWellFormedDetails(error.details),
    instance: `urn:uuid:${requestId}`,
    trace_id: getCurrentTraceId(),
    field: error.field?.toWellFormed(),
    position: getParsePosition(error.cause),
  };
}

/** Repairs the strings in an error's details, because a truncated name can end in half a surrogate pair. */
function toWellFormedDetails(details: object): ProblemDocument['details'] {
  const repair = (value: unknown) => (typeof value === 'string' ? value.toWellFormed() : value);
  return Object.fromEntries(Object.entries(details).map(([name, value]) => [name, repair(value)]));
}

function getParsePosition(cause: unknown): ProblemDocument['position'] {
  if (!(cause instanceof ValueError)) return undefined;
  const { offset, line, column } = cause;
  return offset === undefined || line === undefined || column === undefined
    ? undefined
    : { offset, line, column };
}

/** Turns a reply into a problem response, removes any headers meant for a success, and returns the body. */
export function writeProblem(reply: FastifyReply, error: ColonnadeError, requestId: string): string {
  for (const header of ['etag', 'location', 'content-length']) reply.removeHeader(header);
  reply.code(HTTP_PROBLEMS[error.code].status).header('content-type', PROBLEM_MEDIA_TYPE);
  if (error.code === 'unauthorized') reply.header('www-authenticate', 'Bearer realm="colonnade"');
  if (error.retryable && !reply.hasHeader('retry-after')) reply.header('retry-after', RETRY_AFTER_S);
  return encodeText(zProblemDocument, toProblem(error, requestId));
}

/** Replaces Fastify's errors with our own, because its messages may echo the client's input. */
const FASTIFY_ERRORS: Readonly<Record<string, (sizeHint?: string) => ColonnadeError>> = {
  FST_ERR_CTP_INVALID_MEDIA_TYPE: () =>
    new ColonnadeError('unsupported_media_type', 'the body must be application/json in UTF-8'),
  FST_ERR_CTP_INVALID_CONTENT_LENGTH: () =>
    new ColonnadeError('bad_request', 'the length of the body does not match Content-Length'),
  FST_ERR_CTP_BODY_TOO_LARGE: (hint) =>
    new ColonnadeError(
      'too_large',
      `the body is larger than ${LIMITS.httpBodyBytes} bytes${hint ? `; ${hint}` : ''}`,
    ),
  FST_ERR_CTP_EMPTY_JSON_BODY: () => new ColonnadeError('bad_request', 'the body is empty'),
  FST_ERR_BAD_URL: () =>
    new ColonnadeError('bad_request', 'the path is not well formed: invalid percent-encoding'),
  FST_ERR_MAX_PARAM_LENGTH: () => new ColonnadeError('not_found', 'an id in the path is too long to exist'),
};

/**
 * Converts anything that a handler or Fastify throws into a ColonnadeError.
 * @param sizeHint see `Route`
 */
export function fromHttpError(error: unknown, sizeHint?: string): ColonnadeError {
  if (error instanceof ColonnadeError) return error;
  const { code, statusCode } = (error ?? {}) as { code?: unknown; statusCode?: unknown };
  const createError = typeof code === 'string' ? FASTIFY_ERRORS[code] : undefined;
  if (createError !== undefined) return createError(sizeHint);
  if (typeof statusCode === 'number' && statusCode >= 400 && statusCode < 500) {
    return new ColonnadeError('bad_request', 'the request is not well formed', { cause: error });
  }
  return toColonnadeError(error);
}
