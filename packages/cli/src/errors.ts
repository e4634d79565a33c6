import { ColonnadeError, type ErrorCode } from '@colonnade/contracts';

/** All exit codes. docs/reference/cli.md lists them with their meanings. */
export const EXIT = {
  ok: 0,
  unexpected: 1,
  usage: 2,
  notFound: 3,
  denied: 4,
  conflict: 5,
  unavailable: 6,
  refused: 7,
  differs: 8,
  proposed: 9,
  interrupted: 130,
  brokenPipe: 141,
} as const;

export const EXIT_MEANING: Readonly<Record<keyof typeof EXIT, string>> = {
  ok: 'done',
  unexpected: 'an unexpected error in the CLI or in a service',
  usage: 'an invalid command line, profile or file; nothing was sent',
  notFound: 'the named object does not exist',
  denied: 'the token is missing, invalid or lacks a permission, or time ran out',
  conflict: 'the object already exists, has changed, or is in use; read it again',
  unavailable: 'a service is unreachable or overloaded; try again later',
  refused: 'the content was refused, such as an invalid value, name or size',
  differs: 'a check found a problem, such as an altered audit log or an unreachable service',
  proposed: 'nothing was written yet: a proposal is waiting for approval',
  interrupted: 'interrupted with Ctrl-C',
  brokenPipe: 'the program reading the output closed the pipe',
};

const EXIT_BY_ERROR_CODE: Readonly<Record<ErrorCode, keyof typeof EXIT>> = {
  bad_request: 'refused',
  unprocessable: 'refused',
  method_not_allowed: 'unexpected',
  unauthorized: 'denied',
  forbidden: 'denied',
  not_found: 'notFound',
  unknown_master: 'notFound',
  unknown_minion: 'notFound',
  already_exists: 'conflict',
  conflict: 'conflict',
  precondition_required: 'conflict',
  precondition_failed: 'conflict',
  idempotency_mismatch: 'conflict',
  duplicate: 'conflict',
  in_flight: 'unavailable',
  secret_immutable: 'conflict',
  value_invalid: 'refused',
  too_large: 'refused',
  unsupported_media_type: 'refused',
  overloaded: 'unavailable',
  rate_limited: 'unavailable',
  expired: 'denied',
  key_not_configured: 'unavailable',
  kid_unknown: 'unexpected',
  decrypt_failed: 'unexpected',
  kms_unavailable: 'unavailable',
  kms_refused: 'denied',
  bus_unavailable: 'unavailable',
  audit_unavailable: 'unavailable',
  redis_unavailable: 'unavailable',
  unavailable: 'unavailable',
  misconfigured: 'usage',
  internal: 'unexpected',
};

export function getExitCode(error: unknown): number {
  return error instanceof ColonnadeError
    ? EXIT[EXIT_BY_ERROR_CODE[error.code] ?? 'unexpected']
    : EXIT.unexpected;
}

/** An error in the command line or in a file that the CLI reads. Nothing was sent. */
export function usageError(message: string): ColonnadeError {
  return new ColonnadeError('misconfigured', message);
}

/** A usage error that doesn't point to --help, because the help would add nothing. */
export class Refusal extends ColonnadeError {}

export function usageErrorWithoutHelp(message: string): ColonnadeError {
  return new Refusal('misconfigured', message);
}

/** A `not_found` whose message already says what the user probably meant. */
export class NotFoundWithHint extends ColonnadeError {
  constructor(message: string) {
    super('not_found', message);
  }
}

const FILE_FAULTS: Readonly<Record<string, string>> = {
  EEXIST: 'it already exists, and will not be overwritten; choose another name, or delete it',
  EISDIR: 'it is a folder; name a file',
  ENOTDIR: 'part of the path is a file, not a folder; choose another path',
  ENOENT: 'no such file or folder; check the path',
  EACCES: 'permission denied; check the owner and mode of the path, or choose another',
  EROFS: 'the file system is read-only; choose another path',
  ENOSPC: 'the disk is full; free some space, or choose another path',
};

function describeFileFault({ code, message, syscall }: NodeJS.ErrnoException): string {
  if (code === 'EEXIST' && syscall === 'mkdir') return 'it is a file, not a folder; choose another path';
  return FILE_FAULTS[code ?? ''] ?? message;
}

/**
 * Explains a common file system error that no command has handled. It is not a usage error, because that exit code
 * promises that nothing was sent.
 */
export function explainFileError(error: unknown): unknown {
  if (!(error instanceof Error)) return error;
  // A failed rename has the draft as its `path`, and the user's file as its `dest`.
  const { code = '', path, dest, syscall }: NodeJS.ErrnoException & { dest?: string } = error;
  if (path === undefined || !(code in FILE_FAULTS) || syscall?.startsWith('spawn')) return error;
  return new ColonnadeError('internal', `${dest ?? path} cannot be used: ${describeFileFault(error)}`);
}

/**
 * Returns a `catch` handler for operations on a user-supplied file. The handler throws ColonnadeError `misconfigured`.
 */
export function createFileErrorHandler(
  file: string,
  problem = 'cannot be read',
): (error: NodeJS.ErrnoException) => never {
  return (error) => {
    throw usageErrorWithoutHelp(`${file} ${problem}: ${describeFileFault(error)}`);
  };
}
