// Sets up one host with both timers, a WebDAV server for its backups, and a mailbox for its messages.
import assert from 'node:assert/strict';
import { chmod, mkdir, readdir, symlink, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { type Child, startChild } from '@colonnade/embedded/servers';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { createRecoveryKey } from '@colonnade/test-support/protectors';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { type SimulatedHost, startHosts } from './hosts.ts';
import { createOperator } from './operator.ts';
import { LONG_WAIT, skipWithoutSite } from './site.ts';

export const BACKUP_DIR = '/var/lib/colonnade/backup';
/** While this file exists on the host, `send` waits. */
export const SEND_GATE = '/run/slow-storage';
/** No other server listens on the hosts' gateway, which belongs to this test. */
const STORAGE_PORT = 18_080;

const SEND = `while [ -e ${SEND_GATE} ]; do sleep 1; done
rclone --config files/backup/rclone.conf --retries 1 --low-level-retries 1 copy "$BACKUP" vault:`;

/** Like Postfix's queue, the mailbox can only be written through a setgid program. */
const INSTALL_MAILBOX = `set -e; echo maildrop:x:900: >>/etc/group
install -d -g maildrop -m 730 /var/spool/maildrop; install -g maildrop -m 620 /dev/null /var/spool/maildrop/box
install -g maildrop -m 2755 /usr/bin/tee /opt/drop`;
/** Like `mail`, this leaves the delivery to a process in the background. */
const NOTIFY = `text=$(cat); { sleep 1; printf '%s\\n\\0' "$text" | /opt/drop -a /var/spool/maildrop/box; } >/dev/null &`;

export const skipWithoutTimers = async (): Promise<false | string> =>
  (await skipWithoutSite()) || skipWithoutPrograms('age', 'rclone');

/** The time of day in UTC, as `backup.at` takes it. */
export const formatTimeAfter = (minutes: number): string =>
  new Date(Date.now() + minutes * 60_000).toISOString().slice(11, 16);

export const readJournal = (host: SimulatedHost, job: string): Promise<string> =>
  host.sh(`journalctl --no-pager -o cat -t colonnade-${job}`);

export type TimerSite = Awaited<ReturnType<typeof startTimerSite>>;

type TimerSiteOptions = {
  /** The words that run the operator's commands. */
  commandPrefix?: readonly string[];
  /** A folder that holds the host's disk until it is destroyed. */
  diskDir?: string;
};

/** Boots the host, and writes colonnade.yaml. Nothing is installed yet, and no backup is due for half a day. */
export async function startTimerSite({ commandPrefix, diskDir }: TimerSiteOptions = {}) {
  await using setup = new AsyncDisposableStack();
  const operator = setup.use(await createOperator(commandPrefix));
  const safe = setup.use(await tempDir('safe')).path;
  const hosts = setup.use(await startHosts(3, [], [], 0));
  const { all, ssh, gateway } = hosts;
  const [host] = all;
  if (diskDir !== undefined) {
    await chmod(diskDir, 0o755);
    await symlink(diskDir, host.rootDir);
  }
  await host.boot();
  const vault = path.join(safe, 'vault');
  const storageUrl = `http://${gateway}:${STORAGE_PORT}`;
  await mkdir(vault);
  let storage: Child | undefined;
  const stopStorage = async () => await storage?.[Symbol.asyncDispose]();
  const startStorage = async () => {
    const args = ['serve', 'webdav', '--config', '', '--addr', new URL(storageUrl).host, vault];
    storage = await startChild({ command: 'rclone', args, logFile: `${vault}.log` });
    await waitFor('the storage', () => fetch(storageUrl, { method: 'HEAD' }), LONG_WAIT);
  };
  setup.defer(stopStorage);
  await startStorage();
  const recoveryKey = path.join(safe, 'recovery');
  const recipient = await createRecoveryKey(recoveryKey);
  const backup = { at: formatTimeAfter(12 * 60), keep: 2, to: [recipient], send: SEND };
  const config = { hosts: [host.address], ssh, backup, notify: NOTIFY };
  await operator.writeConfig(config);
  await operator.run('mkdir -p files/backup');
  await writeFile(
    operator.resolvePath('files/backup/rclone.conf'),
    `[vault]\ntype = webdav\nurl = ${storageUrl}\n`,
  );
  await host.sh(INSTALL_MAILBOX);
  const resources = setup.move();
  return {
    operator,
    host,
    hosts,
    config,
    /** A folder that outlives the host and the operator's folder. */
    safe,
    recoveryKey,
    recipient,
    listSentBackups: async () => (await readdir(vault)).sort().map((name) => path.join(vault, name)),
    readMessages: async () => (await host.sh('cat /var/spool/maildrop/box')).split('\0').slice(0, -1),
    stopStorage,
    startStorage,
    /** Runs a job to its end, as its timer would. */
    async runJob(job: 'backup' | 'notify') {
      await host
        .sh(`systemctl start colonnade-${job}`)
        .catch(async () => assert.fail(await readJournal(host, job)));
    },
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}
