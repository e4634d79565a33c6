import { ColonnadeError, type ErrorCode } from '@colonnade/contracts';
import { MongoError, MongoNetworkError, MongoServerError } from 'mongodb';

const DUPLICATE_KEY = 11000;
const WRITE_CONFLICT = 112;
const LOCK_TIMEOUT = 24;
/** Somebody has ended the session of an operation that was under way, as another writer does that waits for too long. */
const INTERRUPTED = 11601;

export const OTHER_INDEX =
  'an index of another program, with other options, conflicts with an index of Colonnade: drop it';

/** TransactionTooLarge, TransactionTooLargeForCache. */
const TOO_LARGE = [257, 388];
const NO_SUCH_TRANSACTION = 251;
const LIFETIME_EXCEEDED = 290;
const ABORTED = [NO_SUCH_TRANSACTION, LIFETIME_EXCEEDED];

export const TOO_MUCH =
  "this is too much for one transaction of MongoDB, and nothing was written: import it in smaller parts, or raise MongoDB's cache and transactionLifetimeLimitSeconds";

/** Codes of the server (its error_codes.yml) that no retry mends, with what they become. */
const BY_CODE = new Map<number, { code: ErrorCode; message: string }>([
  [13, { code: 'misconfigured', message: 'the MongoDB user lacks a privilege: check its role' }],
  [18, { code: 'misconfigured', message: 'the database refuses the user or the password' }],
  [73, { code: 'misconfigured', message: 'the name of a database or collection cannot be used' }],
  [85, { code: 'misconfigured', message: OTHER_INDEX }],
  [86, { code: 'misconfigured', message: OTHER_INDEX }],
  [10334, { code: 'too_large', message: 'a document would exceed the size limit of the database' }],
  [17419, { code: 'too_large', message: 'a document would exceed the size limit of the database' }],
  [17420, { code: 'too_large', message: 'a document would exceed the size limit of the database' }],
  ...TOO_LARGE.map((code) => [code, { code: 'too_large', message: TOO_MUCH }] as const),
  [DUPLICATE_KEY, { code: 'already_exists', message: 'a record with this key exists' }],
]);

/** Codes by which the server says: not now, or not here. */
const UNAVAILABLE: ReadonlySet<number> = new Set([
  ...[6, 7, 24, 50, 64, 75, 79, 89, 91, 112, 134, 189, 202, 225, 234, 239, 246, 251, 262, 290, 317, 365],
  ...[9001, 10058, 10107, 11600, 11601, 11602, 13388, 13435, 13436, 14031],
]);

/** Codes of Node.js about files that the driver reads itself, which are those of TLS. */
const FAULT_OF_FILES = /^(?:ENOENT|EACCES|EPERM|EISDIR|ENOTDIR|ERR_OSSL_\w+)$/u;
const FAULT_OF_NETWORK = /^(?:E[A-Z]+|ERR_STREAM_\w+|ERR_SOCKET_\w+)$/u;

/** The driver's errors that mean a mistake of ours. All its other errors concern the connection. */
const FAULTS_OF_OURS: ReadonlySet<string> = new Set([
  ...['MongoInvalidArgumentError', 'MongoParseError', 'MongoMissingDependencyError', 'MongoTransactionError'],
  ...['MongoCompatibilityError', 'MongoBatchReExecutionError', 'MongoTailableCursorError'],
]);

/**
 * Turns anything thrown below the adapter's edge into a ColonnadeError: ours stay, what the server or the way to it
 * cannot do now becomes `unavailable`. Messages of the server are dropped, since they repeat keys and documents.
 */
export function toMongoStoreError(thrown: unknown): ColonnadeError {
  if (thrown instanceof ColonnadeError) return thrown;
  const fault = beneath(thrown);
  const { code, message } = classify(fault);
  return new ColonnadeError(code, message, { cause: describe(fault) });
}

/** The driver reports a bulk write that lost its connection as an answer of the server, which it is not. */
function beneath(thrown: unknown): unknown {
  if (!(thrown instanceof MongoServerError) || thrown.code !== undefined) return thrown;
  return thrown.errorResponse instanceof MongoError ? thrown.errorResponse : thrown;
}

