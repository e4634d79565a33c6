// Reads rows of the `reports` table as the kind that their key stands for.
import type { EvidenceReportRow } from '../records/reports.ts';
import type { RowStore } from '../records/rows.ts';

export type ReportKey = EvidenceReportRow['id'];
type ReportByKey<K extends ReportKey> = Extract<EvidenceReportRow, { id: K }>;

export async function readReport<K extends ReportKey>(rows: RowStore, key: K) {
  return (await rows.get('reports', key)) as ReportByKey<K> | undefined;
}

export async function readReports<K extends ReportKey>(rows: RowStore, keys: readonly K[]) {
  return (await rows.getAll('reports', keys)) as Map<K, ReportByKey<K> | undefined>;
}
