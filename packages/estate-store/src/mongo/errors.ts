import { ColonnadeError, type ErrorCode } from '@colonnade/contracts';
import { MongoError, MongoNetworkError, MongoServerError, MongoServerSelectionError } from 'mongodb';

const UNAUTHORIZED = 13;
const AUTHENTICATION_FAILED = 18;
/** Atlas's proxy gives all of its own errors this code. */
const ATLAS_ERROR = 8000;
const DUPLICATE_KEY = 11000;
const WRITE_CONFLICT = 112;
const LOCK_TIMEOUT = 24;
/** The operation's session was killed, for example by another writer that had waited too long. */
const INTERRUPTED = 11601;

export const OTHER_INDEX =
  "another program's index has different options and conflicts with one of Colonnade's: ask its owner to change it, or choose another database";

/** TransactionTooLarge, TransactionTooLargeForCache. */
const TOO_LARGE = [257, 388];
const NO_SUCH_TRANSACTION = 251;
const LIFETIME_EXCEEDED = 290;
const ABORTED = [NO_SUCH_TRANSACTION, LIFETIME_EXCEEDED];

export const TOO_MUCH =
  "the change is too large for one MongoDB transaction, so nothing was written: import it in smaller parts, or raise MongoDB's cache size and transactionLifetimeLimitSeconds";

/** Server error codes (from MongoDB's error_codes.yml) that a retry cannot fix, and the errors that they map to. */
const BY_CODE = new Map<number, { code: ErrorCode; message: string }>([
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
  [85, { code: 'misconfigured', message: OTHER_INDEX }],
  [86, { code: 'misconfigured', message: OTHER_INDEX }],
  [10334, { code: 'too_large', message: 'a document would exceed the size limit of the database' }],
  [17419, { code: 'too_large', message: 'a document would exceed the size limit of the database' }],
  [17420, { code: 'too_large', message: 'a document would exceed the size limit of the database' }],
  ...TOO_LARGE.map((code) => [code, { code: 'too_large', message: TOO_MUCH }] as const),
  [DUPLICATE_KEY, { code: 'already_exists', message: 'a record with this key already exists' }],
]);

/** Error codes that mean the operation may succeed later, or on another member. */
const UNAVAILABLE: ReadonlySet<number> = new Set([
  ...[6, 7, 24, 50, 64, 75, 79, 89, 91, 112, 134, 189, 202, 225, 234, 239, 246, 251, 262, 290, 317, 365],
  ...[9001, 10058, 10107, 11600, 11601, 11602, 13388, 13435, 13436, 14031],
]);

/** Node.js error codes for files that the driver reads itself. Those are always TLS files. */
const FAULT_OF_FILES = /^(?:ENOENT|EACCES|EPERM|EISDIR|ENOTDIR|ERR_OSSL_\w+)$/u;
const FAULT_OF_NETWORK = /^(?:E[A-Z]+|ERR_STREAM_\w+|ERR_SOCKET_\w+)$/u;

/** Driver errors that indicate a bug in our code. All other driver errors are connection problems. */
const PROGRAMMING_ERRORS: ReadonlySet<string> = new Set([
  ...['MongoInvalidArgumentError', 'MongoParseError', 'MongoMissingDependencyError', 'MongoTransactionError'],
  ...['MongoCompatibilityError', 'MongoBatchReExecutionError', 'MongoTailableCursorError'],
]);

/**
 * Converts anything thrown inside the adapter into a ColonnadeError. Our own errors pass through, and temporary server
 * or network failures become `unavailable`. The server's messages are dropped because they quote keys and documents.
 */
export function toMongoStoreError(thrown: unknown): ColonnadeError {
  if (thrown instanceof ColonnadeError) return thrown;
  const fault = unwrapBulkError(thrown);
  const { code, message } = classify(fault);
  const cause = describe(fault);
  return new ColonnadeError(
    code,
    message,
    isLoginRefused(fault) ? { cause, reason: 'not_set_up' } : { cause },
  );
}

/** Explains a failed first connection over TLS. MongoDB hangs up on a client without a certificate, and gives no reason. */
export function withTlsAdvice(thrown: unknown): unknown {
  if (!(thrown instanceof MongoServerSelectionError)) return thrown;
  const message =
    'the database cannot be reached: if it is running, check its address, its CA, and whether it requires a client certificate';
  return new ColonnadeError('unavailable', message, { cause: describe(thrown) });
}

/** Unwraps the network error of a bulk write, which the driver misreports as a server error. */
function unwrapBulkError(thrown: unknown): unknown {
  if (!(thrown instanceof MongoServerError) || thrown.code !== undefined) return thrown;
  return thrown.errorResponse instanceof MongoError ? thrown.errorResponse : thrown;
}

