/** How far back the audit log goes. The times are absent unless a search's period begins before the full log does. */
export type AuditCoverage = {
  /** The log has every record since this time. */
  complete_since?: string | undefined;
  /** From this time until `complete_since`, it has only changes, reveals and each minion's latest lookups. */
  kept_since?: string | undefined;
  /** Set if the size limit has cost lookups after `kept_since`. From this time on, none of the latest is missing. */
  lookups_since?: string | undefined;
};

/** Returns a sentence without its capital and period, or undefined if the log covers the whole period. */
export function describeAuditCoverage(
  { complete_since: completeSince, kept_since: keptSince, lookups_since: lookupsSince }: AuditCoverage,
  formatTime = (time: string): string => time,
): string | undefined {
  if (completeSince === undefined) return undefined;
  const fullLog = `the full audit log begins at ${formatTime(completeSince)}`;
  if (keptSince === undefined) return `${fullLog}, so earlier requests may be missing`;
  const lookups = lookupsSince === undefined ? '' : ` (lookups only to ${formatTime(lookupsSince)})`;
  return `${fullLog}. Before that, only changes, reveals and each minion's latest lookups were kept, back to ${formatTime(keptSince)}${lookups}`;
}
