import type { LastBackup } from '@colonnade/bus';
import { DAY_MS, formatQuantity } from '@colonnade/contracts';
import type { HealthCheck, ProblemDefinition } from '../check.ts';
import type { HealthFinding } from '../findings.ts';

export const BACKUP_PROBLEM = {
  name: 'backup',
  kind: 'service',
  needs: ['streams'],
  limits: { ageMs: 8 * DAY_MS },
  when: 'the last `backup create` was at least {ageMs} ago. This check applies only if you installed with `colonnade deploy`',
  alert: 'BackupIsOld',
  summary: 'The last backup of the @ is over a week old.',
  remedy:
    'Take [a backup](../operate/backup.md) now. Then [schedule backups](../operate/backup.md#schedule-backups), or find out why your schedule has stopped.',
} as const satisfies ProblemDefinition;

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
