import { type Referrer, readOutline } from '@colonnade/contracts';
import type { EstateStore, PillarRecord } from '@colonnade/estate-store';
import {
  formatFieldPath,
  formatReference,
  listMarkerReferences,
  listMarkers,
} from '@colonnade/value/outline';
import type { ReferenceCache } from './reference-cache.ts';
import { findReferenceTargets } from './reference-graph.ts';

const OUTLINES_PER_PAGE = 100;
const MAX_LISTED_REFERENCES = 100;

/** Returns one page of the pillars that refer to a name, ordered by pid. */
export async function listReferrers(
  store: Pick<EstateStore, 'listOutlines'>,
  references: ReferenceCache,
  name: string,
  page: { after: string | undefined; limit: number },
  isVisible: (pillar: PillarRecord) => boolean,
): Promise<{ rows: Referrer[]; next: string | undefined }> {
  const rows: Referrer[] = [];
  if (!(await references()).referrers.has(name)) return { rows, next: undefined };
  let { after } = page;
  do {
    const outlines = await store.listOutlines({ after, limit: OUTLINES_PER_PAGE });
    for (const pillar of outlines.rows) {
      if (!isVisible(pillar) || !findReferenceTargets(pillar)?.includes(name)) continue;
      if (rows.length === page.limit) return { rows, next: rows.at(-1)?.pid };
      rows.push(viewReferrer(pillar, name));
    }
    after = outlines.next;
  } while (after !== undefined);
  return { rows, next: undefined };
}

function viewReferrer(
  { pid, tgtType, tgtId, pillarenv, name, value }: PillarRecord,
  target: string,
): Referrer {
  const references = listMarkers(readOutline(value)?.value ?? null).flatMap(({ path, tag, marker }) =>
    listMarkerReferences(marker)
      .filter((reference) => reference.name === target)
      .map(({ keys }) => ({ field: formatFieldPath(path), tag, to: formatReference(target, keys) })),
  );
  return {
    pid,
    tgt_type: tgtType,
    tgt_id: tgtId,
    pillarenv,
    name,
    references: references.slice(0, MAX_LISTED_REFERENCES),
  };
}
