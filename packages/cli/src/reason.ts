import { LIMITS } from '@colonnade/contracts';
import type { Command, Given } from './command.ts';
import { usageError } from './errors.ts';

/** Commands that write through the API without declaring an operation in `calls`. */
const WRITING = new Set([
  ...['import', 'key rewrap', 'master create', 'master set', 'minion add', 'minion remove', 'scope restore'],
  ...['pillar edit', 'pillar replace', 'pillar restore', 'pillar rotate', 'pillar undo'],
  ...['directive create', 'rule set', 'technique delete', 'technique reload', 'technique write'],
  ...['adopt', 'apply', 'hooks run', 'task create', 'template defaults', 'template set'],
  ...['repository set', 'repository trust', 'repository untrust', 'proposal approve', 'protection trust'],
]);

/** Adds `--reason` to a command that writes. The session sends the reason with each request. */
export function withReason(command: Command): Command {
  const writes = WRITING.has(command.path.join(' ')) || command.calls?.startsWith('GET ') === false;
  if (!writes) return command;
  const reason = { value: 'TEXT', help: 'the reason for this change, for the history and the audit log' };
  return { ...command, options: { ...command.options, reason } };
}

/**
 * Validates `--reason` before the command prompts or sends anything.
 * @throws ColonnadeError `misconfigured`
 */
export function reasonOf({ options: { reason } }: Given): string | undefined {
  if (typeof reason !== 'string') return undefined;
  if (Buffer.byteLength(reason) <= LIMITS.reasonBytes && !/\p{Cc}/u.test(reason.trim())) return reason;
  throw usageError(`--reason must be one line of at most ${LIMITS.reasonBytes} bytes`);
}
