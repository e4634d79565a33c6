// The sources of Ctrl-K, other than pillars.
import type { RepositoryScope } from '@colonnade/contracts';
import { callApi, canReadEstate, hasPermission } from '../api/client.ts';
import { PAGE_SIZE, readPages } from '../api/load.ts';
import { canCall, hasServicePermission } from '../api/permissions.ts';
import { listProtections } from '../api/protections.ts';
import { formatDateTime } from '../lib/format.ts';
import { linkTo } from '../lib/router.ts';
import { formatEventAttribute } from '../screens/services/event.tsx';
import { isSystemView, linkToView, SYSTEM_VIEWS } from '../screens/system/views.ts';
import { canOpenView, listAvailableScreens } from './screens.ts';
import type { SearchHit, SearchQuery } from './search-hit.ts';

export type SearchSource = (query: SearchQuery) => Promise<SearchHit[]>;
/** `keywords` are searched along with the name and the note, whereas `id` matches only as a whole. */
type Listing = SearchHit & { keywords?: string; id?: string };

const PROPOSAL_ID = /^0[\da-z]{11}$/u;
const GENERATION_ID = /^\d{4}-\d\d-\d\dT[\d:.]{12}Z$/u;
const MIN_EVENT_SEARCH_CHARS = 3;

const toPage = (cursor: string | undefined) => ({ query: { cursor, limit: PAGE_SIZE } });

/** The views of the System screen appear only once the user has typed something. */
export function findScreens(searchTerm: string): SearchHit[] {
  const screens = listAvailableScreens()
    .filter(({ title }) => title.toLowerCase().startsWith(searchTerm))
    .map(({ icon, title, link }): SearchHit => ({ icon, kind: 'screen', name: title, note: '', link }));
  const views = Object.keys(SYSTEM_VIEWS)
    .filter(isSystemView)
    .filter((id) => searchTerm !== '' && canReadEstate() && id.startsWith(searchTerm))
    .map(
      (id): SearchHit => ({
        icon: 'system',
        kind: 'screen',
        name: SYSTEM_VIEWS[id].title,
        note: '',
        link: linkToView(id),
      }),
    );
  return [...screens, ...views];
}

export async function findMinions({ text, limit, signal }: SearchQuery): Promise<SearchHit[]> {
  if (!canCall('GET /minions')) return [];
  const minions = await readPages(
    (cursor) => callApi('GET /minions', { query: { search: text, cursor }, signal }),
    limit + 1,
  );
  return minions.map(({ master, id }) => ({
    icon: 'minions',
    kind: 'minion',
    name: id,
    note: `on ${master}`,
    link: linkTo(['minions', master, id]),
  }));
}

export async function findTasks({ text, limit, signal }: SearchQuery): Promise<SearchHit[]> {
  if (!canOpenView('tasks')) return [];
  const query = { search: text, order: 'newest' } as const;
  const tasks = await readPages(
    (cursor) => callApi('GET /tasks', { query: { ...query, cursor }, signal }),
    limit + 1,
  );
  return tasks.map(({ id, tpl_id, created_at }) => ({
    icon: 'run',
    kind: 'task',
    name: tpl_id,
    note: formatDateTime(created_at),
    link: linkToView('tasks', id),
  }));
}

export async function findGeneration({ text, signal }: SearchQuery): Promise<SearchHit[]> {
  if (!GENERATION_ID.test(text) || !canReadEstate()) return [];
  const { id, status } = await callApi('GET /generations/:id', { params: { id: text }, signal });
  return [
    {
      icon: 'run',
      kind: 'generation',
      name: id,
      note: status,
      link: linkTo(['activity'], { show: 'generations', generation: id }),
    },
  ];
}

