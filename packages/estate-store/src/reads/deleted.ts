import type { PillarVersion } from '../records/pillars.ts';
import type { Rows } from '../records/rows.ts';
import { checkLimit, type Page, type PageRequest } from '../rules/page.ts';

/** The number of versions scanned per page. Deletions have no index, so this bounds the time of a read. */
const SLICE = 2000;

/**
 * Lists the pillars whose last version is a deletion.
 * @throws ColonnadeError `bad_request` for an invalid limit
 */
export async function listDeleted(
  rows: Rows,
  { name }: { name?: string },
  { after = '', limit }: PageRequest,
): Promise<Page<PillarVersion>> {
  checkLimit(limit);
  const [end] = await rows.find('marks', { where: { pid: { above: after } }, skip: SLICE, limit: 1 });
  const where = { pid: { above: after, upTo: end?.pid }, op: 'delete', name };
  const deletions = await rows.find('marks', { where, limit });
  const found: PillarVersion[] = [];
  for (const pid of new Set(deletions.map((one) => one.pid))) {
    const [last] = await rows.find('versions', { where: { pid }, order: 'last', limit: 1 });
    if (last?.op === 'delete' && (name === undefined || last.name === name)) found.push(last);
  }
  return { rows: found, next: deletions.length === limit ? deletions.at(-1)?.pid : end?.pid };
}
