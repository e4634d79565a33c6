import type { Readable } from 'node:stream';
import type { Installation } from '../installation.ts';
import { type Program, readOutput, saveOutput, startProgram } from '../program.ts';
import { quote } from '../text.ts';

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
export function startOn(site: Installation, host: string, script: string): Program {
  const command = `exec $([ "$(id -u)" = 0 ] || echo sudo -n) sh -ec ${quote(`${PRELUDE}\n${script}`)}`;
  return startProgram(
    'ssh',
    [...site.description.ssh, ...SSH_OPTIONS, '-T', host, command],
    { cwd: site.dir, signal: site.signal },
    (reason, code) =>
      `${host}: ${reason}${code === 255 ? ` ("ssh ${host}" must work without prompting)` : ''}`,
  );
}

/** Runs a script as `startOn` does, and returns its output. */
export const runOn = (
  site: Installation,
  host: string,
  script: string,
  input?: Readable | string,
): Promise<string> => readOutput(startOn(site, host, script), input);

/** Runs a script as `startOn` does, and writes its output to a private file. */
export const downloadFrom = (site: Installation, host: string, script: string, file: string): Promise<void> =>
  saveOutput(startOn(site, host, script), file);
