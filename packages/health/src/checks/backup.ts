import type { LastBackup } from '@colonnade/bus';
import { DAY_MS, formatQuantity } from '@colonnade/contracts';
import type { HealthCheck, ProblemDefinition } from '../check.ts';
import type { HealthFinding } from '../findings.ts';

export const BACKUP_PROBLEM = {
  name: 'backup',
  kind: 'service',
  needs: ['streams'],
  limits: { ageMs: 8 * DAY_MS },
  when: 'the last backup was at least {ageMs} ago. This check applies only if you installed with `colonnade deploy`',
  alert: 'BackupIsOld',
  summary: 'The last backup of the @ is over a week old.',
  remedy:
    'Take [a backup](../operate/backup.md) now. Then find out why [the scheduled backups](../operate/backup.md#where-it-runs) have stopped.',
} as const satisfies ProblemDefinition;

const FAILED_BACKUP_PROBLEM = {
  name: 'failed_backup',
  kind: 'service',
  needs: ['streams'],
  limits: { graceMs: 2 * 3_600_000 },
  when: 'the last `backup create` or `backup run` failed, or a scheduled backup was skipped for lack of space or is {graceMs} late',
  alert: 'BackupFailed',
  summary: 'The last @ failed or is overdue.',
  remedy:
    '`colonnade health` shows the reason. Fix that, and repeat whatever failed. For a scheduled backup, read the log of [its job](../operate/backup.md#if-a-run-fails) and start that job again, because a run from another machine clears the problem without testing the job.',
} as const satisfies ProblemDefinition;

export const failedBackupCheck: HealthCheck = {
  name: FAILED_BACKUP_PROBLEM.name,
  defines: [FAILED_BACKUP_PROBLEM],
  run: ({ notes }) => checkFailedBackups(notes.lastBackup),
};

export const backupAgeCheck: HealthCheck = {
  name: 'backup',
  defines: [BACKUP_PROBLEM],
  run: ({ notes }) => checkBackupAge(notes.lastBackup),
};

/** Reports a backup that is too old, unless the installation does not expect backups. */
export function checkBackupAge(lastBackup: LastBackup | undefined): HealthFinding[] {
  if (lastBackup === undefined) return [];
  const expiresAtMs = lastBackup.sinceMs + BACKUP_PROBLEM.limits.ageMs;
  const age = formatQuantity(Math.floor((Date.now() - lastBackup.sinceMs) / DAY_MS), 'day');
  const title = lastBackup.exists ? `The last backup is ${age} old` : `There is no backup after ${age}`;
  const problem = { urgency: 'soon', title, detail: 'Run "colonnade backup create".' } as const;
  const isOld = expiresAtMs <= Date.now();
  return [
    { check: BACKUP_PROBLEM.name, about: 'installation', expiresAtMs, problem: isOld ? problem : undefined },
  ];
}

type ScheduledRun = Pick<LastBackup, 'runFailure'> & { since: string | undefined };

/** The titles contain no times, so that a failure that repeats stays the same problem. */
export function checkFailedBackups(lastBackup: LastBackup | undefined): HealthFinding[] {
  const { failure, runFailure, schedule, job, hosts } = lastBackup ?? {};
  const report = (about: string, title: string, detail: string): HealthFinding => ({
    check: FAILED_BACKUP_PROBLEM.name,
    about,
    problem: { urgency: 'soon', title, detail },
  });
  const describe = ({ at, reason }: { at: string; reason: string }, advice: string) =>
    `At ${at}: ${reason.replace(/\.$/u, '')}. ${advice}`;
  const createAdvice = 'Fix that, and run "colonnade backup create".';
  const findings = failure
    ? [report('backup', 'The last backup failed', describe(failure, createAdvice))]
    : [];
  const checkRun = (run: ScheduledRun, runJob: LastBackup['job'], where = ''): HealthFinding[] => {
    const about = `scheduled backup${where}`;
    if (run.runFailure)
      return [report(about, `The ${about} failed`, describe(run.runFailure, adviseOnJob(runJob)))];
    if (schedule === undefined || run.since === undefined) return [];
    const dueMs = Date.parse(run.since) + schedule.intervalMs;
    if (Date.now() < dueMs + FAILED_BACKUP_PROBLEM.limits.graceMs) return [];
    return [
      report(
        about,
        `The ${about} is overdue`,
        `None has finished since ${run.since}. ${adviseOnJob(runJob)}`,
      ),
    ];
  };
  return [
    ...findings,
    ...checkRun({ runFailure, since: hosts ? undefined : schedule?.since }, job),
    ...Object.entries(hosts ?? {}).flatMap(([host, run]) => checkRun(run, { host }, ` on ${host}`)),
  ];
}

/** A run from any other place would clear the problem, and leave the job broken. */
function adviseOnJob({ host, namespace }: LastBackup['job'] = {}): string {
  if (host !== undefined)
    return `On ${host}, read "journalctl -u colonnade-backup", fix the cause, and run "systemctl start colonnade-backup".`;
  if (namespace === undefined)
    return `Read your scheduler's log, fix the cause, and run "colonnade backup run" on the machine that has the schedule.`;
  const kubectl = `kubectl -n ${namespace}`;
  return `Find the last job with "${kubectl} get jobs", read "${kubectl} logs job/NAME", fix the cause, and run "${kubectl} create job NEW-NAME --from=cronjob/backup".`;
}
