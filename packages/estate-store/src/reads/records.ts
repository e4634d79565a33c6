import type { ProposalState } from '@colonnade/contracts';
import { SERVICES_MASTER } from '@colonnade/contracts/basics';
import type { Awaitable } from '../records/awaitable.ts';
import {
  getRowKey,
  type MasterRecord,
  type MinionRecord,
  type RowByTable,
  type Table,
  type TaskState,
} from '../records/records.ts';
import type { MembershipQuery, RowStore, Where } from '../records/rows.ts';
import { checkPageLimit, type Page, type StorePageRequest, toMinionKey, toPage } from '../rules/page.ts';

export type ReadRunner = <T>(run: (rows: RowStore) => Awaitable<T>) => Promise<T>;

export type MinionFilter = {
  master?: string;
  idPrefix?: string;
  /** A substring of the ID. ASCII letters match in either case. */
  search?: string;
  /** Only direct members of any of these collections. */
  collections?: readonly string[];
  /** Services are left out unless this is set, or `master` is theirs. */
  withServices?: boolean;
};
export type TaskFilter = { templateId?: string; state?: TaskState };
export type InventoryFilter = { master?: string; idPrefix?: string; accepted?: boolean };

export type RecordReads = ReturnType<typeof createRecordReads>;

/** The record reads shared by all databases. Pages and lists are in key order. */
export function createRecordReads(read: ReadRunner) {
  const listPage = <T extends Table>(table: T, where: Where, pageRequest: StorePageRequest) =>
    read((rows) => readPage(rows, table, where, pageRequest));
  const toKey = (master: string, id: string) => toMinionKey({ master, id });
  return {
    getCollection: (id: string) => read((rows) => rows.get('collections', id)),
    listChildren: (parentId: readonly string[]) =>
      read((rows) => rows.find('collections', { where: { parentId } })),
    getMaster: (id: string) => read((rows) => (id === SERVICES_MASTER ? undefined : rows.get('masters', id))),
    listMasters: () => read(readMasters),
    getMinion: (master: string, id: string) => read((rows) => rows.get('minions', toKey(master, id))),
    listMinions: (
      { search, idPrefix, withServices, ...filter }: MinionFilter,
      pageRequest: StorePageRequest,
    ) => {
      const master = filter.master ?? (withServices ? undefined : { not: SERVICES_MASTER });
      return listPage(
        'minions',
        { ...filter, master, id: { like: search, ...toPrefixRange(idPrefix) } },
        pageRequest,
      );
    },
    /** The minion states that were superseded after a tick, oldest first for each minion. This scans their history. */
    listPreviousMinionStates: (since: number) =>
      read(async (rows): Promise<MinionRecord[]> => {
        // ";" sorts right after the ":" that ends the name of the table.
        const where = { id: { above: 'minions:', below: 'minions;' }, tick: { above: since } };
        return (await rows.find('former', { where })).map(({ was }) => JSON.parse(was));
      }),
    /** Returns the ID of a master's `n`th minion in a range of IDs, counting from 1. */
    findNthMinion: (master: string, id: Where[string], n: number) =>
      read(
        async (rows) => (await rows.find('minions', { where: { master, id }, skip: n - 1, limit: 1 }))[0]?.id,
      ),
    hasMinion: (query: MembershipQuery) => read((rows) => rows.hasMinion(query)),
    countMinions: ({ master }: { master?: string } = {}) =>
      read((rows) => (master === undefined ? countAllMinions(rows) : rows.count('minions', { master }))),
    /**
     * Counts the base and collection pillars whose names start with the prefix. Minions' own pillars are left out,
     * because they make up most of the store and SQLite would read them all.
     */
    countPillarsWithPrefix: (prefix: string) =>
      read((rows) => rows.count('pillars', { tgtType: ['root', 'collection'], name: { begins: prefix } })),
    getInventory: (master: string, id: string) => read((rows) => rows.get('inventories', toKey(master, id))),
    listInventories: ({ idPrefix, ...filter }: InventoryFilter, pageRequest: StorePageRequest) =>
      listPage('inventories', { ...filter, id: toPrefixRange(idPrefix) }, pageRequest),
    getToken: (id: string) => read((rows) => rows.get('tokens', id)),
    listTokens: () => read((rows) => rows.find('tokens')),
    getTemplate: (id: string) => read((rows) => rows.get('templates', id)),
    listTemplates: (pageRequest: StorePageRequest) => listPage('templates', {}, pageRequest),
    getTask: (id: string) => read((rows) => rows.get('tasks', id)),
    listTasks: (filter: TaskFilter, pageRequest: StorePageRequest) => listPage('tasks', filter, pageRequest),
    listNewestTasks: (filter: TaskFilter, { after: below, limit }: StorePageRequest) =>
      read(async (rows) => {
        checkPageLimit(limit);
        const query = { where: { ...filter, id: { below } }, order: 'last', limit: limit + 1 } as const;
        return toPage(await rows.find('tasks', query), limit, ({ id }) => id);
      }),
    getService: (id: string) => read((rows) => rows.get('services', id)),
    listServices: (pageRequest: StorePageRequest) => listPage('services', {}, pageRequest),
    getSchema: (id: string) => read((rows) => rows.get('schemas', id)),
    countSchemas: () => read((rows) => rows.count('schemas', {})),
    listSchemas: (pageRequest: StorePageRequest) => listPage('schemas', {}, pageRequest),
    /** @param names the pillar names to check; omit it to match any schema */
    hasSchemas: (names?: readonly string[]) => read((rows) => rows.has('schemas', { name: names })),
    getRepository: (id: string) => read((rows) => rows.get('repositories', id)),
    listRepositories: () => read((rows) => rows.find('repositories')),
    getProtection: (id: string) => read((rows) => rows.get('protections', id)),
    listProtections: () => read((rows) => rows.find('protections')),
    getProposal: (id: string) => read((rows) => rows.get('proposals', id)),
    /** Lists proposals, newest first, down to the ID `from` if it is given. */
    listProposals: (
      state: ProposalState | undefined,
      { after: below, from, limit }: StorePageRequest & { from?: string },
    ) =>
      read(async (rows) => {
        checkPageLimit(limit);
        const query = { where: { state, id: { below, from } }, order: 'last', limit: limit + 1 } as const;
        return toPage(await rows.find('proposals', query), limit, ({ id }) => id);
      }),
    /** The changes that an open proposal would write. */
    getProposalContent: (id: string) => read((rows) => readProposalContent(rows, id, false)),
    /** Returns the changes that a closed proposal has kept. */
    getKeptProposalContent: (id: string) => read((rows) => readProposalContent(rows, id, true)),
    /** Lists the IDs below this one whose proposals have any content. */
    listProposalIdsWithContent: (below: string) =>
      read(async (rows) => (await rows.find('proposed', { where: { id: { below } } })).map(({ id }) => id)),
  };
}