/** Returns the sources whose lists the API can't search. Each list is read once, and searched here. */
export function createListSources() {
  const readServices = once(async () =>
    canOpenView('events') ? await readPages((cursor) => callApi('GET /services', toPage(cursor))) : [],
  );
  const findRecentProposals = searchIn(async () =>
    (await callApi('GET /proposals', toPage(undefined))).items.map(toProposalHit),
  );
  const sources = {
    collections: searchIn(async () => {
      if (!canCall('GET /collections')) return [];
      const collections = await readPages((cursor) => callApi('GET /collections', toPage(cursor)));
      return collections.map(({ id, name }) => ({
        icon: 'collections',
        kind: 'collection',
        name: id,
        note: name === id ? '' : name,
        link: linkTo(['collections', id]),
      }));
    }),
    'pending minions': searchIn(async () => {
      if (!canCall('GET /inventories')) return [];
      const pending = await readPages((cursor) =>
        callApi('GET /inventories', { query: { ...toPage(cursor).query, state: 'pending' } }),
      );
      return pending.map(({ master, minion_id: id }) => ({
        icon: 'minions',
        kind: `pending on ${master}`,
        name: id,
        note: '',
        link: linkTo(['minions'], { show: 'pending', master, q: id }),
      }));
    }),
    masters: searchIn(async () => {
      if (!canReadEstate()) return [];
      const masters = await readPages((cursor) => callApi('GET /masters', toPage(cursor)));
      return masters.map(({ id }) => ({
        icon: 'system',
        kind: 'master',
        name: id,
        note: '',
        link: linkToView('masters', id),
      }));
    }),
    services: searchIn(async () =>
      (await readServices()).map(({ id }) => ({
        icon: 'system',
        kind: 'service',
        name: id,
        note: '',
        link: linkToView('events', id),
      })),
    ),
    async proposals(query) {
      const hits = await findRecentProposals(query);
      if (hits.length > 0 || !PROPOSAL_ID.test(query.text)) return hits;
      return [
        toProposalHit(
          await callApi('GET /proposals/:id', { params: { id: query.text }, signal: query.signal }),
        ),
      ];
    },
    tokens: searchIn(async () => {
      if (!hasPermission('token:read')) return [];
      const tokens = await readPages((cursor) => callApi('GET /tokens', toPage(cursor)));
      return tokens.map(({ id, sub, identity }) => ({
        icon: 'tokens',
        kind: identity ? 'sign-in' : 'token',
        name: sub,
        note: '',
        keywords: id,
        link: linkTo(['tokens'], { q: id }),
      }));
    }),
    // The remaining kinds have no page of their own, so they lead to one that shows them.
    async enrollments({ text }) {
      const owners = (await readServices()).filter(({ enrolment_ids }) => enrolment_ids.includes(text));
      return owners.map(({ id }) => ({
        icon: 'tokens',
        kind: `enrollment of ${id}`,
        name: text,
        note: '',
        link: linkToView('events', id),
      }));
    },
    schemas: searchIn(async () => {
      if (!canCall('GET /schemas')) return [];
      const schemas = await readPages((cursor) => callApi('GET /schemas', toPage(cursor)));
      return schemas.map(({ id, name, collection_id: collection }) => ({
        icon: 'ok',
        kind: `schema in ${collection ?? 'base'}`,
        name,
        note: '',
        id,
        link: linkToCollection(collection),
      }));
    }),
    protections: searchIn(async () =>
      (await listProtections()).map(({ id, collection }) => ({
        icon: 'proposals',
        kind: 'protection',
        name: id,
        note: collection ?? '',
        link: linkToCollection(collection),
      })),
    ),
    repositories: searchIn(async () => {
      if (!canCall('GET /repositories')) return [];
      const repositories = await readPages((cursor) => callApi('GET /repositories', toPage(cursor)));
      return repositories.map(({ id, owns }) => ({
        icon: 'collections',
        kind: 'repository',
        name: id,
        note: '',
        link: linkToOwnedScope(owns),
      }));
    }),
    'task templates': searchIn(async () => {
      if (!canOpenView('tasks')) return [];
      const templates = await readPages((cursor) => callApi('GET /tasks/templates', toPage(cursor)));
      return templates.map(({ id, name }) => ({
        icon: 'run',
        kind: 'task template',
        name: id,
        note: name === id ? '' : name,
        link: linkTo(['system', 'tasks'], { q: id }),
      }));
    }),
    keys: searchIn(async () => {
      if (!canCall('GET /keys')) return [];
      const versions = await readPages((cursor) => callApi('GET /keys', toPage(cursor)));
      return [...new Set(versions.map(({ name }) => name))].map((name) => ({
        icon: 'lock',
        kind: 'key',
        name,
        note: '',
        link: linkToView('keys'),
      }));
    }),
  } satisfies Record<string, SearchSource>;

  /** Searches each publisher's newest events. `isPartial` says that some have older ones. */
  const findEvents = async ({ text, signal }: Omit<SearchQuery, 'limit'>) => {
    const hits: SearchHit[] = [];
    let isPartial = false;
    for (const { id, types } of text.length < MIN_EVENT_SEARCH_CHARS ? [] : await readServices()) {
      if (types.length === 0 || !hasServicePermission('service:write', id)) continue;
      const page = await callApi('GET /services/:id/events', {
        params: { id },
        query: { search: text },
        signal,
      });
      isPartial ||= page.next_cursor !== null;
      for (const { event } of page.items) {
        const name = formatEventAttribute(event, 'id');
        const link = linkTo(['system', 'events', id], { q: name });
        hits.push({
          icon: 'activity',
          kind: `event of ${id}`,
          name,
          note: formatEventAttribute(event, 'type'),
          link,
        });
      }
    }
    return { hits, isPartial };
  };
  return { sources, findEvents };
}

/** Without a collection, links to `base`. */
function linkToCollection(id: string | null): string {
  return linkTo(id === null ? ['collections'] : ['collections', id]);
}

/** Prefers `base` or a collection, whose pages name their repository. */
function linkToOwnedScope(owns: readonly RepositoryScope[]): string {
  const scope =
    owns.find(({ kind }) => kind !== 'master' && kind !== 'env') ??
    owns.find(({ kind }) => kind === 'master');
  if (scope?.kind === 'master') return linkToView('masters', scope.id);
  return linkToCollection(scope?.kind === 'collection' ? scope.id : null);
}

function toProposalHit({ id, reason, author }: Record<'id' | 'reason' | 'author', string>): Listing {
  return {
    icon: 'proposals',
    kind: 'proposal',
    name: reason || id,
    note: author,
    keywords: id,
    link: linkTo(['proposals', id]),
  };
}

function searchIn(read: () => Promise<Listing[]>): SearchSource {
  const readOnce = once(read);
  return async ({ text }) =>
    (await readOnce()).filter(
      ({ name, note, keywords = '', id }) =>
        id === text || `${name}\n${note}\n${keywords}`.toLowerCase().includes(text.toLowerCase()),
    );
}

/** Keeps a result, but not a failure. */
function once<T>(read: () => Promise<T>): () => Promise<T> {
  let result: Promise<T> | undefined;
  return () => {
    result ??= read().catch((error) => {
      result = undefined;
      throw error;
    });
    return result;
  };
}
