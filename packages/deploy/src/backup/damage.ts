import { ColonnadeError } from '@colonnade/contracts';

/** What SQLite, nats-server, gzip and tar say about broken content. Their error codes are the same as for a full disk. */
const BROKEN_CONTENT =
  /is corrupt|is not a database|not an estate|no such (?:table|column)|corrupt input|restore failed: EOF|crc mismatch|invalid tar header|unexpected (?:EOF|end of file)|not in gzip format|invalid compressed data|does not look like a tar archive|truncated (?:gzip|tar)|unrecognized archive format/iu;

/** The error of a check that has found the backup damaged. */
export function damage(what: string): ColonnadeError {
  return new ColonnadeError('unprocessable', what);
}

/**
 * Whether an error shows that a backup is damaged. Any other error, known or not, may come from this machine,
 * and says nothing about the backup.
 */
export function isDamage(thrown: unknown): boolean {
  if (isSystemError(thrown)) return false;
  if (thrown instanceof ColonnadeError && thrown.code === 'unprocessable') return true;
  return thrown instanceof SyntaxError || namesBrokenContent(thrown);
}

function namesBrokenContent(thrown: unknown): boolean {
  return thrown instanceof Error && (BROKEN_CONTENT.test(thrown.message) || namesBrokenContent(thrown.cause));
}

/** Whether a call of the operating system has failed, here or in a cause. */
export function isSystemError(thrown: unknown): boolean {
  return thrown instanceof Error && ('syscall' in thrown || isSystemError(thrown.cause));
}
