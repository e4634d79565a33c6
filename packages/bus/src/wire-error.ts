import {
  ColonnadeError,
  clipText,
  decode,
  type ErrorCode,
  encode,
  getErrorReason,
  isErrorCode,
  parseErrorReason,
  type ReasonWithDetails,
  toTolerantSchema,
  zWireError,
} from '@colonnade/contracts';
import { headers as createHeaders, errors, type MsgHdrs } from '@nats-io/transport-node';

/** The error headers of the NATS micro protocol: one holds a number, and the other the stable error code. */
const HEADER_CODE = 'Nats-Service-Error-Code';
const HEADER_ERROR = 'Nats-Service-Error';
/** The reason and details, as percent-encoded JSON. */
const HEADER_REASON = 'Colonnade-Error-Reason';

const CLIENT_ERROR_CODES: ReadonlySet<ErrorCode> = new Set([
  'bad_request',
  'unprocessable',
  'unauthorized',
  'forbidden',
  'not_found',
  'unknown_master',
  'unknown_minion',
  'already_exists',
  'conflict',
  'value_invalid',
  'too_large',
  'rate_limited',
  'kms_refused',
  'kid_unknown',
  'decrypt_failed',
]);

/** The micro protocol's numeric code: 400 for client errors and 500 for server errors. */
export function toMicroErrorCode(code: ErrorCode): number {
  return CLIENT_ERROR_CODES.has(code) ? 400 : 500;
}

export function encodeErrorBody(error: ColonnadeError): Uint8Array {
  return encode(zWireError, { code: error.code, message: clipText(error.message, 2048) });
}

export function buildErrorHeaders(error: ColonnadeError): MsgHdrs {
  const headers = createHeaders();
  if (error.reason) headers.set(HEADER_REASON, encodeURIComponent(JSON.stringify(getErrorReason(error))));
  return headers;
}

function readReasonHeader(headers: MsgHdrs | undefined): ReasonWithDetails | undefined {
  const text = headers?.get(HEADER_REASON);
  return text ? parseErrorReason(JSON.parse(decodeURIComponent(text))) : undefined;
}

/** Returns the error in a server's answer, or undefined if the request succeeded. */
export function readWireError(headers: MsgHdrs | undefined, data: Uint8Array): ColonnadeError | undefined {
  const text = headers?.get(HEADER_ERROR);
  if (!text && !headers?.get(HEADER_CODE)) return undefined;
  try {
    const body = decode(toTolerantSchema(zWireError, 'drop'), data);
    return new ColonnadeError(body.code, body.message, readReasonHeader(headers));
  } catch {
    return new ColonnadeError(
      text !== undefined && isErrorCode(text) ? text : 'internal',
      'the service answered with an error',
    );
  }
}

/** Whether NATS found no subscriber. No process has seen the message then, so sending it again is safe. */
export function isNoResponders(error: unknown): boolean {
  return (
    error instanceof errors.NoRespondersError ||
    (error instanceof errors.RequestError && error.isNoResponders())
  );
}

/** Whether the request was denied by the server's permissions. */
export function isNotPermitted(error: unknown): boolean {
  return [error, (error as Error | undefined)?.cause].some(
    (candidate) => candidate instanceof errors.PermissionViolationError,
  );
}

/** Whether the request timed out. The message may still have arrived. */
export function isTimeout(error: unknown): boolean {
  return (
    error instanceof errors.TimeoutError ||
    (error instanceof Error && error.cause instanceof errors.TimeoutError)
  );
}

/** Converts a NATS client error to a ColonnadeError. Anything unrecognized becomes `bus_unavailable`. */
export function fromNatsError(error: unknown, label: string): ColonnadeError {
  if (error instanceof ColonnadeError) return error;
  if (isNoResponders(error)) {
    return new ColonnadeError(
      'unavailable',
      `${label}: no service answers; check that it runs and reaches NATS`,
      { cause: error },
    );
  }
  if (isTimeout(error)) {
    return new ColonnadeError('unavailable', `${label}: no answer within the time budget`, { cause: error });
  }
  return new ColonnadeError('bus_unavailable', `${label}: the bus could not deliver the message`, {
    cause: error,
  });
}
