import { call } from '../api/client.ts';
import { PAGE_ROWS, readPages } from '../api/load.ts';
import { linkTo } from '../lib/address.ts';
import { definitionOf } from '../lib/policies.ts';
import { describeScope, hostOf } from '../lib/scopes.ts';
import { showBriefly } from '../lib/values.ts';
import type { IconName } from '../parts/icon.tsx';
import { SCREENS } from './screens.ts';

const EACH = 6;
const TYPING_PAUSE_MS = 100;

export type Hit = { icon: IconName; kind: string; name: string; note: string; link: string };

/**
 * Finds screens, minions, collections and keys by name, exact names first. After `=` it finds plain values instead.
 * Such a text may be a secret, so it travels only in a body, where the audit masks it.
 * @throws ApiError
 */
export async function findEverything(text: string, signal: AbortSignal): Promise<Hit[]> {
  const wanted = text.toLowerCase();
  const screens = SCREENS.filter(({ id }) => id.startsWith(wanted)).map(
    ({ id, title }): Hit => ({ icon: id, kind: 'screen', name: title, note: '', link: linkTo([id]) }),
  );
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
        kind: `${definition?.kind ?? 'key'} in ${describeScope(pillar.pillarenv).short}`,
        name: pillar.name,
        note: definition?.summary ?? showBriefly(pillar),
        link: linkTo(['pillars', pillar.pid]),
      };
    });
}
