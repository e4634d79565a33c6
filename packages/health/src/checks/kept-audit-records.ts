import type { Vitals } from '@colonnade/contracts';
import type { HealthCheck } from '../check.ts';

const NEARLY_FULL_PERCENT = 80;

export const keptAuditRecordsCheck: HealthCheck = {
  name: 'audit_kept_records',
  part: 'audit-sink',
  warnsWhen: `the changes or lookups that outlive the full audit log fill ${NEARLY_FULL_PERCENT}% of their share of \`AUDIT_LOG_KEPT_MAXSIZE\`, can't be written, or have an index that was changed or deleted`,
  run: ({ vitals }) => [
    ...new Map(vitals.flatMap(checkKeptRecords).map((finding) => [finding.about, finding])).values(),
  ],
};

function checkKeptRecords({ host, audit_kept: kept }: Vitals): { about: string; warning: string }[] {
  if (kept === undefined) return [];
  const warnings = [
    kept.failure !== undefined &&
      `On ${host}, audit-sink cannot update the kept records (${kept.failure}), so old files of the audit log are piling up. Check the disk and audit-sink's own log.`,
    kept.tampered_ms !== undefined &&
      `On ${host}, audit-sink found at ${new Date(kept.tampered_ms).toISOString()} that the audit log's kept records had been changed or deleted. Find out who did it, and look for the records in a backup.`,
    kept.is_enabled && describeUsage(host, kept),
  ].filter(Boolean);
  return warnings.length === 0 ? [] : [{ about: host, warning: warnings.join(' ') }];
}

function describeUsage(host: string, kept: NonNullable<Vitals['audit_kept']>): string | undefined {
  const advice = `Raise AUDIT_LOG_KEPT_MAXSIZE to ${2 * kept.max_mib}, or lower AUDIT_LOG_MAXAGE.`;
  if (kept.has_overflowed)
    return `On ${host}, the audit log's kept records have outgrown ${kept.max_mib} MiB, so the oldest were deleted early. ${advice}`;
  const percent = Math.max(kept.changes_percent, kept.lookups_percent);
  if (percent < NEARLY_FULL_PERCENT) return undefined;
  const records = percent === kept.changes_percent ? 'changes and reveals' : 'lookups';
  return `On ${host}, the audit log's kept ${records} fill ${percent}% of their space, and the oldest are deleted when it is full. ${advice}`;
}
