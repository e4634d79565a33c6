import { toLookup } from '@colonnade/api-client/lookups';
import { LOOKUP_PILLAR_PREFIX } from '@colonnade/contracts/lookup-names';
import { stringifyOrdered, type Value } from '@colonnade/value/json';
import { valueToOutline } from '@colonnade/value/outline';
import { callApi, canReadEstate } from '../api/client.ts';
import { PAGE_SIZE, readPages } from '../api/load.ts';
import type { IconName } from '../components/icon.tsx';
import { flattenOutline } from '../lib/fields.ts';
import { toPolicyDefinitionSummary } from '../lib/policies.ts';
import { linkTo } from '../lib/router.ts';
import { describeScope, getShortHostname } from '../lib/scopes.ts';
import { formatShortValue } from '../lib/values.ts';
import { isSystemView, linkToView, SYSTEM_VIEWS } from '../screens/system/views.ts';
import { listAvailableScreens } from './screens.ts';

const MAX_HITS_PER_KIND = 6;
const BEFORE_MATCH_CHARS = 20;
const NOTE_CHARS = 200;
const DEBOUNCE_MS = 100;

export type SearchHit = { icon: IconName; kind: string; name: string; note: string; link: string };

/**
 * Finds screens, minions, collections, pillars and lookup secrets by name, with exact matches first. A query that starts with `=`
 * searches plain values instead. Such a query may be a secret, so it is sent only in the request body, which the audit
 * log masks.
 * @throws ApiError
 */
export async function searchEverything(text: string, signal: AbortSignal): Promise<SearchHit[]> {
  const searchTerm = text.toLowerCase();
  const screens = findScreens(searchTerm);
  if (text === '' || text === '=') return screens;
  await new Promise((resolve) => setTimeout(resolve, DEBOUNCE_MS));
  if (text.startsWith('=')) return await findPillars({ value: text.slice(1).trim() }, signal);
  const hitGroups = await Promise.all([
    findMinions(text, signal),
    findCollections(searchTerm, signal),
    findPillars({ name_prefix: text }, signal),
    findPillars({ name_prefix: LOOKUP_PILLAR_PREFIX + text }, signal),
  ]);
  const rank = ({ name }: SearchHit) =>
    [getShortHostname(name), name].findLastIndex((candidate) => candidate.toLowerCase() === searchTerm);
  const sortByRank = (hits: SearchHit[]) => hits.sort((a, b) => rank(b) - rank(a));
  return sortByRank([...hitGroups, screens].flatMap((hits) => sortByRank(hits).slice(0, MAX_HITS_PER_KIND)));
}

/** The views of the System screen appear only once the user has typed something. */
function findScreens(searchTerm: string): SearchHit[] {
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

async function findMinions(search: string, signal: AbortSignal): Promise<SearchHit[]> {
  const { items } = await callApi('GET /minions', { query: { search }, signal });
  return items.map(({ master, id }) => ({
    icon: 'minions',
    kind: 'minion',
    name: id,
    note: `on ${master}`,
    link: linkTo(['minions', master, id]),
  }));
}

async function findCollections(searchTerm: string, signal: AbortSignal): Promise<SearchHit[]> {
  const collections = await readPages((cursor) =>
    callApi('GET /collections', { query: { cursor, limit: PAGE_SIZE }, signal }),
  );
  return collections
    .filter(({ id, name }) => `${id} ${name}`.toLowerCase().includes(searchTerm))
    .map(({ id, name }) => ({
      icon: 'collections',
      kind: 'collection',
      name: id,
      note: name === id ? '' : name,
      link: linkTo(['collections', id]),
    }));
}

async function findPillars(
  filter: { value: string } | { name_prefix: string },
  signal: AbortSignal,
): Promise<SearchHit[]> {
  const pillars = await readPages(
    (cursor) => callApi('POST /pillars/search', { body: { ...filter, cursor, limit: 30n }, signal }),
    1,
  );
  // Otherwise, a search for "colon" would list every lookup secret.
  const skipsLookups = 'name_prefix' in filter && !filter.name_prefix.startsWith(LOOKUP_PILLAR_PREFIX);
  return pillars
    .filter((pillar) => !(skipsLookups && toLookup(pillar)))
    .sort((a, b) => a.name.localeCompare(b.name))
    .map((pillar) => {
      const definition = toPolicyDefinitionSummary(pillar.name, pillar);
      const lookup = toLookup(pillar);
      const lookupKind = lookup && (lookup.env === undefined ? 'secret' : `secret for ${lookup.env}`);
      return {
        icon: definition ? 'run' : pillar.is_secret ? 'lock' : 'key',
        kind: `${definition?.kind ?? lookupKind ?? 'pillar'} in ${describeScope(pillar.pillarenv).short}`,
        name: lookup?.name ?? pillar.name,
        note:
          ('value' in filter ? formatMatch(pillar.value, filter.value) : definition?.summary) ??
          formatShortValue(pillar),
        link: linkTo(['pillars', pillar.pid]),
      };
    });
}

/**
 * Returns the field that contains the search text, or else the matching part of the JSON. Returns undefined if the
 * match is already visible at the start of the value.
 */
function formatMatch(value: Value, searchTerm: string): string | undefined {
  const fields = flattenOutline(valueToOutline(value), []).map(
    ({ field }) => `${field.path}: ${stringifyOrdered(field.value)}`,
  );
  const fullText = stringifyOrdered(value);
  const text = (typeof value === 'object' && fields.find((field) => field.includes(searchTerm))) || fullText;
  const start = Math.max(0, text.indexOf(searchTerm) - BEFORE_MATCH_CHARS);
  if (text === fullText && start === 0) return undefined;
  return `${start > 0 ? '…' : ''}${text.slice(start, start + NOTE_CHARS).toWellFormed()}`;
}
