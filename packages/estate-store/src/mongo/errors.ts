import { ColonnadeError, type ErrorCode } from '@colonnade/contracts';
import { MongoError, MongoNetworkError, MongoServerError, MongoServerSelectionError } from 'mongodb';

const UNAUTHORIZED = 13;
const AUTHENTICATION_FAILED = 18;
/** Atlas's proxy gives all of its own errors this code. */
const ATLAS_ERROR = 8000;
const DUPLICATE_KEY = 11000;
const WRITE_CONFLICT = 112;
const LOCK_TIMEOUT = 24;
const MAX_TIME_EXPIRED = 50;
/** The operation's session was killed, for example by another writer that had waited too long. */
const INTERRUPTED = 11601;

export const INDEX_CONFLICT_MESSAGE =
  "another program's index has different options and conflicts with one of Colonnade's: ask its owner to change it, or choose another database";

/** TransactionTooLarge, TransactionTooLargeForCache. */
const TOO_LARGE_CODES = [257, 388];
const NO_SUCH_TRANSACTION = 251;
const LIFETIME_EXCEEDED = 290;
const ABORTED_CODES = [NO_SUCH_TRANSACTION, LIFETIME_EXCEEDED];

export const TRANSACTION_TOO_LARGE_MESSAGE =
  "the change is too large for one MongoDB transaction, so nothing was written: import it in smaller parts, or raise MongoDB's cache size and transactionLifetimeLimitSeconds";

/** Server error codes (from MongoDB's error_codes.yml) that a retry cannot fix, and the errors that they map to. */
const ERRORS_BY_CODE = new Map<number, { code: ErrorCode; message: string }>([
  [UNAUTHORIZED, { code: 'misconfigured', message: 'the MongoDB user lacks a privilege: check its role' }],
  [
    ATLAS_ERROR,
    {
      code: 'misconfigured',
      message: "Atlas refused the operation: check the cluster's limits and the user in its console",
    },
  ],
  [
    AUTHENTICATION_FAILED,
    {
      code: 'misconfigured',
      message:
        "the database rejected the user name or password: check them, and that the URL's authSource names the user's database",
    },
  ],
  [73, { code: 'misconfigured', message: 'the database or collection name is invalid' }],
  [85, { code: 'misconfigured', message: INDEX_CONFLICT_MESSAGE }],
  [86, { code: 'misconfigured', message: INDEX_CONFLICT_MESSAGE }],
  [10334, { code: 'too_large', message: 'a document would exceed the size limit of the database' }],
  [17419, { code: 'too_large', message: 'a document would exceed the size limit of the database' }],
  [17420, { code: 'too_large', message: 'a document would exceed the size limit of the database' }],
  ...TOO_LARGE_CODES.map(
    (code) => [code, { code: 'too_large', message: TRANSACTION_TOO_LARGE_MESSAGE }] as const,
  ),
  [DUPLICATE_KEY, { code: 'already_exists', message: 'a record with this key already exists' }],
]);

/** Error codes that mean the operation may succeed later, or on another member. */
const UNAVAILABLE_CODES: ReadonlySet<number> = new Set([
  6, 7, 24, 50, 64, 75, 79, 89, 91, 112, 134, 189, 202, 225, 234, 239, 246, 251, 262, 290, 317, 365, 9001,
  10058, 10107, 11600, 11601, 11602, 13388, 13435, 13436, 14031,
]);

/** Node.js error codes for files that the driver reads itself. Those are always TLS files. */
const FILE_ERROR_CODE = /^(?:ENOENT|EACCES|EPERM|EISDIR|ENOTDIR|ERR_OSSL_\w+)$/u;
const NETWORK_ERROR_CODE = /^(?:E[A-Z]+|ERR_STREAM_\w+|ERR_SOCKET_\w+)$/u;

/** Driver errors that indicate a bug in our code. All other driver errors are connection problems. */
const PROGRAMMING_ERRORS: ReadonlySet<string> = new Set([
  'MongoInvalidArgumentError',
  'MongoParseError',
  'MongoMissingDependencyError',
  'MongoTransactionError',
  'MongoCompatibilityError',
  'MongoBatchReExecutionError',
  'MongoTailableCursorError',
]);

/**
 * Converts anything thrown inside the adapter into a ColonnadeError. Our own errors pass through, and temporary server
 * or network failures become `unavailable`. The server's messages are dropped because they quote keys and documents.
 */
export function toMongoStoreError(error: unknown): ColonnadeError {
  if (error instanceof ColonnadeError) return error;
  const driverError = unwrapBulkError(error);
  const { code, message } = classify(driverError);
  const cause = toSafeCause(driverError);
  return new ColonnadeError(
    code,
    message,
    isLoginRefused(driverError) ? { cause, reason: 'not_set_up' } : { cause },
  );
}

/** Explains a failed first connection over TLS. MongoDB hangs up on a client without a certificate, and gives no reason. */
export function withTlsAdvice(error: unknown): unknown {
  if (!(error instanceof MongoServerSelectionError)) return error;
  const message =
    'the database cannot be reached: if it is running, check its address, its CA, and whether it requires a client certificate';
  return new ColonnadeError('unavailable', message, { cause: toSafeCause(error) });
}

/** Unwraps the network error of a bulk write, which the driver misreports as a server error. */
function unwrapBulkError(error: unknown): unknown {
  if (!(error instanceof MongoServerError) || error.code !== undefined) return error;
  return error.errorResponse instanceof MongoError ? error.errorResponse : error;
}

