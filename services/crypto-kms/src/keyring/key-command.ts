import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { ColonnadeError } from '@colonnade/contracts';
import { explainKeyCommand, KEY_COMMAND_LIMIT_S } from '@colonnade/keyring';

/**
 * Runs a command with `sh -c` and returns the key that it prints.
 * @param setting the setting to name in errors, which never include the command or its standard output
 * @throws ColonnadeError `misconfigured` if the command fails or times out
 */
export async function runKeyCommand(
  command: string,
  setting: string,
  limitS = KEY_COMMAND_LIMIT_S,
): Promise<string> {
  // Use a separate process group, so that a timeout kills the whole pipeline.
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
    throw new ColonnadeError('misconfigured', `${setting} did not finish within ${limitS} s`);
  });
  if (code === 0) return printed.trim();
  throw new ColonnadeError('misconfigured', `${setting} ${explainKeyCommand(code ?? endedBy, errors)}`);
}

function killGroup(leader: number): void {
  try {
    process.kill(-leader, 'SIGKILL');
  } catch (thrown) {
    // The process group may already be gone, with the output held open by a daemon that left the group.
    if ((thrown as NodeJS.ErrnoException).code !== 'ESRCH') throw thrown;
  }
}
