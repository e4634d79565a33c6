import { hasOutline, LIMITS, readOutline } from '@colonnade/contracts';
import { stringifyCanonical } from '@colonnade/value';
import { readInstallationMark } from '../mutations/installation-mark.ts';
import type { EstateStore, PillarFilter } from '../port.ts';
import {
  type BatchLookups,
  type BulkReads,
  type PillarSearchFilter,
  SEARCH_SLICE_SIZE,
} from '../port-bulk.ts';
import type { Awaitable } from '../records/awaitable.ts';
import { toAppliedCommitNoteKey } from '../records/record-history.ts';
import type { CollectionRecord } from '../records/records.ts';
import type { RowStore, Where } from '../records/rows.ts';
import type { ClockState } from '../rules/clock.ts';
import { checkPageLimit, type StorePageRequest } from '../rules/page.ts';
import { createBatchLookups } from './batch-lookups.ts';
import { listDeleted } from './deleted.ts';
import { createMinionStateReads, type MinionStateReads } from './minion-states.ts';
import { listNewestChanges } from './newest-changes.ts';
import { listOutlinedVersions } from './outline-history.ts';
import { findMoves, readReasons, readStates } from './record-history.ts';
import { createRecordReads, type ReadRunner, type RecordReads, readPage } from './records.ts';
import { findScopeChange, listScopePids, readScopePage } from './scope-history.ts';
import { createSecretUseReads, type SecretUseReads } from './secret-uses.ts';

/** The reads that are implemented the same way on every database. */
type Reads = RecordReads &
  Omit<BatchLookups, 'listCollections'> &
  MinionStateReads &
  SecretUseReads &
  Pick<
    EstateStore,
    | ('getPillar' | 'findPillar' | 'listPillars' | 'searchPillars' | 'listVersions' | 'getVersion')
    | ('listScopePids' | 'readScopePage' | 'findScopeChange' | 'getBranch' | 'readStates' | 'readReasons')
    | ('findSavedResponse' | 'readOutbox' | 'getVersionBefore' | 'listDeleted' | 'listOutlines' | 'findMoves')
    | ('wasApplied' | 'listNewestChanges' | 'filterEverOutlined' | 'listOutlinedVersions')
    | ('getLease' | 'readInstallationMark' | 'readMetadata')
  >;

/**
 * @param read runs one query
 * @param readInSnapshot runs several queries against the same snapshot
 */
export function createReads(
  read: ReadRunner,
  readInSnapshot: <T>(run: (rows: RowStore, clock: ClockState) => Awaitable<T>) => Promise<T>,
): Reads {
  return {
    ...createRecordReads(read),
    ...createBatchLookups(read),
    ...createMinionStateReads(read),
    ...createSecretUseReads(read),
    getPillar: (pid) => read((rows) => rows.get('pillars', pid)),
    findPillar: (tgtType, tgtId, name, pillarenv) =>
      read(async (rows) => (await rows.find('pillars', { where: { tgtType, tgtId, name, pillarenv } }))[0]),
    listPillars: (filter, page) => read((rows) => listPillars(rows, filter, page)),
    listOutlines: (page) => read((rows) => listOutlines(rows, page)),
    searchPillars: (search, page) => readInSnapshot((rows) => searchPillars(rows, search, page)),
    listVersions: (pid, page) =>
      read((rows) =>
        page?.newestFirst
          ? rows.find('versions', {
              where: { pid, tick: { below: page.after } },
              order: 'last',
              limit: page.limit,
            })
          : rows.find('versions', { where: { pid, tick: { above: page?.after } }, limit: page?.limit }),
      ),
    getVersion: (pid, tick) =>
      read(async (rows) => {
        const [version] = await rows.find('versions', { where: { pid, tick }, order: 'last', limit: 1 });
        return version;
      }),
    getVersionBefore: (pid, below) =>
      read(async (rows) => {
        const [version] = await rows.find('versions', {
          where: { pid, tick: { below } },
          order: 'last',
          limit: 1,
        });
        return version;
      }),
    listDeleted: (filter, page) => readInSnapshot((rows) => listDeleted(rows, filter, page)),
    listNewestChanges: (scopes, query) => read((rows) => listNewestChanges(rows, scopes, query)),
    filterEverOutlined: (pids) => read((rows) => rows.filterEverOutlined(pids)),
    listScopePids: (scope, since) => readInSnapshot((rows) => listScopePids(rows, scope, since)),
    readScopePage: (scope, query) =>
      readInSnapshot((rows, clock) => readScopePage(rows, clock, scope, query)),
    findScopeChange: (scope, query) =>
      readInSnapshot((rows, clock) => findScopeChange(rows, clock, scope, query)),
    readStates: (table, key) => readInSnapshot((rows) => readStates(rows, table, key)),
    listOutlinedVersions: (page) => read((rows) => listOutlinedVersions(rows, page)),
    findMoves: (key) => readInSnapshot((rows) => findMoves(rows, key)),
    readReasons: (ticks) => read((rows) => readReasons(rows, ticks)),
    wasApplied: (tick) => read((rows) => rows.has('notes', { id: toAppliedCommitNoteKey(tick) })),
    readInstallationMark: () => read(readInstallationMark),
    readMetadata: (name) => read((rows) => rows.readMetadata(name)),
    getLease: (name) => read((rows) => rows.get('leases', name)),
    getBranch: (id) => readInSnapshot((rows) => readBranch(rows, id)),
    findSavedResponse: (scope) =>
      read(async (rows) => {
        const saved = await rows.get('answers', scope);
        if (saved === undefined || saved.expiresAtMs <= Date.now()) return undefined;
        return { fingerprint: saved.fingerprint, response: saved.response, tick: saved.tick };
      }),
    readOutbox: (limit) => read((rows) => rows.find('outbox', { limit })),
  };
}

