import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { ColonnadeError } from '@colonnade/contracts';
import { describeKeyCommandFailure, KEY_COMMAND_TIMEOUT_S, redactStderrTail } from '@colonnade/keyring';

type Options = {
  timeoutS?: number | undefined;
  env?: Readonly<Record<string, string>>;
  signal?: AbortSignal;
};

/** `exitStatus` is the exit code or the signal. */
type KeyCommandResult = { exitStatus: number | string; stdout: string; stderr: string };

/**
 * Runs a command with `sh -c` and returns the key that it prints, along with any warning.
 * @param setting the setting to name in errors, which never include the command or its standard output
 * @throws ColonnadeError `misconfigured` if the command fails or times out
 */
export async function runKeyCommand(
  command: string,
  setting: string,
  timeoutS?: number,
): Promise<{ stdout: string; warning: string | undefined }> {
  const { exitStatus, stdout, stderr } = await tryKeyCommand(command, setting, { timeoutS });
  if (exitStatus === 0) return { stdout, warning: findKeyCommandWarning(stderr) };
  throw new ColonnadeError('misconfigured', `${setting} ${describeKeyCommandFailure(exitStatus, stderr)}`);
}

/**
 * Like `runKeyCommand`, but lets the caller interpret the exit code.
 * @throws ColonnadeError `misconfigured` if the command does not start or times out; the reason of an aborted `signal`
 */
export async function tryKeyCommand(
  command: string,
  setting: string,
  { timeoutS = KEY_COMMAND_TIMEOUT_S, env, signal: stopSignal }: Options,
): Promise<KeyCommandResult> {
  // Use a separate process group, so that a timeout kills the whole pipeline.
  const child = spawn('/bin/sh', ['-c', command], {
    detached: true,
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { ...process.env, ...env },
  });
  const timeout = AbortSignal.timeout(timeoutS * 1000);
  const [[code, exitSignal], stdout, stderr] = await Promise.all([
    once(child, 'close', { signal: stopSignal ? AbortSignal.any([timeout, stopSignal]) : timeout }),
    text(child.stdout),
    text(child.stderr),
  ]).catch((error: Error) => {
    if (!timeout.aborted && !stopSignal?.aborted)
      throw new ColonnadeError('misconfigured', `${setting} did not start: ${error.message}`);
    killGroup(Number(child.pid));
    stopSignal?.throwIfAborted();
    throw new ColonnadeError('misconfigured', `${setting} did not finish within ${timeoutS} s`);
  });
  return { exitStatus: code ?? exitSignal, stdout: stdout.trim(), stderr };
}

/** Finds the line in which a command warns of a problem that doesn't yet make it fail. */
export function findKeyCommandWarning(stderr: string): string | undefined {
  const warning = /^root key warning: (.+)$/mu.exec(stderr)?.[1];
  return warning === undefined ? undefined : redactStderrTail(warning);
}

function killGroup(leader: number): void {
  try {
    process.kill(-leader, 'SIGKILL');
  } catch (error) {
    // The process group may already be gone, with the output held open by a daemon that left the group.
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}
