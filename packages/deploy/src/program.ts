import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createWriteStream } from 'node:fs';
import { Readable, type Writable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { ColonnadeError } from '@colonnade/contracts';
import { getErrorMessage } from './text.ts';

/** `ended` rejects with ColonnadeError `unavailable` if the program fails. */
export type RunningProgram = { input: Writable; output: Readable; ended: Promise<void> };

/**
 * Starts a program on this machine.
 * @param formatError builds the error message from the tail of its standard error
 */
export function startProgram(
  name: string,
  args: readonly string[],
  options: { cwd?: string; signal?: AbortSignal },
  formatError = (reason: string, _code: number) => `${name}: ${reason}`,
): RunningProgram {
  const child = spawn(name, args, options);
  // A program may exit before reading its input. Its exit code reports the reason.
  child.stdin.on('error', () => {});
  const ended = Promise.all([once(child, 'close'), text(child.stderr)]).then(
    ([[code], errors]) => {
      if (code === 0) return;
      const reason = errors.trim().split(/\r?\n/u).slice(-4).join(' ') || `exit code ${code}`;
      throw new ColonnadeError('unavailable', formatError(reason, code));
    },
    (error) => {
      const reason = error.code === 'ENOENT' ? 'not found on this machine' : getErrorMessage(error);
      throw new ColonnadeError('unavailable', `${name}: ${reason}`);
    },
  );
  return { input: child.stdin, output: child.stdout, ended };
}

/** Starts `tar`, and stops it if the command is interrupted. */
export const startTar = ({ signal }: { signal: AbortSignal }, ...args: string[]): RunningProgram =>
  startProgram('tar', args, { signal });

/**
 * Feeds a program its input and returns its output.
 * @throws any error from `ended` or the input
 */
export async function readOutput(
  { input, output, ended }: RunningProgram,
  stdin: Readable | string = '',
): Promise<string> {
  const source = typeof stdin === 'string' ? Readable.from([stdin]) : stdin;
  source.pipe(input);
  source.on('error', () => input.destroy());
  const [stdout] = await Promise.all([text(output), ended]);
  if (source.errored) throw source.errored;
  return stdout.trim();
}

/**
 * Writes a program's output to a private file.
 * @throws any error from `ended` or the file
 */
export async function saveOutput({ input, output, ended }: RunningProgram, file: string): Promise<void> {
  input.end();
  await Promise.all([pipeline(output, createWriteStream(file, { mode: 0o600 })), ended]);
}
