/** Returns a health report as people read it, with one entry for each cause. */
export function toCondensedReport<Report extends { condensed?: object | undefined }>(report: Report): Report {
  return report.condensed ? { ...report, warnings: undefined, ...report.condensed } : report;
}
