// Reverting a commit that replaced a secret turns `!sealed ID` back into `!secret`, which keeps the new secret. A pull
// makes the same edit, but it also moves `seen` past the replacement.
import { toIsoTime } from '@colonnade/contracts';
import type { EstateStore, PillarVersion } from '@colonnade/estate-store';
import { type FoundMarker, formatFieldPath, listMarkers } from '@colonnade/value/outline';
import { listSealedIds } from '../secrets/sealed-ids.ts';
import type { ComparisonContext } from './comparison.ts';
import { describeSecretLocation } from './secret-origins.ts';

type Store = Pick<EstateStore, 'listVersions' | 'wasApplied'>;

const MAX_VERSIONS_SEARCHED = 20;

/** Notes each `!secret` that stands for a secret which an apply has replaced since the last pull. */
export async function addUnrevertedSecretNotes(
  store: Store,
  { estate, fileIndex, head: { seen }, notes, findSupplier }: ComparisonContext,
): Promise<void> {
  for (const [key, file] of fileIndex.pillars) {
    const pillar = estate.pillars.get(key)?.pillar;
    if (!pillar?.isSecret || pillar.tick <= seen) continue;
    const secretMarkers = listMarkers(file.form).filter(({ tag }) => tag === '!secret');
    if (secretMarkers.length === 0) continue;
    const page = { after: pillar.tick + 1, limit: MAX_VERSIONS_SEARCHED, newestFirst: true };
    const versions = await store.listVersions(pillar.pid, page);
    for (const marker of secretMarkers) {
      const current = findSealedId(versions[0], marker);
      const i = versions.findIndex((version) => findSealedId(version, marker) !== current);
      const earlier = findSealedId(versions[i], marker);
      const write = versions[i - 1];
      if (current === undefined || earlier === undefined || write?.op !== 'update') continue;
      if (write.tick <= seen || !(await store.wasApplied(write.tick))) continue;
      const timestamp = `at ${toIsoTime(write.updatedAtMs)} (clock ${write.tick})`;
      const supplier = await findSupplier(write, current);
      const from = supplier === undefined ? '' : ` from ${supplier.tokens[0].sub}`;
      notes.push(
        `${describeSecretLocation(file, marker.path)} keeps the newer secret${from}, which an apply stored ${timestamp}. To bring back the one that it replaced, write "!sealed ${earlier}" instead of !secret. To confirm the newer one, write "!sealed ${current}".`,
      );
    }
  }
}

function findSealedId(version: PillarVersion | undefined, { path }: FoundMarker): string | undefined {
  if (version === undefined || version.purged) return undefined;
  return listSealedIds(version).find((sealed) => formatFieldPath(sealed.path) === formatFieldPath(path))?.id;
}
