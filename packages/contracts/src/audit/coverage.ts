/** How far back the audit log goes. Both times are absent unless a search's period begins before the full log does. */
export type AuditCoverage = {
  /** The log has every record since this time. */
  complete_since?: string | undefined;
  /** From this time until `complete_since`, it has only changes, reveals and each minion's latest lookups. */
  kept_since?: string | undefined;
};

/** Returns a sentence without its capital and period, or undefined if the log covers the whole period. */
export function describeAuditCoverage(
  { complete_since: completeSince, kept_since: keptSince }: AuditCoverage,
  formatTime = (time: string): string => time,
): string | undefined {
  if (completeSince === undefined) return undefined;
  const fullLog = `the full audit log begins at ${formatTime(completeSince)}`;
  if (keptSince === undefined) return `${fullLog}, so earlier requests may be missing`;
  return `${fullLog}. Before that, only changes, reveals and each minion's latest lookups were kept, back to ${formatTime(keptSince)}`;
}
