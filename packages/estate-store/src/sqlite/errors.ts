import type { ReasonWithDetails } from '@colonnade/contracts';
import { ColonnadeError, type ErrorCode, getErrorReason } from '@colonnade/contracts/basics';
import { HeldError } from '../rules/protection.ts';

/** SQLite's primary result codes (https://sqlite.org/rescode.html) for a temporary failure or an unusable file. */
const UNAVAILABLE_MESSAGES = new Map<number, string>([
  [3, 'access to the estate file is denied'],
  [5, 'the estate file is locked by another writer'],
  [6, 'the estate file is locked'],
  [7, 'the estate store is out of memory'],
  [8, 'the estate file is read-only'],
  [9, 'the operation was interrupted'],
  [10, 'a disk I/O error occurred on the estate file'],
  [11, 'the estate file is corrupt'],
  [13, 'the disk that holds the estate file is full'],
  [14, 'the estate file cannot be opened'],
  [15, 'the estate file cannot be locked'],
  [17, "the estate file's schema changed during the operation"],
  [22, 'the estate file needs a feature this host lacks'],
  [23, 'access to the estate file is denied'],
  [26, 'the estate file is not a database'],
]);

const CORRUPT_CODES = [11, 26];
const LOCKED_CODES = [5, 6, 15];
const UNWRITABLE_CODES = [3, 8, 10, 13, 23];

export const CONSTRAINT_PRIMARYKEY = 1555;
export const CONSTRAINT_UNIQUE = 2067;

/**
 * Converts anything thrown inside the adapter into a ColonnadeError. Our own errors pass through. SQLite and file
 * system failures become `unavailable`, a unique key violation becomes `already_exists`, and the rest `internal`.
 */
export function toStoreError(error: unknown): ColonnadeError {
  if (error instanceof ColonnadeError) return error;
  const { code, message } = classify(error);
  return new ColonnadeError(code, message, { cause: error, ...findReason(error) });
}

function findReason(error: unknown): ReasonWithDetails | undefined {
  const primaryCode = Number(readFields(error).errcode) & 0xff;
  if (LOCKED_CODES.includes(primaryCode)) return { reason: 'store_locked' };
  return UNWRITABLE_CODES.includes(primaryCode) ? { reason: 'store_unwritable' } : undefined;
}

/** @throws ColonnadeError in place of any error from `run` */
export function withStoreErrors<T>(run: () => T): T {
  try {
    return run();
  } catch (error) {
    throw toStoreError(error);
  }
}

function classify(error: unknown): { code: ErrorCode; message: string } {
  const { errcode, code } = readFields(error);
  if (typeof errcode === 'number') {
    if (errcode === CONSTRAINT_UNIQUE || errcode === CONSTRAINT_PRIMARYKEY) {
      return { code: 'already_exists', message: 'a record with this key already exists' };
    }
    const reason = UNAVAILABLE_MESSAGES.get(errcode & 0xff);
    if (reason !== undefined) return { code: 'unavailable', message: reason };
    return { code: 'internal', message: `the estate store failed (SQLite ${errcode})` };
  }
  if (typeof code === 'string' && /^E[A-Z0-9]+$/u.test(code) && !code.startsWith('ERR_')) {
    return { code: 'unavailable', message: `the estate file cannot be accessed (${code})` };
  }
  if (code === 'ERR_INVALID_STATE') return { code: 'unavailable', message: 'the estate store is closed' };
  return { code: 'internal', message: 'an unexpected error in the estate store' };
}

function readFields(error: unknown): { errcode?: unknown; code?: unknown } {
  return typeof error === 'object' && error !== null ? error : {};
}

/** Goes by the message, because that is all that an error keeps on its way from the writer's thread. */
export function isCorruption(error: unknown): boolean {
  return (
    error instanceof Error && CORRUPT_CODES.some((code) => UNAVAILABLE_MESSAGES.get(code) === error.message)
  );
}

export function isDuplicateKey(error: unknown): boolean {
  return [CONSTRAINT_PRIMARYKEY, CONSTRAINT_UNIQUE].includes(Number(readFields(error).errcode));
}

/** An error as plain data for passing between threads, because a structured clone would lose its class. */
export type PackedError = {
  code: ErrorCode;
  message: string;
  field: string | undefined;
  cause: string | undefined;
  why: ReasonWithDetails | undefined;
};

export function packError(error: unknown): PackedError {
  const storeError = toStoreError(error);
  const { code, message, field, cause } = storeError;
  return {
    code,
    message,
    field,
    why: getErrorReason(storeError),
    cause: cause instanceof Error ? cause.message : undefined,
  };
}

export function unpackError(packed: PackedError): ColonnadeError {
  if (packed.why?.reason === 'held') return new HeldError(packed.why.details.protections);
  return new ColonnadeError(packed.code, packed.message, {
    ...packed.why,
    ...(packed.field === undefined ? {} : { field: packed.field }),
    ...(packed.cause === undefined ? {} : { cause: new Error(packed.cause) }),
  });
}
