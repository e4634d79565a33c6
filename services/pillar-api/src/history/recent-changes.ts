import type { EstateStore, VersionMetadata } from '@colonnade/estate-store';
import { createFieldError } from '../estate/field-error.ts';
import { toDisplayValue } from '../estate/view-fields.ts';
import { fillPage, slicePage } from '../http/pagination.ts';

type Store = Pick<EstateStore, 'listNewestChanges' | 'listVersions'>;

/** After `select` has dropped a version, scan this many at once, because one import can write thousands. */
const WIDE_SCAN_ROWS = 2000;

/**
 * Returns one page of the versions that entered, changed in or left these scopes, newest first, each with its
 * predecessor.
 * @param span in epoch milliseconds, excluding `untilMs`
 * @param select drops versions before their values are read
 * @throws ColonnadeError `unprocessable` for the cursor of another list
 */
export async function listRecentChanges(
  store: Store,
  scopes: readonly string[],
  span: { sinceMs: number; untilMs: number },
  page: { after: string | undefined; limit: number; hidesSkipped?: boolean },
  isVisible: (version: VersionMetadata) => Promise<boolean> = async () => true,
  select = async (versions: readonly VersionMetadata[]) => versions,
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
  let isSparse = false;
  return await fillPage(
    page,
    async ({ after, limit }) => {
      const scanLimit = isSparse ? WIDE_SCAN_ROWS : limit + 1;
      const marks = await store.listNewestChanges(scopes, {
        ...period,
        after: parseSortKey(after),
        limit: scanLimit,
      });
      const selected = await select(marks);
      isSparse ||= selected.length < marks.length;
      const { rows, next } = slicePage(selected, { after, limit }, toSortKey);
      const scanEnd = marks[scanLimit - 1];
      return {
        rows: (await Promise.all(rows.map(readChange))).flat(),
        next: next ?? (scanEnd && toSortKey(scanEnd)),
      };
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
