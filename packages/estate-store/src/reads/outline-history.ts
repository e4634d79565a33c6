import type { PillarVersion } from '../records/pillars.ts';
import type { RowStore } from '../records/rows.ts';
import { checkPageLimit, type Page, type StorePageRequest } from '../rules/page.ts';

/**
 * Lists every version of the pillars that ever had an outline that a user wrote. The limit counts pillars.
 * @throws ColonnadeError `bad_request` for an invalid limit
 */
export async function listOutlinedVersions(
  rows: RowStore,
  { after = '', limit }: StorePageRequest,
): Promise<Page<PillarVersion>> {
  checkPageLimit(limit);
  const pids = await rows.findEverOutlined({ after, limit });
  const versions = pids.length === 0 ? [] : await rows.find('versions', { where: { pid: pids } });
  return { rows: versions.toSorted((a, b) => a.tick - b.tick), next: pids[limit - 1] };
}
