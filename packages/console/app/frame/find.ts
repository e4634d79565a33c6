import { orderedText, type Value } from '@colonnade/value/json';
import { outlineOf } from '@colonnade/value/outline';
import { call, seesEstate } from '../api/client.ts';
import { PAGE_ROWS, readPages } from '../api/load.ts';
import { linkTo } from '../lib/address.ts';
import { leavesOfOutline } from '../lib/fields.ts';
import { definitionOf } from '../lib/policies.ts';
import { describeScope, hostOf } from '../lib/scopes.ts';
import { showBriefly } from '../lib/values.ts';
import type { IconName } from '../parts/icon.tsx';
import { isView, linkToView, VIEWS } from '../screens/system/views.ts';
import { offeredScreens } from './screens.ts';

const EACH = 6;
const BEFORE_MATCH_CHARS = 20;
const NOTE_CHARS = 200;
const TYPING_PAUSE_MS = 100;

export type Hit = { icon: IconName; kind: string; name: string; note: string; link: string };

/**
 * Finds screens, minions, collections and pillars by name, with exact matches first. A query that starts with `=`
 * searches plain values instead. Such a query may be a secret, so it is sent only in the request body, which the audit
 * log masks.
 * @throws ApiError
 */
export async function findEverything(text: string, signal: AbortSignal): Promise<Hit[]> {
  const wanted = text.toLowerCase();
  const screens = findScreens(wanted);
  if (text === '' || text === '=') return screens;
  await new Promise((resolve) => setTimeout(resolve, TYPING_PAUSE_MS));
  if (text.startsWith('=')) return await findPillars({ value: text.slice(1).trim() }, signal);
  const found = await Promise.all([
    findMinions(text, signal),
    findCollections(wanted, signal),
    findPillars({ name_prefix: text }, signal),
  ]);
  const rank = ({ name }: Hit) => [hostOf(name), name].findLastIndex((one) => one.toLowerCase() === wanted);
  const bestFirst = (hits: Hit[]) => hits.sort((a, b) => rank(b) - rank(a));
  return bestFirst([...found, screens].flatMap((hits) => bestFirst(hits).slice(0, EACH)));
}

/** The views of the System screen appear only once the user has typed something. */
function findScreens(wanted: string): Hit[] {
  const screens = offeredScreens()
    .filter(({ id }) => id.startsWith(wanted))
    .map(({ id, title }): Hit => ({ icon: id, kind: 'screen', name: title, note: '', link: linkTo([id]) }));
  const views = Object.keys(VIEWS)
    .filter(isView)
    .filter((id) => wanted !== '' && seesEstate() && id.startsWith(wanted))
    .map(
      (id): Hit => ({
        icon: 'system',
        kind: 'screen',
        name: VIEWS[id].title,
        note: '',
        link: linkToView(id),
      }),
    );
  return [...screens, ...views];
}

async function findMinions(search: string, signal: AbortSignal): Promise<Hit[]> {
  const { items } = await call('GET /minions', { query: { search }, signal });
  return items.map(({ master, id }) => ({
    icon: 'minions',
    kind: 'minion',
    name: id,
    note: `on ${master}`,
    link: linkTo(['minions', master, id]),
  }));
}

async function findCollections(wanted: string, signal: AbortSignal): Promise<Hit[]> {
  const all = await readPages((cursor) =>
    call('GET /collections', { query: { cursor, limit: PAGE_ROWS }, signal }),
  );
  return all
    .filter(({ id, name }) => `${id} ${name}`.toLowerCase().includes(wanted))
    .map(({ id, name }) => ({
      icon: 'collections',
      kind: 'collection',
      name: id,
      note: name === id ? '' : name,
      link: linkTo(['collections', id]),
    }));
}

async function findPillars(
  by: { value: string } | { name_prefix: string },
  signal: AbortSignal,
): Promise<Hit[]> {
  const pillars = await readPages(
    (cursor) => call('POST /pillars/search', { body: { ...by, cursor, limit: 30n }, signal }),
    1,
  );
  return pillars
    .sort((a, b) => a.name.localeCompare(b.name))
    .map((pillar) => {
      const definition = definitionOf(pillar.name, pillar);
      return {
        icon: definition ? 'run' : pillar.is_secret ? 'lock' : 'key',
        kind: `${definition?.kind ?? 'pillar'} in ${describeScope(pillar.pillarenv).short}`,
        name: pillar.name,
        note:
          ('value' in by ? showMatch(pillar.value, by.value) : definition?.summary) ?? showBriefly(pillar),
        link: linkTo(['pillars', pillar.pid]),
      };
    });
}

/**
 * Returns the field that contains the search text, or else the matching part of the JSON. Returns undefined if the
 * match is already visible at the start of the value.
 */
function showMatch(value: Value, wanted: string): string | undefined {
  const fields = leavesOfOutline(outlineOf(value), []).map(
    ({ field }) => `${field.path}: ${orderedText(field.value)}`,
  );
  const whole = orderedText(value);
  const text = (typeof value === 'object' && fields.find((one) => one.includes(wanted))) || whole;
  const from = Math.max(0, text.indexOf(wanted) - BEFORE_MATCH_CHARS);
  if (text === whole && from === 0) return undefined;
  return `${from > 0 ? '…' : ''}${text.slice(from, from + NOTE_CHARS).toWellFormed()}`;
}
