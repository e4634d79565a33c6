import { LIMITS } from '@colonnade/contracts';
import { type Command, type CommandInput, listCommandApiOperations } from './command.ts';
import { usageError } from './errors.ts';

export const REASON_OPTION = {
  reason: { value: 'TEXT', help: 'the reason for this change, for the history and the audit log' },
} as const;

/** Adds `--reason` to a command that writes. The session sends the reason with each request. */
export function withReasonOption(command: Command): Command {
  if (listCommandApiOperations(command).every((name) => name.startsWith('GET '))) return command;
  return { ...command, options: { ...command.options, ...REASON_OPTION } };
}

/**
 * Validates `--reason` before the command prompts or sends anything.
 * @throws ColonnadeError `misconfigured`
 */
export function parseReasonOption({ options: { reason } }: CommandInput): string | undefined {
  if (typeof reason !== 'string') return undefined;
  if (Buffer.byteLength(reason) <= LIMITS.reasonBytes && !/\p{Cc}/u.test(reason.trim())) return reason;
  throw usageError(`--reason must be one line of at most ${LIMITS.reasonBytes} bytes`);
}
