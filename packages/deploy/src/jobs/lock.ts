// Makes backups, `deploy apply` and restores take turns. Otherwise a backup would
// copy a host that is half changed.
import { closeSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { getFileIdentity } from '@colonnade/service-kit/file-lock';
import { startOnHost } from '../hosts/shell.ts';
import { filterReachable, type Installation } from '../installation.ts';

const LOCK_FILE = '/run/colonnade-maintenance.lock';
/** Ends a script if a backup, restore or apply is running, and otherwise keeps them out until it exits. */
export const EXIT_IF_LOCKED_SCRIPT = `umask 077; exec 8>>${LOCK_FILE}; flock -ns 8 || exit 0`;
const HEARTBEAT_INTERVAL_MS = 10_000;
/** Long enough for the operator to type a passphrase, which blocks the heartbeats. */
const HEARTBEAT_TIMEOUT_S = 600;

/** Takes the lock until the shell, or the program that it becomes, exits. */
export const TAKE_LOCK_SCRIPT = `umask 077; exec 8>>${LOCK_FILE}
flock -n 8 || { echo 'waiting for a backup, restore or apply that is running'; flock 8; }`;

/** Gives up the lock early, if this process inherited it from the backup job's script. */
export function releaseJobLock(): void {
  const identity = getFileIdentity(LOCK_FILE);
  if (identity !== undefined && identity === getFileIdentity('/dev/fd/8')) closeSync(8);
}

const HOLD_LOCK_SCRIPT = `echo locked
while timeout ${HEARTBEAT_TIMEOUT_S} sh -c 'read -r beat'; do :; done`;

/**
 * Waits for the lock on every reachable host, and holds it until the result is disposed of or this process dies. Does
 * nothing in the backup job, whose script has the lock already.
 * @throws ColonnadeError `unavailable`
 */
export async function lockHosts(site: Installation): Promise<AsyncDisposable> {
  await using stack = new AsyncDisposableStack();
  if (site.jobHost === undefined)
    for (const host of filterReachable(site, site.hosts)) stack.use(await lockHost(site, host));
  return stack.move();
}

async function lockHost(site: Installation, host: string): Promise<AsyncDisposable> {
  const { input, output, ended } = startOnHost(site, host, `${TAKE_LOCK_SCRIPT}\n${HOLD_LOCK_SCRIPT}`);
  const heartbeatTimer = setInterval(() => input.write('\n'), HEARTBEAT_INTERVAL_MS);
  const released = ended.catch(() => {}).finally(() => clearInterval(heartbeatTimer));
  const locked = Promise.withResolvers<void>();
  createInterface(output).on('line', (line) => {
    if (line === 'locked') locked.resolve();
    else site.print(`${host}: ${line}`);
  });
  await Promise.race([locked.promise, ended]).catch((error: unknown) => {
    input.end();
    throw error;
  });
  return {
    async [Symbol.asyncDispose]() {
      input.end();
      await released;
    },
  };
}