function classify(thrown: unknown): { code: ErrorCode; message: string } {
  if (thrown instanceof MongoServerError) {
    const known = BY_CODE.get(codeOf(thrown));
    if (known !== undefined) return known;
    if (UNAVAILABLE.has(codeOf(thrown)) || isTransient(thrown) || isCommitUnknown(thrown)) {
      return { code: 'unavailable', message: 'the database cannot do this now: try again later' };
    }
    return { code: 'internal', message: `the database failed (${String(thrown.code)})` };
  }
  if (thrown instanceof MongoError && !FAULTS_OF_OURS.has(thrown.name)) {
    return { code: 'unavailable', message: 'the database cannot be reached' };
  }
  const { code } = (thrown ?? {}) as { code?: unknown };
  if (typeof code !== 'string')
    return { code: 'internal', message: 'an unexpected fault in the estate store' };
  if (FAULT_OF_FILES.test(code)) {
    return { code: 'misconfigured', message: `the TLS files of MongoDB cannot be used (${code})` };
  }
  // The driver wraps what the network says, but not while a connection is being made and breaks in between.
  if (FAULT_OF_NETWORK.test(code)) return { code: 'unavailable', message: 'the database cannot be reached' };
  return { code: 'internal', message: 'an unexpected fault in the estate store' };
}

/** What may be logged of it: never a document, a key or what the server wrote about them. */
function describe(thrown: unknown): Error {
  if (thrown instanceof MongoServerError) {
    return new Error(`${thrown.codeName ?? thrown.name} (${String(thrown.code)})`);
  }
  return thrown instanceof Error ? new Error(`${thrown.name}: ${thrown.message}`) : new Error('not an error');
}

/**
 * The whole transaction may be tried again. The driver sets no label where the connection had been given up before, and the
 * server sets none where the session was ended.
 */
function isTransient(thrown: unknown): boolean {
  if (beneath(thrown) instanceof MongoNetworkError || codeOf(thrown) === INTERRUPTED) return true;
  return thrown instanceof MongoError && thrown.hasErrorLabel('TransientTransactionError');
}

/** The commit may be asked for again; whether it took place is not known. */
export function isCommitUnknown(thrown: unknown): boolean {
  if (thrown instanceof MongoNetworkError || codeOf(thrown) === INTERRUPTED) return true;
  return thrown instanceof MongoError && thrown.hasErrorLabel('UnknownTransactionCommitResult');
}

/** Another transaction has written the same document. */
export function isConflict(thrown: unknown): boolean {
  return [WRITE_CONFLICT, LOCK_TIMEOUT].includes(codeOf(thrown));
}

/** The server ended the transaction during an operation, because it was too old. The driver does not try again. */
export function isOverdue(thrown: unknown): boolean {
  return codeOf(thrown) === LIFETIME_EXCEEDED;
}

/** The server has given a transaction up, as it does after a minute. */
export function isAborted(thrown: unknown): boolean {
  return ABORTED.includes(codeOf(thrown));
}

/** The fields of the unique index that an insert broke; undefined for any other error. */
export function brokenKey(thrown: unknown): readonly string[] | undefined {
  if (codeOf(thrown) !== DUPLICATE_KEY) return undefined;
  return Object.keys((thrown as { keyPattern?: object }).keyPattern ?? {});
}

/** Where numbers keep their kinds, the driver gives the code as an Int32. */
function codeOf(thrown: unknown): number {
  return thrown instanceof MongoServerError ? Number(thrown.code) : Number.NaN;
}

const OUTDATED = Symbol('outdated');

/** What was read misses a write that is acknowledged, as on a primary that has been replaced without noticing. */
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

/** Whether another attempt may well succeed. */
export function isWorthRetrying(thrown: unknown): boolean {
  return isTransient(thrown) || (thrown instanceof ColonnadeError && thrown.cause === OUTDATED);
}
