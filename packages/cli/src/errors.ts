import { ColonnadeError, type ErrorCode } from '@colonnade/contracts';

/** Every exit code there is, with what it means; docs/reference/cli.md shows it. */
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
  unexpected: 'an unexpected fault, here or in a service',
  usage: 'a wrong command line, profile or file; nothing was sent',
  notFound: 'the named object does not exist',
  denied: 'the token is missing, invalid, or lacks a permission',
  conflict: 'it exists already, has changed, or is in use; read it again',
  unavailable: 'a service does not answer, or is overloaded; try the same command later',
  refused: 'the content was refused: a value, a name, a size',
  differs: 'a check found something: a changed audit log, a service that does not answer',
  proposed: 'nothing was written yet: a proposal waits for its approvals',
  interrupted: 'interrupted with Ctrl-C',
  brokenPipe: 'the program that read the output has closed the pipe',
};

const OF_CODE: Readonly<Record<ErrorCode, keyof typeof EXIT>> = {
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

/** The exit code of anything thrown. */
export function exitCodeOf(thrown: unknown): number {
  return thrown instanceof ColonnadeError ? EXIT[OF_CODE[thrown.code] ?? 'unexpected'] : EXIT.unexpected;
}

/** What was typed, or a file of the command, is wrong; nothing was sent. */
export function usageError(message: string): ColonnadeError {
  return new ColonnadeError('misconfigured', message);
}

/** Like a usage error, but the command's help has nothing to add to the message. */
export class Refusal extends ColonnadeError {}

export function refusal(message: string): ColonnadeError {
  return new Refusal('misconfigured', message);
}

/** A `not_found` whose message already says what the user probably meant. */
export class NotFoundWithHint extends ColonnadeError {
  constructor(message: string) {
    super('not_found', message);
  }
}

/** For the `catch` of work on a file that a person named. The function that it gives throws ColonnadeError `misconfigured`. */
export function refuseFile(file: string, what = 'cannot be read'): (thrown: NodeJS.ErrnoException) => never {
  return ({ code, message }) => {
    throw refusal(`${file} ${what}: ${code === 'EISDIR' ? 'it is a folder' : (code ?? message)}`);
  };
}
