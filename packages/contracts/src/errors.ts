import type { ErrorDetails, ErrorReason, Reasoned } from './error-reasons.ts';

/**
 * Every error code Colonnade uses between its parts. Stable: clients may switch on them.
 * HTTP puts the code into the problem document, NATS into the micro error header, Redis into the reply.
 * docs/reference/errors.md shows each code with its comment.
 */
export const ERROR_CODES = [
  /** The request cannot be parsed. Correct it. */
  'bad_request',
  /** The content of the request is refused. `field` names the part at fault. */
  'unprocessable',
  /** The path exists, but not with this method. */
  'method_not_allowed',
  /** There is no valid token. Use another one. */
  'unauthorized',
  /** The token does not have the permission, or not for this part of the estate. */
  'forbidden',
  /** There is no such path or record. */
  'not_found',
  /** The master is not registered. */
  'unknown_master',
  /** The minion is not registered. */
  'unknown_minion',
  /** A record with this id, or with this name and target, exists. */
  'already_exists',
  /** The change does not fit the present estate. The message says what is in the way. */
  'conflict',
  /** The request needs `If-Match` or `If-None-Match`. */
  'precondition_required',
  /** The record has changed since it was read. Read it again. */
  'precondition_failed',
  /** The `Idempotency-Key` was used for another request. */
  'idempotency_mismatch',
  /** A NATS message id was used before, so the stream did not store this message. */
  'duplicate',
  /** The same request is still being handled. */
  'in_flight',
  /** `PUT` does not change the value of a secret. Use `POST /pillars/:pid/replace`. */
  'secret_immutable',
  /** The value cannot be stored: its size, depth, numbers or `$enc`. */
  'value_invalid',
  /** The request or the merged pillar is over its limit. */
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
  /** The stored value does not decrypt in its place. It was changed, or its key is another one. */
  'decrypt_failed',
  /** crypto-kms does not answer. */
  'kms_unavailable',
  /** crypto-kms refuses to decrypt this secret for this caller. */
  'kms_refused',
  /** NATS does not answer, or a stream is full. */
  'bus_unavailable',
  /** The audit record could not be stored, so nothing was done. */
  'audit_unavailable',
  /** Redis does not answer. */
  'redis_unavailable',
  /** A service or the store does not answer. */
  'unavailable',
  /** A setting is missing or wrong. The log names it. */
  'misconfigured',
  /** An unexpected fault. The log of the service has the details. */
  'internal',
] as const;

export type ErrorCode = (typeof ERROR_CODES)[number];

const RETRYABLE: ReadonlySet<ErrorCode> = new Set([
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
  /** Where in the input the fault is, as a path such as `items.3.name`. */
  field?: string;
  /** Foreign text for the caller to read, such as a hook's output. It may hold anything, so it is never recorded. */
  said?: string | undefined;
} & (Reasoned | { reason?: undefined; details?: undefined });

/** The one error class of Colonnade. Its message is safe to show: it never holds a secret or a stored value. */
export class ColonnadeError extends Error {
  override readonly name = 'ColonnadeError';
  readonly code: ErrorCode;
  readonly field: string | undefined;
  readonly said: string | undefined;
  /** Refines the code. An error that rewords its `cause` inherits the cause's reason and details. */
  readonly reason: ErrorReason | undefined;
  readonly details: Reasoned['details'];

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
    return RETRYABLE.has(this.code);
  }
}

/** The details of an error that has this reason, or undefined for anything else. */
export function detailsOf<R extends ErrorReason>(thrown: unknown, reason: R): ErrorDetails<R> | undefined {
  if (!(thrown instanceof ColonnadeError) || thrown.reason !== reason) return undefined;
  return (thrown.details ?? {}) as ErrorDetails<R>;
}

/** The reason and details of an error, as options for another one. */
export function reasonOf({ reason, details }: ColonnadeError): Reasoned | undefined {
  return reason && ({ reason, details } as Reasoned);
}

/** The options of an error about a record that does not exist. */
export function missing(kind: string, field?: string): ErrorOptions {
  return { reason: 'missing', details: { kind }, field };
}

export function isErrorCode(text: unknown): text is ErrorCode {
  return typeof text === 'string' && (ERROR_CODES as readonly string[]).includes(text);
}

/** Turns anything thrown into a ColonnadeError; what is not ours becomes `internal` with the original as cause. */
export function toColonnadeError(thrown: unknown): ColonnadeError {
  if (thrown instanceof ColonnadeError) return thrown;
  return new ColonnadeError('internal', 'an unexpected fault; the service log has the details', {
    cause: thrown,
  });
}
