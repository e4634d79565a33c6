import { once } from 'node:events';
import { open } from 'node:fs/promises';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { startChild } from '@colonnade/embedded/servers';
import type { Installation } from '../installation.ts';
import { createTempDir } from '../temp-dir.ts';

const SEND_TIMEOUT_S = 2 * 3600;
const MAX_OUTPUT_BYTES = 4096;
/** Passes a stop on to the whole command, including its pipelines. `startChild` sends one if this process dies. */
const WRAPPER_SCRIPT = `trap 'kill -KILL -$$' TERM; /bin/sh -c "$1" & wait $!`;

/**
 * Runs the operator's command in the folder of colonnade.yaml. Its output may contain credentials, so that is printed
 * but kept out of the error, which `health` shows.
 * @throws ColonnadeError `unavailable`
 */
export async function sendBackup(
  site: Installation,
  command: string,
  file: string,
  timeoutS = SEND_TIMEOUT_S,
): Promise<void> {
  await using temp = await createTempDir();
  const logFile = path.join(temp.dir, 'send.log');
  await using child = await startChild({
    command: '/bin/sh',
    args: ['-c', WRAPPER_SCRIPT, 'sh', command],
    logFile,
    cwd: site.dir,
    env: { ...process.env, BACKUP: file },
  });
  const timeout = AbortSignal.timeout(timeoutS * 1000);
  const stop = AbortSignal.any([timeout, site.signal]);
  site.signal.throwIfAborted();
  const exit = await Promise.race([child.exited, once(stop, 'abort').then(() => undefined)]);
  if (exit?.code === 0) return;
  site.signal.throwIfAborted();
  for (const line of await readLastLines(logFile)) site.print(`backup.send: ${line}`);
  const outcome = timeout.aborted
    ? `did not finish within ${timeoutS} s`
    : `failed with ${exit?.signal ?? `exit code ${exit?.code}`}`;
  throw new ColonnadeError(
    'unavailable',
    `backup.send ${outcome}, so the backup is only in ${path.dirname(file)}. The command's output is in the log of this run`,
  );
}

async function readLastLines(file: string): Promise<string[]> {
  await using handle = await open(file);
  const position = Math.max(0, (await handle.stat()).size - MAX_OUTPUT_BYTES);
  const { buffer, bytesRead } = await handle.read({ buffer: Buffer.alloc(MAX_OUTPUT_BYTES), position });
  return buffer.toString('utf8', 0, bytesRead).match(/[^\r\n]+/gu) ?? [];
}
