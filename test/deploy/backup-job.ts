import assert from 'node:assert/strict';
import type { SimulatedHost } from './hosts.ts';
import { BACKUP_DIR, readJournal } from './timers.ts';

/** Runs the job to its end, with a disk of its own, so that this machine's free space doesn't decide the result. */
export async function runBackupJob(host: SimulatedHost): Promise<void> {
  await host.sh(`mkdir -p ${BACKUP_DIR}
mountpoint -q ${BACKUP_DIR} || mount -t tmpfs -o size=2g,mode=700 tmpfs ${BACKUP_DIR}`);
  await host
    .sh('systemctl start colonnade-backup')
    .catch(async () => assert.fail(await readJournal(host, 'backup')));
}
