import type { EstateStore, VersionMetadata } from '@colonnade/estate-store';
import { createFieldError } from '../estate/field-error.ts';
import { toDisplayValue } from '../estate/view-fields.ts';
import { fillPage, slicePage } from '../http/pagination.ts';

type Store = Pick<EstateStore, 'listNewestChanges' | 'listVersions'>;

/**
 * Returns one page of the versions that entered, changed in or left these scopes, newest first, each with its
 * predecessor.
 * @param span in epoch milliseconds, excluding `untilMs`
 * @throws ColonnadeError `unprocessable` for the cursor of another list
 */
export async function listRecentChanges(
  store: Store,
  scopes: readonly string[],
  span: { sinceMs: number; untilMs: number },
  page: { after: string | undefined; limit: number; hidesSkipped?: boolean },
  isVisible: (version: VersionMetadata) => Promise<boolean> = async () => true,
) {
  const period = { ...span, untilMs: span.untilMs === Infinity ? undefined : span.untilMs };
  const readChange = async ({ pid, tick }: VersionMetadata) => {
    const [version, previous] = await store.listVersions(pid, {
      after: tick + 1,
      limit: 2,
      newestFirst: true,
    });
    if (version?.tick !== tick) return [];
    return [{ version, previous: previous && (await isVisible(previous)) ? previous : undefined }];
  };
  return await fillPage(
    page,
    async ({ after, limit }) => {
      const marks = await store.listNewestChanges(scopes, {
        ...period,
        after: parseSortKey(after),
        limit: limit + 1,
      });
      const { rows, next } = slicePage(marks, { after, limit }, toSortKey);
      return { rows: (await Promise.all(rows.map(readChange))).flat(), next };
    },
    ({ version }) => isVisible(version),
    ({ version }) => toSortKey(version),
    ({ version, previous }) => [
      toDisplayValue(version),
      previous === undefined ? null : toDisplayValue(previous),
    ],
  );
}

function parseSortKey(key: string | undefined): Pick<VersionMetadata, 'pid' | 'tick'> | undefined {
  if (key === undefined) return undefined;
  const [, rank, pid] = /^(\d{16})\/(.+)$/su.exec(key) ?? [];
  if (pid === undefined)
    throw createFieldError('cursor', 'does not belong to this list; start from the first page');
  return { pid, tick: Number.MAX_SAFE_INTEGER - Number(rank) };
}

/** Builds a key that sorts the newest version first. */
function toSortKey({ tick, pid }: VersionMetadata): string {
  return `${Number.MAX_SAFE_INTEGER - tick}/${pid}`;
}
