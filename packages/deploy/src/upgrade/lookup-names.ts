import { LOOKUP_PILLAR_PREFIX } from '@colonnade/contracts';
import { PREVIOUS_RELEASE } from '@colonnade/contracts/handover';
import { compareVersions } from '@colonnade/contracts/versions';
import { describeAmbiguousLookupNames } from '@colonnade/merge';
import type { Installation } from '../installation.ts';
import { fetchPillars } from './rank-changes.ts';

/** @param from the running release. A later one than the previous has real values for environments. */
export async function findLookupNameObstacles(
  site: Installation,
  api: string,
  from = PREVIOUS_RELEASE,
): Promise<string[]> {
  if (compareVersions(from, PREVIOUS_RELEASE) > 0) return [];
  return describeAmbiguousLookupNames(await fetchPillars(site, api, { name_prefix: LOOKUP_PILLAR_PREFIX }));
}
