// Records the dates and failures of backups on the server, where `health` and every operator's `doctor` read them.
import { type BackupUpdate, findLastBackup } from '@colonnade/bus';
import { AUDIT_ANCHOR_STREAM } from '@colonnade/contracts';
import type { StreamInfo } from '@nats-io/jetstream';
import type { Installation } from '../installation.ts';
import { IN_POD_PROGRAM } from '../runtimes/kubernetes/pods.ts';
import { writeBackupUpdate } from '../servers/nats.ts';
import { getErrorMessage } from '../text.ts';
import { requireMatchingClusterRootKey } from './kubernetes.ts';
import { LAST_BACKUP_FILE, LAST_PROVEN_BACKUP_FILE } from './manifest.ts';
import { kubectl, withoutAbortSignal } from './pods.ts';

/** Whether this process runs in a pod of the installation, where it reaches the servers directly. */
export const isInsideCluster = ({ config }: Installation): boolean =>
  config.kubernetes !== undefined && process.env.COLONNADE_IN_CLUSTER === '1';

/** Only warns if the server does not answer, because that changes nothing about the backup. */
export async function recordBackupStatus(site: Installation, update: BackupUpdate): Promise<void> {
  const command = ['node', IN_POD_PROGRAM, 'note', JSON.stringify(update)];
  try {
    if (site.config.kubernetes && !isInsideCluster(site)) {
      await requireMatchingClusterRootKey(withoutAbortSignal(site));
      await kubectl(withoutAbortSignal(site), ['exec', 'deployment/provision', '--', ...command]);
    }
    // A folder with only the root key can drill, but cannot connect.
    else if (site.secrets.has('ca.crt')) await writeBackupUpdate(site, update);
  } catch (error) {
    site.print(`could not record this backup for "colonnade health": ${getErrorMessage(error)}`);
  }
}

/** Runs a whole cycle. If that fails, `health` reports a problem until a later cycle succeeds. */
export async function withRunStatus<T>(site: Installation, runCycle: () => Promise<T>): Promise<T> {
  const result = await runCycle().catch(async (error: unknown) => {
    await recordBackupStatus(site, { runFailure: getErrorMessage(error) });
    throw error;
  });
  await recordBackupStatus(site, { runFailure: null });
  return result;
}

/**
 * The times of the last backup and of the last proven one. The folder's own record counts too, because version 0.6.0
 * and a drill without a connection write only that.
 * @param streams empty if NATS does not answer
 */
export function findBackupDates(
  { secrets }: Installation,
  streams: readonly StreamInfo[],
): { backupAt: string | undefined; provenAt: string | undefined } {
  const stream = streams.find(({ config }) => config.name === AUDIT_ANCHOR_STREAM);
  const status = stream && findLastBackup(stream.config.metadata ?? {}, stream.created);
  const findLatest = (...times: (string | undefined)[]) => times.filter(Boolean).sort().at(-1);
  const localProvenAt = secrets.find(LAST_PROVEN_BACKUP_FILE);
  return {
    backupAt: findLatest(
      status?.exists ? new Date(status.sinceMs).toISOString() : undefined,
      secrets.find(LAST_BACKUP_FILE),
    ),
    provenAt: findLatest(status?.provenAt, localProvenAt === status?.damagedAt ? undefined : localProvenAt),
  };
}
