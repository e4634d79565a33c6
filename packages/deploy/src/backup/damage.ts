import { ColonnadeError } from '@colonnade/contracts';

/**
 * The messages that SQLite, nats-server, gzip and tar print for corrupt input. Their error codes do not distinguish
 * corruption from a full disk.
 */
const CORRUPTION_PATTERN =
  /is corrupt|is not a database|not an estate|no such (?:table|column)|corrupt input|restore failed: EOF|crc mismatch|invalid tar header|unexpected (?:EOF|end of file)|not in gzip format|invalid compressed data|does not look like a tar archive|truncated (?:gzip|tar)|unrecognized archive format/iu;

export function createDamageError(message: string): ColonnadeError {
  return new ColonnadeError('unprocessable', message);
}

/**
 * Whether an error proves that a backup is damaged. Any other error may be a problem with this machine, and says
 * nothing about the backup.
 */
export function isDamageError(error: unknown): boolean {
  if (isSystemError(error)) return false;
  if (error instanceof ColonnadeError && error.code === 'unprocessable') return true;
  return error instanceof SyntaxError || mentionsCorruption(error);
}

function mentionsCorruption(error: unknown): boolean {
  return (
    error instanceof Error && (CORRUPTION_PATTERN.test(error.message) || mentionsCorruption(error.cause))
  );
}

/** Whether the error, or any of its causes, is a failed system call. */
export function isSystemError(error: unknown): boolean {
  return error instanceof Error && ('syscall' in error || isSystemError(error.cause));
}
