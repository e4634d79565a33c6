import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { ColonnadeError } from '@colonnade/contracts';
import { explainKeyCommand, KEY_COMMAND_LIMIT_S } from '@colonnade/keyring';

/**
 * Runs a command that prints a key, with `sh -c`.
 * @param setting its name, for errors. They never hold the command or its standard output
 * @throws ColonnadeError `misconfigured` if the command fails, or takes too long
 */
export async function runKeyCommand(
  command: string,
  setting: string,
  limitS = KEY_COMMAND_LIMIT_S,
): Promise<string> {
  // In a process group of its own, so that the limit ends a whole pipeline.
  const child = spawn('/bin/sh', ['-c', command], { detached: true, stdio: ['ignore', 'pipe', 'pipe'] });
  const signal = AbortSignal.timeout(limitS * 1000);
  const [[code, endedBy], printed, errors] = await Promise.all([
    once(child, 'close', { signal }),
    text(child.stdout),
    text(child.stderr),
  ]).catch((thrown: Error) => {
    if (!signal.aborted)
      throw new ColonnadeError('misconfigured', `${setting} did not start: ${thrown.message}`);
    killGroup(Number(child.pid));
    throw new ColonnadeError('misconfigured', `${setting} did not end within ${limitS} s`);
  });
  if (code === 0) return printed.trim();
  throw new ColonnadeError('misconfigured', `${setting} ${explainKeyCommand(code ?? endedBy, errors)}`);
}

function killGroup(leader: number): void {
  try {
    process.kill(-leader, 'SIGKILL');
  } catch (thrown) {
    // The group is gone, and a daemon that left it holds the output open.
    if ((thrown as NodeJS.ErrnoException).code !== 'ESRCH') throw thrown;
  }
}
