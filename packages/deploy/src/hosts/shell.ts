import type { Readable } from 'node:stream';
import { ColonnadeError } from '@colonnade/contracts';
import { shellQuote } from '@colonnade/contracts/shell-quote';
import { type RunningProgram, startProgram } from '@colonnade/service-kit/subprocess';
import type { Installation } from '../installation.ts';
import { readOutput } from '../program.ts';

/**
 * With these options, ssh gives up on an unresponsive host after 20 seconds, or after a minute if it was already
 * connected.
 */
const SSH_OPTIONS = ['BatchMode=yes', 'ConnectTimeout=20', 'ServerAliveInterval=15'].flatMap((option) => [
  '-o',
  option,
]);
/** Uses the same PATH as systemd units. */
const PRELUDE = 'export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin; umask 022; cd /';

/**
 * Starts a shell script as root on a host, over SSH. Other users on the host can see the script, but not its input. On
 * failure, `ended` rejects with ColonnadeError `unavailable` and the tail of the script's standard error.
 */
export function startOnHost(site: Installation, host: string, script: string): RunningProgram {
  if (site.jobHost !== undefined) return startLocally(site, host, script);
  const command = `exec $([ "$(id -u)" = 0 ] || echo sudo -n) sh -ec ${shellQuote(`${PRELUDE}\n${script}`)}`;
  return startProgram(
    'ssh',
    [...site.config.ssh, ...SSH_OPTIONS, '-T', host, command],
    { cwd: site.dir, signal: site.signal },
    (reason, code) =>
      `${host}: ${reason}${code === 255 ? ` ("ssh ${host}" must work without prompting)` : ''}`,
  );
}

/** A job runs its scripts under its own account, and never on another host. */
function startLocally({ jobHost, signal }: Installation, host: string, script: string): RunningProgram {
  if (host !== jobHost)
    throw new ColonnadeError('misconfigured', `a job on ${jobHost} cannot run commands on ${host}`);
  return startProgram('sh', ['-ec', `${PRELUDE}\n${script}`], { signal }, (reason) => `${host}: ${reason}`);
}

/** Runs a script as `startOnHost` does, and returns its output. */
export const runOnHost = (
  site: Installation,
  host: string,
  script: string,
  input?: Readable | string,
): Promise<string> => readOutput(startOnHost(site, host, script), input);
