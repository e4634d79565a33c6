import { createWriteStream } from 'node:fs';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { type RunningProgram, startProgram } from '@colonnade/service-kit/subprocess';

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
export async function saveOutput(
  { input, output, ended }: RunningProgram,
  file: string,
  stdin = '',
): Promise<void> {
  input.end(stdin);
  await Promise.all([pipeline(output, createWriteStream(file, { mode: 0o600 })), ended]);
}
