import { ColonnadeError } from '@colonnade/contracts';

/**
 * The messages that SQLite, nats-server, gzip and tar print for corrupt input. Their error codes do not distinguish
 * corruption from a full disk.
 */
const BROKEN_CONTENT =
  /is corrupt|is not a database|not an estate|no such (?:table|column)|corrupt input|restore failed: EOF|crc mismatch|invalid tar header|unexpected (?:EOF|end of file)|not in gzip format|invalid compressed data|does not look like a tar archive|truncated (?:gzip|tar)|unrecognized archive format/iu;

export function damage(what: string): ColonnadeError {
  return new ColonnadeError('unprocessable', what);
}

/**
 * Whether an error proves that a backup is damaged. Any other error may be a problem with this machine, and says
 * nothing about the backup.
 */
export function isDamage(thrown: unknown): boolean {
  if (isSystemError(thrown)) return false;
  if (thrown instanceof ColonnadeError && thrown.code === 'unprocessable') return true;
  return thrown instanceof SyntaxError || namesBrokenContent(thrown);
}

function namesBrokenContent(thrown: unknown): boolean {
  return thrown instanceof Error && (BROKEN_CONTENT.test(thrown.message) || namesBrokenContent(thrown.cause));
}

/** Whether the error, or any of its causes, is a failed system call. */
export function isSystemError(thrown: unknown): boolean {
  return thrown instanceof Error && ('syscall' in thrown || isSystemError(thrown.cause));
}
