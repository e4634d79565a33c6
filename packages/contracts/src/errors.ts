import type { ErrorDetails, ErrorReason, ReasonWithDetails } from './error-reasons.ts';

/**
 * The error codes shared by all of Colonnade. They are stable, so clients can switch on them. A code travels in the
 * HTTP problem document, the NATS micro error header or the Redis reply. docs/reference/errors.md shows each code with
 * its comment.
 */
export const ERROR_CODES = [
  /** The request is malformed. Correct it and try again. */
  'bad_request',
  /** The request is well formed, but its content is invalid. `field` names the invalid part. */
  'unprocessable',
  /** The path exists, but does not support this method. */
  'method_not_allowed',
  /** The token is missing or invalid. Use a valid token. */
  'unauthorized',
  /** The token lacks the permission, or has it only for another part of the estate. */
  'forbidden',
  /** There is no such path or record. */
  'not_found',
  /** The master is not registered. */
  'unknown_master',
  /** The minion is not registered. */
  'unknown_minion',
  /** A record with this ID, or with this name and target, already exists. */
  'already_exists',
  /** The change conflicts with the current state of the estate. The message explains how. */
  'conflict',
  /** The request needs `If-Match` or `If-None-Match`. */
  'precondition_required',
  /** The record has changed since it was read. Read it again. */
  'precondition_failed',
  /** The `Idempotency-Key` was already used for a different request. */
  'idempotency_mismatch',
  /** The NATS message ID was already used, so the stream did not store this message. */
  'duplicate',
  /** The same request is still being handled. */
  'in_flight',
  /** `PUT` does not change the value of a secret. Use `POST /pillars/:pid/replace`. */
  'secret_immutable',
  /** The value cannot be stored because of its size, its depth, a number in it or a `$enc` key. */
  'value_invalid',
  /** The request or the merged pillar exceeds its size limit, or a message exceeds NATS's `max_payload`. */
  'too_large',
  /** The body is not JSON in UTF-8, or is compressed. */
  'unsupported_media_type',
  /** Too many requests are waiting. */
  'overloaded',
  /** The caller has made too many requests. `Retry-After` says how long to wait. */
  'rate_limited',
  /** The request took longer than its time limit. */
  'expired',
  /** crypto-kms has no key. Set `KMS_ROOT_KEY_FILE` or `PILLARS_KEK_FILE`. */
  'key_not_configured',
  /** The value was encrypted with a key that crypto-kms does not have, or that is barred. */
  'kid_unknown',
  /** The stored value cannot be decrypted. It was altered or moved, or the key is wrong. */
  'decrypt_failed',
  /** crypto-kms is not responding. */
  'kms_unavailable',
  /** crypto-kms refuses to decrypt this secret for this caller. */
  'kms_refused',
  /** NATS is not responding, or a stream is full. */
  'bus_unavailable',
  /** The audit record could not be stored, so the request was refused or its response withheld. */
  'audit_unavailable',
  /** Redis is not responding. */
  'redis_unavailable',
  /** A service or the store is not responding. */
  'unavailable',
  /** A setting is missing or wrong. The log names it. */
  'misconfigured',
  /** An unexpected error occurred. The service's log has the details. */
  'internal',
] as const;

export type ErrorCode = (typeof ERROR_CODES)[number];

const RETRYABLE_CODES: ReadonlySet<ErrorCode> = new Set([
  'in_flight',
  'overloaded',
  'rate_limited',
  'kms_unavailable',
  'bus_unavailable',
  'audit_unavailable',
  'redis_unavailable',
  'unavailable',
]);

export type ErrorOptions = {
  cause?: unknown;
  /** The location of the error in the input, as a path such as `items.3.name`. */
  field?: string;
  /** External text to show the caller, such as a hook's output. It could contain anything, so it is never recorded. */
  said?: string | undefined;
} & (ReasonWithDetails | { reason?: undefined; details?: undefined });

/** Colonnade's only error class. Its message is safe to show, because it never contains a secret or a stored value. */
export class ColonnadeError extends Error {
  override readonly name = 'ColonnadeError';
  readonly code: ErrorCode;
  readonly field: string | undefined;
  readonly said: string | undefined;
  /** Refines the code. An error that rewords its `cause` inherits the cause's reason and details. */
  readonly reason: ErrorReason | undefined;
  readonly details: ReasonWithDetails['details'];

  constructor(code: ErrorCode, message: string, options: ErrorOptions = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.code = code;
    this.field = options.field;
    this.said = options.said;
    const source =
      options.reason === undefined && options.cause instanceof ColonnadeError ? options.cause : options;
    this.reason = source.reason;
    this.details = source.details;
  }

  /** True when the same request may succeed later without being changed. */
  get retryable(): boolean {
    return RETRYABLE_CODES.has(this.code);
  }
}

/** Returns the details of an error that has this reason, or undefined for anything else. */
export function getErrorDetails<R extends ErrorReason>(
  error: unknown,
  reason: R,
): ErrorDetails<R> | undefined {
  if (!(error instanceof ColonnadeError) || error.reason !== reason) return undefined;
  return (error.details ?? {}) as ErrorDetails<R>;
}

/** Extracts an error's reason and details, for use as the options of another error. */
export function getErrorReason({ reason, details }: ColonnadeError): ReasonWithDetails | undefined {
  return reason && ({ reason, details } as ReasonWithDetails);
}

/** Builds the error options for a record that does not exist. */
export function missingRecordErrorOptions(kind: string, field?: string): ErrorOptions {
  return { reason: 'missing', details: { kind }, field };
}

export function isErrorCode(text: unknown): text is ErrorCode {
  return typeof text === 'string' && (ERROR_CODES as readonly string[]).includes(text);
}

/** Converts anything thrown to a ColonnadeError. Other errors become `internal`, with the original as the cause. */
export function toColonnadeError(error: unknown): ColonnadeError {
  if (error instanceof ColonnadeError) return error;
  return new ColonnadeError('internal', 'an unexpected fault; the service log has the details', {
    cause: error,
  });
}
