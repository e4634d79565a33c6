// The dates and last failure of backups, stored in a stream's metadata. Times are RFC 3339 in UTC.
import { z } from 'zod';

const LAST_BACKUP_KEY = 'colonnade.last-backup';
const STATUS_KEY = 'colonnade.backup-status';
const NEVER = 'never';
const MAX_REASON_LENGTH = 500;

const zFailure = z.object({ at: z.string(), reason: z.string() });
const zBackupJob = z.object({ host: z.string(), namespace: z.string() }).partial();
const zBackupStatus = z
  .object({
    /** The time of the newest backup that passed a drill. */
    provenAt: z.string(),
    /** The time of a backup that passed a drill once, and failed a later one. */
    damagedAt: z.string(),
    /** The last `backup create`, if it failed. */
    failure: zFailure,
    /** The last `backup run`, if it failed. A manual backup doesn't clear it, because that sends nothing. */
    runFailure: zFailure,
    /** `since` is when the schedule was set, or when `backup run` last succeeded. */
    schedule: z.object({ intervalMs: z.number(), since: z.string() }),
    /** The host of the timer, or the namespace of the CronJob. Missing with `hosts`, or with the operator's own scheduler. */
    job: zBackupJob,
    /** In a cluster, each host that takes backups has its own `schedule.since` and `runFailure`. */
    hosts: z.record(z.string(), z.object({ since: z.string(), runFailure: zFailure.optional() })),
  })
  .partial();

export type BackupStatus = z.infer<typeof zBackupStatus>;

/** `sinceMs` is the time of the last backup, or of the installation if there is no backup yet. */
export type LastBackup = BackupStatus & { exists: boolean; sinceMs: number };

export type BackupUpdate = {
  /** The time of a backup. Ignored if a later one is recorded. */
  backupAt?: string | undefined;
  /** The time of a backup that passed a drill. Ignored if a later one is recorded. */
  provenAt?: string | undefined;
  /** Like `provenAt`, but from an operator's own record, so it is also ignored if that backup was found damaged. */
  knownProvenAt?: string | undefined;
  /** The time of a backup that failed a drill. */
  damagedAt?: string;
  /** Why `backup create` failed. */
  failure?: string;
  /** Why `backup run` failed, or null if it succeeded. */
  runFailure?: string | null;
  /** The host whose job `runFailure` is about. */
  runHost?: string | undefined;
  /** The hosts of a cluster that take backups. */
  backupHosts?: readonly string[];
  /** The longest time between two scheduled backups, or null without a schedule. */
  backupIntervalMs?: number | null;
  /** Where the installation runs its own backups, or null if it doesn't. */
  backupJob?: z.infer<typeof zBackupJob> | null;
};

type Metadata = Readonly<Record<string, string>>;

function parseStatus(metadata: Metadata): BackupStatus {
  return zBackupStatus.parse(JSON.parse(metadata[STATUS_KEY] ?? '{}'));
}

/** @returns undefined if the installation does not expect backups */
export function findLastBackup(metadata: Metadata, installedAt: string): LastBackup | undefined {
  const backupAt = metadata[LAST_BACKUP_KEY];
  if (backupAt === undefined) return undefined;
  const exists = backupAt !== NEVER;
  const { failure, ...status } = parseStatus(metadata);
  // A later backup supersedes a failure.
  const isCurrent = failure !== undefined && (!exists || failure.at > backupAt);
  return {
    exists,
    sinceMs: Date.parse(exists ? backupAt : installedAt),
    ...status,
    ...(isCurrent && { failure }),
  };
}

/** @returns the keys of the metadata that concern backups */
export function applyBackupUpdate(metadata: Metadata, update: BackupUpdate): Metadata {
  const now = new Date().toISOString();
  const toFailure = (reason: string) => ({ at: now, reason: reason.slice(0, MAX_REASON_LENGTH) });
  const status = parseStatus(metadata);
  const recordedAt = metadata[LAST_BACKUP_KEY] === NEVER ? undefined : metadata[LAST_BACKUP_KEY];
  const backupAt = findLatest(recordedAt, update.backupAt);
  if (backupAt !== recordedAt && findLatest(backupAt, status.failure?.at) === backupAt) delete status.failure;
  if (update.failure !== undefined) status.failure = toFailure(update.failure);

  if (update.damagedAt !== undefined && update.damagedAt === status.provenAt) {
    status.damagedAt = update.damagedAt;
    delete status.provenAt;
  }
  if (update.provenAt !== undefined && update.provenAt === status.damagedAt) delete status.damagedAt;
  const knownProvenAt = update.knownProvenAt === status.damagedAt ? undefined : update.knownProvenAt;
  status.provenAt = findLatest(status.provenAt, update.provenAt, knownProvenAt);

  applyScheduleUpdate(status, update, now);
  if (update.runFailure !== undefined)
    applyRunOutcome(
      status,
      update.runHost,
      update.runFailure === null ? undefined : toFailure(update.runFailure),
      now,
    );
  return { [LAST_BACKUP_KEY]: backupAt ?? NEVER, [STATUS_KEY]: JSON.stringify(zBackupStatus.parse(status)) };
}

function applyScheduleUpdate(status: BackupStatus, update: BackupUpdate, now: string): void {
  const { backupIntervalMs: intervalMs, backupHosts } = update;
  if (intervalMs === null && status.schedule) {
    delete status.schedule;
    delete status.runFailure;
  }
  if (intervalMs && intervalMs !== status.schedule?.intervalMs) {
    status.schedule = { intervalMs, since: now };
    for (const run of Object.values(status.hosts ?? {})) run.since = now;
  }
  if (update.backupJob !== undefined) status.job = update.backupJob ?? undefined;
  if (backupHosts === undefined) return;
  const runs = backupHosts.map((host) => [host, status.hosts?.[host] ?? { since: now }]);
  status.hosts = runs.length > 0 ? Object.fromEntries(runs) : undefined;
}

function applyRunOutcome(
  status: BackupStatus,
  host: string | undefined,
  failure: BackupStatus['runFailure'],
  now: string,
): void {
  const run = host === undefined ? undefined : status.hosts?.[host];
  (run ?? status).runFailure = failure;
  if (failure !== undefined) return;
  delete status.runFailure;
  for (const schedule of [run, status.schedule]) if (schedule) schedule.since = now;
}

/** Drops the failures and the schedule, which say nothing about an installation that is restored from a backup. */
export function keepOnlyBackupDates(metadata: Metadata): Metadata {
  if (metadata[STATUS_KEY] === undefined) return metadata;
  const { provenAt, damagedAt } = parseStatus(metadata);
  return { ...metadata, [STATUS_KEY]: JSON.stringify({ provenAt, damagedAt }) };
}

const findLatest = (...times: (string | undefined)[]) => times.filter(Boolean).sort().at(-1);
