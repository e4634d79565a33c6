import { ColonnadeError } from '@colonnade/contracts/basics';
import { type RewrapProgress, SEALED_PAGE_BYTES, type SealedRow } from '../port-keys.ts';
import { unpackValueText } from '../records/value-text.ts';
import { keyInUseError } from '../rules/key-use.ts';
import { formatSealedValuesCursor, parseSealedValuesCursor } from '../rules/sealed-cursor.ts';
import type { Db } from './connection.ts';
import type { WriterJobs } from './protocol.ts';

/** The tables that can contain encrypted values. */
const TABLES = ['pillars', 'pillar_versions', 'import_rows'] as const;

export function countKeyUse(db: Db): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  for (const table of TABLES) {
    const sql = `SELECT kid, count(*) AS n FROM ${table} WHERE kid IS NOT NULL GROUP BY kid`;
    for (const { kid, n } of db.all<{ kid: string; n: number }>(sql))
      counts.set(kid, (counts.get(kid) ?? 0) + n);
  }
  return counts;
}

type Row = Record<'pid' | 'tgt_type' | 'tgt_id' | 'pillarenv' | 'name' | 'value', string> & {
  tick: number;
  bytes: number;
};

export function listSealed(
  db: Db,
  kid: string,
  { after, limit }: { after: string | undefined; limit: number },
): { rows: SealedRow[]; next: string | undefined } {
  const { table, pid, tick } = parseSealedValuesCursor(after);
  const tableName = table === 'pillars' ? 'pillars' : 'pillar_versions';
  // Read only keys and sizes first, so that no more values are loaded than fit on a page.
  const entries = db.all<Row>(
    `SELECT pid, tick, octet_length(value) AS bytes FROM ${tableName} WHERE kid = ? AND (pid, tick) > (?, ?)
     ORDER BY kid, pid, tick LIMIT ?`,
    kid,
    pid,
    tick,
    limit,
  );
  const pageEntries = takePage(entries);
  const rows = pageEntries.flatMap((entry): SealedRow[] => {
    const sql = `SELECT pid, tgt_type, tgt_id, pillarenv, name, value FROM ${tableName} WHERE pid = ? AND tick = ?`;
    const row = db.get<Row>(sql, entry.pid, entry.tick);
    return row === undefined ? [] : [toSealedRow(row)];
  });
  const last = pageEntries.at(-1);
  const isEnd = pageEntries.length === entries.length && entries.length < limit;
  return { rows, next: formatSealedValuesCursor(table, isEnd ? undefined : last) };
}

/** Returns the leading rows that fit in SEALED_PAGE_BYTES, but always at least one. */
function takePage(entries: readonly Row[]): readonly Row[] {
  let bytes = 0;
  const overflowIndex = entries.findIndex((entry, i) => {
    bytes += entry.bytes;
    return i > 0 && bytes > SEALED_PAGE_BYTES;
  });
  return overflowIndex === -1 ? entries : entries.slice(0, overflowIndex);
}

function toSealedRow({ pid, tgt_type, tgt_id, pillarenv, name, value }: Row): SealedRow {
  return {
    pid,
    tgtType: tgt_type as SealedRow['tgtType'],
    tgtId: tgt_id,
    pillarenv,
    name,
    value: unpackValueText(value),
  };
}

/** Runs in the open transaction. A value is swapped only if its whole text matches. */
export function swapSealed(db: Db, swaps: WriterJobs['swapSealed']['ask']): number {
  let swapped = 0;
  for (const { pid, from, to } of swaps) {
    const changed =
      db.run('UPDATE pillars SET value = ? WHERE pid = ? AND is_secret = 1 AND value = ?', to, pid, from) +
      db.run(
        'UPDATE pillar_versions SET value = ? WHERE pid = ? AND is_secret = 1 AND value = ?',
        to,
        pid,
        from,
      );
    if (changed > 0) swapped += 1;
  }
  return swapped;
}

export function readClosedKids(db: Db): readonly string[] {
  return JSON.parse(db.get<{ closed_kids: string }>('SELECT closed_kids FROM meta')?.closed_kids ?? '[]');
}

/** Runs in the open transaction, so no other write can come between the check and the update. */
export function closeKids(db: Db, kids: WriterJobs['closeKids']['ask']): undefined {
  const before = readClosedKids(db);
  for (const kid of kids.filter((candidate) => !before.includes(candidate)))
    for (const table of TABLES)
      if (db.get(`SELECT 1 FROM ${table} WHERE kid = ? LIMIT 1`, kid) !== undefined) throw keyInUseError(kid);
  if (db.run('UPDATE meta SET closed_kids = ?', JSON.stringify(kids)) === 1) return;
  throw new ColonnadeError('unavailable', 'the estate has no clock');
}

export function readRewrap(db: Db): RewrapProgress | undefined {
  const text = db.get<{ rewrap: string | null }>('SELECT rewrap FROM meta')?.rewrap;
  return text == null ? undefined : { finishedAtMs: undefined, ...JSON.parse(text) };
}

export function writeRewrap(db: Db, progress: RewrapProgress): undefined {
  db.run('UPDATE meta SET rewrap = ?', JSON.stringify(progress));
}
