import { toLookup } from '@colonnade/api-client/lookups';
import type { PillarView } from '@colonnade/contracts';
import { LOOKUP_PILLAR_PREFIX } from '@colonnade/contracts/lookup-names';
import { stringifyOrdered, type Value } from '@colonnade/value/json';
import { valueToOutline } from '@colonnade/value/outline';
import { callApi } from '../api/client.ts';
import { readPages } from '../api/load.ts';
import { flattenOutline } from '../lib/fields.ts';
import { toPolicyDefinitionSummary } from '../lib/policies.ts';
import { linkTo } from '../lib/router.ts';
import { describeScope } from '../lib/scopes.ts';
import { formatShortValue } from '../lib/values.ts';
import type { SearchHit, SearchQuery } from './search-hit.ts';

const BEFORE_MATCH_CHARS = 20;
const NOTE_CHARS = 200;
const UUID = /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/u;
const PAGE_ROWS = 200n;

type Filter = Partial<Record<'value' | 'name' | 'name_prefix' | 'name_contains', string>>;

/** The text may be a secret, so it is sent only in the request body, which the audit log masks. */
export async function findPillarsByValue(query: SearchQuery): Promise<SearchHit[]> {
  const { pillars } = await readMatches({ value: query.text }, query);
  return sortByName(pillars).map((pillar) => toHit(pillar, formatMatch(pillar.value, query.text)));
}

export async function findPillarsByName(query: SearchQuery): Promise<SearchHit[]> {
  const { text, signal } = query;
  const byId =
    UUID.test(text) &&
    (await callApi('GET /pillars/:pid', { params: { pid: text }, signal }).catch(() => undefined));
  if (byId) return [toHit(byId)];
  const term = text.toLowerCase();
  // Otherwise, a search for "secret" would list every lookup secret.
  const isMatch = (pillar: PillarView) =>
    term.startsWith(LOOKUP_PILLAR_PREFIX) ||
    pillar.name
      .slice(toLookup(pillar) ? LOOKUP_PILLAR_PREFIX.length : 0)
      .toLowerCase()
      .includes(term);
  const matches = await readMatches({ name_contains: text }, query, isMatch);
  const { pillars } = matches;
  // The API returns matches in no useful order, so a list that is cut may lack the closest ones.
  let isCut = matches.isCut;
  for (const field of ['name_prefix', 'name']) {
    if (!isCut) break;
    const groups = await Promise.all(
      [text, LOOKUP_PILLAR_PREFIX + text].map((name) => readMatches({ [field]: name }, query, isMatch)),
    );
    pillars.push(...groups.flatMap((group) => group.pillars));
    isCut = groups.some((group) => group.isCut);
  }
  return sortByName([...new Map(pillars.map((pillar) => [pillar.pid, pillar])).values()]).map((pillar) =>
    toHit(pillar),
  );
}

async function readMatches(
  filter: Filter,
  { limit, signal }: SearchQuery,
  isMatch = (_: PillarView) => true,
) {
  let isCut = false;
  const pillars = await readPages(async (cursor) => {
    const page = await callApi('POST /pillars/search', {
      body: { ...filter, cursor, limit: PAGE_ROWS },
      signal,
    });
    isCut = page.next_cursor !== null;
    return { ...page, items: page.items.filter(isMatch) };
  }, limit + 1);
  return { pillars, isCut };
}

const sortByName = (pillars: PillarView[]) => pillars.sort((a, b) => a.name.localeCompare(b.name));

function toHit(pillar: PillarView, match?: string): SearchHit {
  const definition = toPolicyDefinitionSummary(pillar.name, pillar);
  const lookup = toLookup(pillar);
  const lookupKind = lookup && (lookup.env === undefined ? 'secret' : `secret for ${lookup.env}`);
  return {
    icon: definition ? 'run' : pillar.is_secret ? 'lock' : 'key',
    kind: `${definition?.kind ?? lookupKind ?? 'pillar'} in ${describeScope(pillar.pillarenv).short}`,
    name: lookup?.name ?? pillar.name,
    note: match ?? definition?.summary ?? formatShortValue(pillar),
    link: linkTo(['pillars', pillar.pid]),
  };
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