function classify(thrown: unknown): { code: ErrorCode; message: string } {
  if (thrown instanceof MongoServerError) {
    const known = BY_CODE.get(codeOf(thrown));
    if (known !== undefined) return known;
    if (UNAVAILABLE.has(codeOf(thrown)) || isTransient(thrown) || isCommitUnknown(thrown)) {
      return { code: 'unavailable', message: 'the database is temporarily unavailable: try again later' };
    }
    return { code: 'internal', message: `the database failed (${String(thrown.code)})` };
  }
  if (thrown instanceof MongoError && !PROGRAMMING_ERRORS.has(thrown.name)) {
    return { code: 'unavailable', message: 'the database cannot be reached' };
  }
  const { code } = (thrown ?? {}) as { code?: unknown };
  if (typeof code !== 'string')
    return { code: 'internal', message: 'an unexpected error in the estate store' };
  if (FAULT_OF_FILES.test(code)) {
    return { code: 'misconfigured', message: `the MongoDB TLS files cannot be used (${code})` };
  }
  // The driver wraps network errors, except when a connection breaks while it is being established.
  if (FAULT_OF_NETWORK.test(code)) return { code: 'unavailable', message: 'the database cannot be reached' };
  return { code: 'internal', message: 'an unexpected error in the estate store' };
}

/** Returns a cause that is safe to log: it never includes a document, a key or the server's message about them. */
function describe(thrown: unknown): Error {
  if (thrown instanceof MongoServerError) {
    return new Error(`${thrown.codeName ?? thrown.name} (${String(thrown.code)})`);
  }
  return thrown instanceof Error ? new Error(`${thrown.name}: ${thrown.message}`) : new Error('not an error');
}

/**
 * Whether the whole transaction can be retried. The error label is not enough: the driver omits it if the connection
 * was already dropped, and the server omits it if the session was killed.
 */
function isTransient(thrown: unknown): boolean {
  if (unwrapBulkError(thrown) instanceof MongoNetworkError || codeOf(thrown) === INTERRUPTED) return true;
  return thrown instanceof MongoError && thrown.hasErrorLabel('TransientTransactionError');
}

/** Whether the outcome of the commit is unknown. The commit can then be retried. */
export function isCommitUnknown(thrown: unknown): boolean {
  if (thrown instanceof MongoNetworkError || codeOf(thrown) === INTERRUPTED) return true;
  return thrown instanceof MongoError && thrown.hasErrorLabel('UnknownTransactionCommitResult');
}

/** Another transaction has written the same document. */
export function isConflict(thrown: unknown): boolean {
  return [WRITE_CONFLICT, LOCK_TIMEOUT].includes(codeOf(thrown));
}

/** Whether the server ended the transaction mid-operation because it was too old. The driver does not retry this. */
export function isOverdue(thrown: unknown): boolean {
  return codeOf(thrown) === LIFETIME_EXCEEDED;
}

/** Whether the server aborted the transaction, as it does after a minute. */
export function isAborted(thrown: unknown): boolean {
  return ABORTED.includes(codeOf(thrown));
}

/** Returns the fields of the unique index that an insert violated, or undefined for any other error. */
export function duplicateKeyFields(thrown: unknown): readonly string[] | undefined {
  if (codeOf(thrown) !== DUPLICATE_KEY) return undefined;
  return Object.keys((thrown as { keyPattern?: object }).keyPattern ?? {});
}

/** On collections that preserve number types, the driver returns the code as an Int32. */
function codeOf(thrown: unknown): number {
  if (!(thrown instanceof MongoServerError)) return Number.NaN;
  const code = Number(thrown.code);
  if (code !== ATLAS_ERROR) return code;
  if (/bad auth|authentication failed/iu.test(thrown.message)) return AUTHENTICATION_FAILED;
  return thrown.message.includes('not allowed to do action') ? UNAUTHORIZED : code;
}

export const isUnauthorized = (thrown: unknown): boolean => codeOf(thrown) === UNAUTHORIZED;

export const isLoginRefused = (thrown: unknown): boolean => codeOf(thrown) === AUTHENTICATION_FAILED;

/** Waits for a client to connect, and gives Atlas's refusal the code that MongoDB's own would have. */
export async function atLogin(connecting: Promise<unknown>): Promise<void> {
  await connecting.catch((thrown: unknown) => {
    throw codeOf(thrown) === ATLAS_ERROR ? new MongoServerError({ code: AUTHENTICATION_FAILED }) : thrown;
  });
}

/** Handles the failure of an optional command, which a role or a hosted server may not allow. */
export function ignoreRefusal(thrown: unknown): undefined {
  if (thrown instanceof MongoServerError) return undefined;
  throw thrown;
}

const OUTDATED = Symbol('outdated');

/**
 * The error for a read that missed an acknowledged write. This can happen on a primary that does not know it has been
 * replaced.
 */
export function outdated(): ColonnadeError {
  return new ColonnadeError('unavailable', 'the database returned stale data: try again', {
    cause: OUTDATED,
  });
}

/** The error for a write that may or may not have taken place. */
export function undecided(cause?: unknown): ColonnadeError {
  const why = 'the database did not confirm the write, but may have applied it: check before you repeat it';
  return new ColonnadeError('unavailable', why, { cause });
}

export function isWorthRetrying(thrown: unknown): boolean {
  return isTransient(thrown) || (thrown instanceof ColonnadeError && thrown.cause === OUTDATED);
}
