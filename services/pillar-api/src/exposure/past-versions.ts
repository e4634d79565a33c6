import { readOutline } from '@colonnade/contracts';
import type { EstateStore, PillarRecord, PillarVersion, VersionMetadata } from '@colonnade/estate-store';
import { listSecretFieldIds } from './secrets.ts';

type Store = Pick<EstateStore, 'readScopePage' | 'filterEverOutlined' | 'listVersions' | 'getPillar'>;

export type PastVersions = {
  /**
   * The versions that were in the scopes, with the IDs of their secret fields. Versions of a pillar that are delivered
   * in the same way share one entry.
   */
  fieldIdsByVersion: Map<PillarRecord, Set<string>>;
  /** The current state of those pillars by pid, or undefined if deleted. */
  currentByPid: Map<string, PillarRecord | undefined>;
  /** The time since which each of them has had its current name and scope, as far as the history shows. */
  placedAtMsByPid: Map<string, number>;
};

const PAGE_SIZE = 250;

/**
 * Reads the only histories that can add to a minion's secrets: those of secrets that the scopes no longer deliver, and
 * those with outlines, whose fields and references can lead to other pillars.
 * @param deliveredPids the pids that the scopes deliver now
 */
export async function readPastVersions(
  store: Store,
  pillarenvs: ReadonlySet<string>,
  deliveredPids: ReadonlySet<string>,
): Promise<PastVersions> {
  const past: PastVersions = {
    fieldIdsByVersion: new Map(),
    currentByPid: new Map(),
    placedAtMsByPid: new Map(),
  };
  for await (const marks of readChanged(store, pillarenvs)) {
    const outlined = new Set(await store.filterEverOutlined(marks.map(({ pid }) => pid)));
    for (const { pid, op, isSecret } of marks) {
      const isWithdrawn = isSecret && op !== 'delete' && !deliveredPids.has(pid);
      if (past.currentByPid.has(pid) || !(isWithdrawn || outlined.has(pid))) continue;
      await addVersions(past, readVersions(store, pid), pillarenvs);
      past.currentByPid.set(pid, await store.getPillar(pid));
    }
  }
  return past;
}

/** Yields pages with the newest version of each pillar that was ever in the scopes, unless that is its only one. */
async function* readChanged(store: Store, pillarenvs: Iterable<string>): AsyncGenerator<VersionMetadata[]> {
  for (const pillarenv of pillarenvs) {
    let after: string | undefined;
    do {
      const page = { pids: undefined, at: Number.MAX_SAFE_INTEGER, after, limit: PAGE_SIZE };
      const { marks, next } = await store.readScopePage(pillarenv, page);
      yield marks.filter(({ pid }, i) => marks[i - 1]?.pid === pid);
      after = next;
    } while (after !== undefined);
  }
}

async function* readVersions(store: Store, pid: string): AsyncGenerator<PillarVersion> {
  let after: number | undefined;
  do {
    const versions = await store.listVersions(pid, { after, limit: PAGE_SIZE });
    yield* versions;
    after = versions[PAGE_SIZE - 1]?.tick;
  } while (after !== undefined);
}

async function addVersions(
  { fieldIdsByVersion, placedAtMsByPid }: PastVersions,
  versions: AsyncIterable<PillarVersion>,
  pillarenvs: ReadonlySet<string>,
): Promise<void> {
  const idsByKey = new Map<string, Set<string>>();
  let before: PillarVersion | undefined;
  for await (const version of versions) {
    if (before?.op === 'delete' || before?.name !== version.name || before.pillarenv !== version.pillarenv)
      placedAtMsByPid.set(version.pid, version.updatedAtMs);
    before = version;
    if (!pillarenvs.has(version.pillarenv)) continue;
    const { hidden, generated, refersTo = [] } = readOutline(version.value) ?? {};
    const key = JSON.stringify([version.name, hidden, generated, ...refersTo]);
    const ids = idsByKey.get(key) ?? new Set();
    if (!idsByKey.has(key)) fieldIdsByVersion.set(version, ids);
    idsByKey.set(key, ids);
    for (const id of listSecretFieldIds(version)) ids.add(id);
  }
}
