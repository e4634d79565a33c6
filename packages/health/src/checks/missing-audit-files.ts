import { describeMissingAuditFiles } from '@colonnade/contracts';
import type { HealthCheck } from '../check.ts';

export const missingAuditFilesCheck: HealthCheck = {
  name: 'audit_files',
  part: 'audit-log',
  warnsWhen: 'another program, such as logrotate, has moved or deleted a file of the audit log',
  run: ({ vitals }) =>
    Array.from(
      new Map(
        vitals.flatMap(({ host, missing_audit_files: missingFiles }) =>
          missingFiles ? [[host, missingFiles]] : [],
        ),
      ),
      ([host, { count, newest }]) => ({
        about: host,
        warning: `On ${host}, ${describeMissingAuditFiles(count)}. Move ${count === 1 ? 'it' : 'the newest'} to ${newest} (with .gz added if it is compressed), and keep logrotate out of that folder. If it is gone, this warning ends when retention removes its journal.`,
      }),
    ),
};
