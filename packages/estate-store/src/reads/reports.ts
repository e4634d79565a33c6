// Reads rows of the `reports` table as the kind that their key stands for.

import { type EvidenceReportRow, type MasterReportRow, masterReportKey } from '../records/reports.ts';
import type { RowStore } from '../records/rows.ts';
import { readMasters } from './records.ts';

export type ReportKey = EvidenceReportRow['id'];
type ReportByKey<K extends ReportKey> = Extract<EvidenceReportRow, { id: K }>;

export async function readReport<K extends ReportKey>(rows: RowStore, key: K) {
  return (await rows.get('reports', key)) as ReportByKey<K> | undefined;
}

export async function readReports<K extends ReportKey>(rows: RowStore, keys: readonly K[]) {
  return (await rows.getAll('reports', keys)) as Map<K, ReportByKey<K> | undefined>;
}

/** Reads the rows of the masters that have reported, which are the only evidence that a copy keeps. */
export async function readReportingMasters(rows: RowStore): Promise<MasterReportRow[]> {
  const keys = (await readMasters(rows)).map(({ id }) => masterReportKey(id));
  return [...(await readReports(rows, keys)).values()].flatMap((row) =>
    row?.hosts === undefined ? [] : row,
  );
}
