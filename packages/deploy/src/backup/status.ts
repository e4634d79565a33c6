// Records the dates and failures of backups on the server, where `health` and every operator's `doctor` read them.
import { type BackupUpdate, findLastBackup } from '@colonnade/bus';
import { AUDIT_ANCHOR_STREAM } from '@colonnade/contracts';
import { retry } from '@colonnade/service-kit/retry';
import type { StreamInfo } from '@nats-io/jetstream';
import type { Installation } from '../installation.ts';
import { releaseJobLock } from '../jobs/lock.ts';
import { isTransient } from '../retry.ts';
import { IN_POD_PROGRAM } from '../runtimes/kubernetes/pods.ts';
import { writeBackupUpdate } from '../servers/nats.ts';
import { getErrorMessage } from '../text.ts';
import { requireMatchingClusterRootKey } from './kubernetes.ts';
import { LAST_BACKUP_FILE, LAST_PROVEN_BACKUP_FILE } from './manifest.ts';
import { kubectl, withoutAbortSignal } from './pods.ts';

/** After this long, `health` reports the backup as overdue anyway. */
const RECORD_TIMEOUT_HOURS = 2;

/** Whether this process runs in a pod of the installation, where it reaches the servers directly. */
export const isInsideCluster = ({ config }: Installation): boolean =>
  config.kubernetes !== undefined && process.env.COLONNADE_IN_CLUSTER === '1';

async function writeBackupStatus(site: Installation, update: BackupUpdate): Promise<void> {
  if (site.config.kubernetes && !isInsideCluster(site)) {
    const command = ['node', IN_POD_PROGRAM, 'record', JSON.stringify(update)];
    await requireMatchingClusterRootKey(withoutAbortSignal(site));
    await kubectl(withoutAbortSignal(site), ['exec', 'deployment/provision', '--', ...command]);
  }
  // A folder with only the root key can drill, but cannot connect.
  else if (site.secrets.has('ca.crt')) await writeBackupUpdate(site, update);
}

const describeUnrecorded = (error: unknown): string =>
  `could not record this backup for "colonnade health": ${getErrorMessage(error)}`;

/** Only warns if the server does not answer, because that changes nothing about the backup. */
export async function recordBackupStatus(site: Installation, update: BackupUpdate): Promise<void> {
  await writeBackupStatus(site, update).catch((error) => site.print(describeUnrecorded(error)));
}

/** Runs a whole cycle. If that fails, `health` reports a problem until a later cycle succeeds. */
export async function withRunStatus<T>(site: Installation, runCycle: () => Promise<T>): Promise<T> {
  const result = await runCycle().catch(async (error: unknown) => {
    await recordRunOutcome(site, site.signal.aborted ? 'the run was interrupted' : getErrorMessage(error));
    throw error;
  });
  await recordRunOutcome(site, null);
  return result;
}

/** An unattended run waits for the server, because nobody would hear of its failure otherwise. */
async function recordRunOutcome(site: Installation, runFailure: string | null): Promise<void> {
  const { print, signal } = site;
  const write = () => writeBackupStatus(site, { runFailure, runHost: site.jobHost });
  try {
    await write();
  } catch (error) {
    print(describeUnrecorded(error));
    if (signal.aborted || process.stdin.isTTY || !isTransient(error)) return;
    // It may take an `apply` to bring NATS back.
    releaseJobLock();
    if (runFailure !== null) print(`the backup failed: ${runFailure}`);
    print(`trying again to record it, for up to ${RECORD_TIMEOUT_HOURS} hours`);
    const pause = { firstMs: 250, maxMs: 15_000 };
    await retry({ timeoutMs: RECORD_TIMEOUT_HOURS * 3_600_000, pause, signal, isTransient }, write).catch(
      (lastError) => print(describeUnrecorded(lastError)),
    );
  }
}

/**
 * The times of the last backup and of the last proven one. The folder's own record counts too, because a drill
 * without a connection writes only that.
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