/** Another program's pillars have no pid until they are adopted, and are not listed. */
function listPillars(rows: RowStore, { tgtTypes, master, ...rest }: PillarFilter, page: StorePageRequest) {
  // Nearly all pillars belong to minions. Adding a condition on the target makes MongoDB use an index that can skip
  // those pillars.
  const tgtId = rest.tgtId ?? (tgtTypes.includes('minion') ? undefined : { from: '' });
  const where = { ...rest, tgtId, ofMaster: master, tgtType: tgtTypes };
  return readPage(rows, 'pillars', where, { ...page, after: page.after ?? '' });
}

/** Rechecks each value, because on MongoDB another program that replaces an outline leaves the indexed flag set. */
async function listOutlines(rows: RowStore, page: StorePageRequest) {
  const result = await readPage(rows, 'pillars', { hasOutline: true }, { ...page, after: page.after ?? '' });
  return { ...result, rows: result.rows.filter(({ value }) => hasOutline(value)) };
}

/** Scans only the named scopes or the next slice, so that the time does not grow with the estate. */
async function searchPillars(
  rows: RowStore,
  search: PillarSearchFilter,
  { after = '', limit }: StorePageRequest,
): ReturnType<BulkReads['searchPillars']> {
  checkPageLimit(limit);
  const { tgtTypes, pillarenvs, name, namePrefix, value, createdBy, updatedBy, sinceMs, untilMs } = search;
  const where: Where = {
    tgtType: tgtTypes,
    pillarenv: pillarenvs,
    createdBy,
    updatedBy,
    name: { from: name, upTo: name, begins: namePrefix, like: search.nameContains },
    updatedAtMs: { from: sinceMs, below: untilMs },
    value: { contains: value },
    ...(value === undefined ? {} : { isSecret: false }),
  };
  // Scopes are indexed. MongoDB cannot match values, so a value search scans slice by slice.
  if (pillarenvs !== undefined && value === undefined)
    return await readPage(rows, 'pillars', where, { after, limit });
  const range = after === '' && name === undefined && value === undefined && toPathRange(namePrefix);
  // The index of names isn't in the order of pids, so it helps only if few names match.
  if (range) {
    const count = await rows.count('pillars', { tgtType: tgtTypes, name: range }, SEARCH_SLICE_SIZE);
    const indexed = { ...where, name: { ...range, like: search.nameContains } };
    if (count < SEARCH_SLICE_SIZE) return await readPage(rows, 'pillars', indexed, { after, limit });
  }
  const result = await rows.search(where, { after, limit, scanLimit: SEARCH_SLICE_SIZE });
  const outlines = value === undefined ? [] : await searchOutlines(rows, where, value, after);
  const matches = [...result.rows, ...outlines].sort((a, b) => (a.pid < b.pid ? -1 : 1)).slice(0, limit);
  return { rows: matches, next: matches.length === limit ? matches.at(-1)?.pid : result.last };
}

/** Returns the range of names with a prefix that ends in ASCII. SQLite indexes only the names that have a slash. */
function toPathRange(prefix: string | undefined) {
  if (!prefix?.includes('/') || !/\p{ASCII}$/u.test(prefix)) return undefined;
  const below = prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1);
  return { from: prefix, below, begins: prefix };
}

/** Finds the outlines in a slice that contain a string. Their `$enc` is not searched. */
async function searchOutlines(rows: RowStore, where: Where, substring: string, after: string) {
  const outlineFilter = { ...where, value: {}, isSecret: true, hasOutline: true };
  const result = await rows.search(outlineFilter, {
    after,
    limit: SEARCH_SLICE_SIZE,
    scanLimit: SEARCH_SLICE_SIZE,
  });
  return result.rows.filter(({ value }) => {
    const outline = readOutline(value);
    return outline !== undefined && stringifyCanonical(outline.value).includes(substring);
  });
}

/** Returns the path from the root to the collection. */
async function readBranch(rows: RowStore, id: string): Promise<CollectionRecord[]> {
  const branch: CollectionRecord[] = [];
  for (
    let currentId: string | undefined = id;
    currentId !== undefined && branch.length <= LIMITS.collectionDepth;
  ) {
    const collection: CollectionRecord | undefined = await rows.get('collections', currentId);
    if (collection !== undefined) branch.unshift(collection);
    currentId = collection?.parentId;
  }
  return branch;
}
