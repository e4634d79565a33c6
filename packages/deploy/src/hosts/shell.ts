import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { Readable, type Writable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { ColonnadeError } from '@colonnade/contracts';
import type { Installation } from '../installation.ts';
import { messageOf, quote } from '../text.ts';

const SSH_OPTIONS = ['BatchMode=yes', 'ConnectTimeout=20', 'ServerAliveInterval=15'].flatMap((one) => [
  '-o',
  one,
]);
/** The PATH is that of systemd's units. */
const PRELUDE = 'export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin; umask 022; cd /';

/**
 * Starts a shell script as root on a host, over SSH. Other users of the host can see the script, but not its input.
 * `ended` rejects with ColonnadeError `unavailable`, which has the end of the script's standard error.
 */
export function startOn(site: Installation, host: string, script: string) {
  const command = `exec $([ "$(id -u)" = 0 ] || echo sudo -n) sh -ec ${quote(`${PRELUDE}\n${script}`)}`;
  const child = spawn('ssh', [...site.description.ssh, ...SSH_OPTIONS, '-T', host, command], {
    cwd: site.dir,
    signal: site.signal,
  });
  // A script may end before it has read its input. Its exit code tells why.
  child.stdin.on('error', () => {});
  const ended = Promise.all([once(child, 'close'), text(child.stderr)]).then(
    ([[code], errors]) => {
      if (code === 0) return;
      const why = errors.trim().split(/\r?\n/u).slice(-4).join(' ') || `exit code ${code}`;
      throw new ColonnadeError(
        'unavailable',
        `${host}: ${why}${code === 255 ? ` ("ssh ${host}" must work without a question)` : ''}`,
      );
    },
    (thrown) => {
      throw new ColonnadeError('unavailable', `ssh ${host}: ${messageOf(thrown)}`);
    },
  );
  return { input: child.stdin, output: child.stdout, ended };
}

/** Runs a script as `startOn` does, and returns its output. */
export async function runOn(
  site: Installation,
  host: string,
  script: string,
  given: Readable | string = '',
): Promise<string> {
  const { input, output, ended } = startOn(site, host, script);
  const source = typeof given === 'string' ? Readable.from([given]) : given;
  source.pipe(input);
  source.on('error', () => input.destroy());
  const [printed] = await Promise.all([text(output), ended]);
  if (source.errored) throw source.errored;
  return printed.trim();
}

/** Runs a script as `startOn` does, and writes its output to `target`. */
export async function downloadFrom(
  site: Installation,
  host: string,
  script: string,
  target: Writable,
): Promise<void> {
  const { input, output, ended } = startOn(site, host, script);
  input.end();
  await Promise.all([pipeline(output, target), ended]);
}
