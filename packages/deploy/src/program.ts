import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createWriteStream } from 'node:fs';
import { Readable, type Writable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { ColonnadeError } from '@colonnade/contracts';
import { messageOf } from './text.ts';

/** `ended` rejects with ColonnadeError `unavailable` if the program fails. */
export type Program = { input: Writable; output: Readable; ended: Promise<void> };

/**
 * Starts a program on this machine.
 * @param explain builds the error message from the tail of its standard error
 */
export function startProgram(
  name: string,
  args: readonly string[],
  options: { cwd?: string; signal?: AbortSignal },
  explain = (why: string, _code: number) => `${name}: ${why}`,
): Program {
  const child = spawn(name, args, options);
  // A program may exit before reading its input. Its exit code reports the reason.
  child.stdin.on('error', () => {});
  const ended = Promise.all([once(child, 'close'), text(child.stderr)]).then(
    ([[code], errors]) => {
      if (code === 0) return;
      const why = errors.trim().split(/\r?\n/u).slice(-4).join(' ') || `exit code ${code}`;
      throw new ColonnadeError('unavailable', explain(why, code));
    },
    (thrown) => {
      const why = thrown.code === 'ENOENT' ? 'not found on this machine' : messageOf(thrown);
      throw new ColonnadeError('unavailable', `${name}: ${why}`);
    },
  );
  return { input: child.stdin, output: child.stdout, ended };
}

/** Starts `tar`, and stops it if the command is interrupted. */
export const startTar = ({ signal }: { signal: AbortSignal }, ...args: string[]): Program =>
  startProgram('tar', args, { signal });

/**
 * Feeds a program its input and returns its output.
 * @throws any error from `ended` or the input
 */
export async function readOutput(
  { input, output, ended }: Program,
  given: Readable | string = '',
): Promise<string> {
  const source = typeof given === 'string' ? Readable.from([given]) : given;
  source.pipe(input);
  source.on('error', () => input.destroy());
  const [printed] = await Promise.all([text(output), ended]);
  if (source.errored) throw source.errored;
  return printed.trim();
}

/**
 * Writes a program's output to a private file.
 * @throws any error from `ended` or the file
 */
export async function saveOutput({ input, output, ended }: Program, file: string): Promise<void> {
  input.end();
  await Promise.all([pipeline(output, createWriteStream(file, { mode: 0o600 })), ended]);
}
