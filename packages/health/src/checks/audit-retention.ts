import { formatQuantity, type Vitals } from '@colonnade/contracts';
import type { HealthCheck } from '../check.ts';

export const auditRetentionCheck: HealthCheck = {
  name: 'audit_retention',
  part: 'audit-sink',
  warnsWhen: 'the audit log grows so fast that `AUDIT_LOG_MAXBACKUP` deletes files before `AUDIT_LOG_MAXAGE`',
  run: ({ vitals }) => [
    ...new Map(vitals.flatMap(describeShortfall).map((finding) => [finding.about, finding])).values(),
  ],
};

function describeShortfall({
  host,
  audit_shortfall: shortfall,
  audit_kept: kept,
}: Vitals): { about: string; warning: string }[] {
  if (shortfall === undefined) return [];
  const { days, wanted_days, needed_files, needed_gib } = shortfall;
  const coverage = days === 0 ? 'less than a day' : `about ${formatQuantity(days, 'day')}`;
  const space = `${needed_gib} GiB before compression`;
  const warning = `At its current rate, the audit log on ${host} will cover ${coverage} instead of ${wanted_days}. Raise AUDIT_LOG_MAXBACKUP to ${needed_files}, which takes up to ${space}, or lower AUDIT_LOG_MAXAGE.`;
  const keptNote = kept?.is_enabled
    ? ` Changes and reveals are kept for longer. If you set AUDIT_LOG_MAXBACKUP, also set AUDIT_LOG_KEPT_MAXSIZE=${kept.max_mib} so that they still are.`
    : '';
  return [{ about: host, warning: warning + keptNote }];
}