/** Leaves out the row that only anchors the services' records. */
export async function readMasters(rows: RowStore): Promise<readonly MasterRecord[]> {
  return (await rows.find('masters')).filter(({ id }) => id !== SERVICES_MASTER);
}

/** Subtracts the services, because SQLite counts a whole table without reading a row. */
export async function countAllMinions(rows: RowStore): Promise<number> {
  return (await rows.count('minions', {})) - (await rows.count('minions', { master: SERVICES_MASTER }));
}

async function readProposalContent(rows: RowStore, id: string, isClosed: boolean) {
  const row = await rows.get('proposed', id);
  return row && ((await rows.get('proposals', id))?.state === 'closed') === isClosed
    ? row.content
    : undefined;
}

/** Unlike `begins`, a range lets SQLite seek in the key's index. */
function toPrefixRange(prefix: string | undefined) {
  return prefix ? { from: prefix, below: `${prefix}\u{10FFFF}` } : undefined;
}

/** @throws ColonnadeError bad_request */
export async function readPage<T extends Table>(
  rows: RowStore,
  table: T,
  where: Where,
  { after, limit }: StorePageRequest,
): Promise<Page<RowByTable[T]>> {
  checkPageLimit(limit);
  const records = await rows.find(table, { where, after, limit: limit + 1 });
  return toPage(records, limit, (row) => getRowKey(table, row));
}
