import type { PillarVersion } from '../records/pillars.ts';
import type { RowStore } from '../records/rows.ts';
import { checkPageLimit, type Page, type StorePageRequest } from '../rules/page.ts';

/**
 * Lists the pillars whose last version is a deletion.
 * @throws ColonnadeError `bad_request` for an invalid limit
 */
export async function listDeleted(
  rows: RowStore,
  { name }: { name?: string },
  { after = '', limit }: StorePageRequest,
): Promise<Page<PillarVersion>> {
  checkPageLimit(limit);
  const deletions = await rows.findDeletions({ name, after, limit });
  const versions: PillarVersion[] = [];
  for (const pid of new Set(deletions)) {
    const [last] = await rows.find('versions', { where: { pid }, order: 'last', limit: 1 });
    if (last?.op === 'delete' && (name === undefined || last.name === name)) versions.push(last);
  }
  return { rows: versions, next: deletions[limit - 1] };
}