function classify(error: unknown): { code: ErrorCode; message: string } {
  if (error instanceof MongoServerError) {
    const knownError = ERRORS_BY_CODE.get(getErrorCode(error));
    if (knownError !== undefined) return knownError;
    if (UNAVAILABLE_CODES.has(getErrorCode(error)) || isTransient(error) || isCommitUnknown(error)) {
      return { code: 'unavailable', message: 'the database is temporarily unavailable: try again later' };
    }
    return { code: 'internal', message: `the database failed (${String(error.code)})` };
  }
  if (error instanceof MongoError && !PROGRAMMING_ERRORS.has(error.name)) {
    return { code: 'unavailable', message: 'the database cannot be reached' };
  }
  const { code } = (error ?? {}) as { code?: unknown };
  if (typeof code !== 'string')
    return { code: 'internal', message: 'an unexpected error in the estate store' };
  if (FILE_ERROR_CODE.test(code)) {
    return { code: 'misconfigured', message: `the MongoDB TLS files cannot be used (${code})` };
  }
  // The driver wraps network errors, except when a connection breaks while it is being established.
  if (NETWORK_ERROR_CODE.test(code))
    return { code: 'unavailable', message: 'the database cannot be reached' };
  return { code: 'internal', message: 'an unexpected error in the estate store' };
}

/** Returns a cause that is safe to log: it never includes a document, a key or the server's message about them. */
function toSafeCause(error: unknown): Error {
  if (error instanceof MongoServerError) {
    return new Error(`${error.codeName ?? error.name} (${String(error.code)})`);
  }
  return error instanceof Error ? new Error(`${error.name}: ${error.message}`) : new Error('not an error');
}

/**
 * Whether the whole transaction can be retried. The error label is not enough: the driver omits it if the connection
 * was already dropped, and the server omits it if the session was killed.
 */
function isTransient(error: unknown): boolean {
  if (unwrapBulkError(error) instanceof MongoNetworkError || getErrorCode(error) === INTERRUPTED) return true;
  return error instanceof MongoError && error.hasErrorLabel('TransientTransactionError');
}

/** Whether the outcome of the commit is unknown. The commit can then be retried. */
export function isCommitUnknown(error: unknown): boolean {
  if (error instanceof MongoNetworkError || getErrorCode(error) === INTERRUPTED) return true;
  return error instanceof MongoError && error.hasErrorLabel('UnknownTransactionCommitResult');
}

/** Another transaction has written the same document. */
export function isWriteConflict(error: unknown): boolean {
  return [WRITE_CONFLICT, LOCK_TIMEOUT].includes(getErrorCode(error));
}

/** Whether the server ended the transaction mid-operation because it was too old. The driver does not retry this. */
export function isTransactionExpired(error: unknown): boolean {
  return getErrorCode(error) === LIFETIME_EXCEEDED;
}

/** Whether the server aborted the transaction, as it does after a minute. */
export function isTransactionAborted(error: unknown): boolean {
  return ABORTED_CODES.includes(getErrorCode(error));
}

/** Returns the fields of the unique index that an insert violated, or undefined for any other error. */
export function getDuplicateKeyFields(error: unknown): readonly string[] | undefined {
  if (getErrorCode(error) !== DUPLICATE_KEY) return undefined;
  return Object.keys((error as { keyPattern?: object }).keyPattern ?? {});
}

/** On collections that preserve number types, the driver returns the code as an Int32. */
function getErrorCode(error: unknown): number {
  if (!(error instanceof MongoServerError)) return Number.NaN;
  const code = Number(error.code);
  if (code !== ATLAS_ERROR) return code;
  if (/bad auth|authentication failed/iu.test(error.message)) return AUTHENTICATION_FAILED;
  return error.message.includes('not allowed to do action') ? UNAUTHORIZED : code;
}

export const isTimeLimitExceeded = (error: unknown): boolean => getErrorCode(error) === MAX_TIME_EXPIRED;

export const isUnauthorized = (error: unknown): boolean => getErrorCode(error) === UNAUTHORIZED;

export const isLoginRefused = (error: unknown): boolean => getErrorCode(error) === AUTHENTICATION_FAILED;

/** Waits for a client to connect, and gives Atlas's refusal the code that MongoDB's own would have. */
export async function waitForLogin(connecting: Promise<unknown>): Promise<void> {
  await connecting.catch((error: unknown) => {
    throw getErrorCode(error) === ATLAS_ERROR ? new MongoServerError({ code: AUTHENTICATION_FAILED }) : error;
  });
}

/** Handles the failure of an optional command, which a role or a hosted server may not allow. */
export function ignoreServerError(error: unknown): undefined {
  if (error instanceof MongoServerError) return undefined;
  throw error;
}

const STALE_READ = Symbol('outdated');

/**
 * The error for a read that missed an acknowledged write. This can happen on a primary that does not know it has been
 * replaced.
 */
export function staleReadError(): ColonnadeError {
  return new ColonnadeError('unavailable', 'the database returned stale data: try again', {
    cause: STALE_READ,
  });
}

/** The error for a write that may or may not have taken place. */
export function unconfirmedWriteError(cause?: unknown): ColonnadeError {
  const message =
    'the database did not confirm the write, but may have applied it: check before you repeat it';
  return new ColonnadeError('unavailable', message, { cause });
}

export function isRetryable(error: unknown): boolean {
  return isTransient(error) || (error instanceof ColonnadeError && error.cause === STALE_READ);
}
