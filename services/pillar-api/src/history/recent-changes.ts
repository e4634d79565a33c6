import { ColonnadeError, LIMITS } from '@colonnade/contracts';
import type { EstateStore, VersionMark } from '@colonnade/estate-store';
import { shownValue } from '../estate/view-fields.ts';
import { cutPage, fillPage } from '../http/pages.ts';

type Store = Pick<EstateStore, 'readScopeHistory' | 'listVersions'>;

/**
 * Returns one page of the versions that entered, changed in or left these scopes, newest first, each with its
 * predecessor.
 * @param span in epoch milliseconds, excluding `untilMs`
 * @throws ColonnadeError `unprocessable` if a scope has too many versions
 */
export async function listRecentChanges(
  store: Store,
  scopes: readonly string[],
  span: { sinceMs: number; untilMs: number },
  page: { after: string | undefined; limit: number },
) {
  const all = await readMarks(store, scopes);
  const marks = all.filter(({ updatedAtMs }) => updatedAtMs >= span.sinceMs && updatedAtMs < span.untilMs);
  const readChange = async ({ pid, tick }: VersionMark) => {
    const [version, previous] = await store.listVersions(pid, {
      after: tick + 1,
      limit: 2,
      newestFirst: true,
    });
    return version?.tick === tick ? [{ version, previous }] : [];
  };
  return await fillPage(
    page,
    async (chunk) => {
      const { rows, next } = cutPage(marks, chunk, keyOf);
      return { rows: (await Promise.all(rows.map(readChange))).flat(), next };
    },
    () => true,
    ({ version }) => keyOf(version),
    ({ version, previous }) => [shownValue(version), previous === undefined ? null : shownValue(previous)],
  );
}

async function readMarks(store: Store, scopes: readonly string[]): Promise<VersionMark[]> {
  const found = new Map<string, VersionMark>();
  for (const scope of scopes) {
    const limit = LIMITS.scopeVersions - found.size;
    const { marks } = await store.readScopeHistory(scope, { pids: undefined, limit });
    if (marks === undefined) {
      const why = `the scopes of this minion have more than ${LIMITS.scopeVersions} versions`;
      throw new ColonnadeError('unprocessable', `${why}: search pillars by time, or keep less history`);
    }
    for (const [index, mark] of marks.entries()) {
      const before = marks[index - 1];
      const wasHere = before?.pid === mark.pid && before.pillarenv === scope;
      if (wasHere || mark.pillarenv === scope) found.set(keyOf(mark), mark);
    }
  }
  return [...found.values()];
}

/** Builds a key that sorts the newest version first. */
function keyOf({ tick, pid }: VersionMark): string {
  return `${Number.MAX_SAFE_INTEGER - tick}/${pid}`;
}
