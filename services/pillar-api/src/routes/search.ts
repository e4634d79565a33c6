import { setImmediate } from 'node:timers/promises';
import {
  ColonnadeError,
  minionEnv,
  type PillarList,
  type PillarSearchBody,
  TGT_TYPES,
} from '@colonnade/contracts';
import type { PillarFilter, PillarSearch } from '@colonnade/estate-store';
import { selectOn } from '../auth/rights.ts';
import { fillPage, pageOptions, writeCursor } from '../http/pages.ts';
import { type Decoded, implement, type Route } from '../http/route.ts';
import { keyOf, readerOfReach } from '../minions/reach.ts';
import type { Parts } from './parts.ts';
import { pillarsOf } from './pillars.ts';

/** Lists of pillars, secrets masked, and the minions that a pillar reaches. */
export function searchRoutes({ estate }: Parts): readonly Route[] {
  const pillars = pillarsOf(estate);
  return [
    implement('POST /pillars/list', async (input) => {
      const filter = filterOf(input.body);
      return pillars.page(input, input.body, (page) => estate.store.listPillars(filter, page));
    }),
    implement('GET /pillars/for-target', async (input) => {
      const { tgt_type: tgtType, tgt_id: tgtId } = input.query;
      const filter = { tgtTypes: [tgtType], tgtId, pillarenv: pillarenvOf(input.query) };
      return pillars.page(input, input.query, (page) => estate.store.listPillars(filter, page));
    }),
    // Whether another scope overrides it for one of them, `GET /explain` says.
    implement('GET /pillars/:pid/reach', async (input) => {
      const pillar = await pillars.find(input);
      const isVisible = await selectOn(input.principal, input.permission);
      const { rows, next } = await fillPage(
        pageOptions(input.query),
        await readerOfReach(estate.store, pillar),
        ({ minion }) => isVisible({ tgtType: 'minion', tgtId: minion.id }),
        ({ minion }) => keyOf(minion),
        () => null,
      );
      const items = rows.map(({ minion: { master, id }, collection }) => {
        return { master, minion_id: id, collection: collection ?? null };
      });
      return { body: { items, next_cursor: writeCursor(next) } };
    }),
    // A page may be short, or empty, and still have a next one: looking takes time.
    implement('POST /pillars/search', async (input) => {
      const search = searchOf(input.body);
      return pillars.page(input, input.body, async (page) => {
        // A slice of the estate is compared at once; others get their turn between two of them.
        await setImmediate();
        return estate.store.searchPillars(search, page);
      });
    }),
  ];
}

function filterOf(body: PillarList): PillarFilter {
  const ofMinion = body.minion_id !== undefined || body.master !== undefined;
  if (ofMinion && body.tgt_type === 'root') {
    const why = 'tgt_type: root pillars have no minion and no master';
    throw new ColonnadeError('unprocessable', why, { field: 'tgt_type' });
  }
  const all = ofMinion ? (['minion'] as const) : (['minion', 'root'] as const);
  const { minion_id: id, master } = body;
  // The minion's own environment only narrows the search. It must not replace the one that was asked for.
  const pillarenv =
    body.env ?? (id === undefined || master === undefined ? undefined : minionEnv(id, master));
  return {
    tgtTypes: body.tgt_type === undefined ? all : [body.tgt_type],
    ...(pillarenv === undefined ? {} : { pillarenv }),
    ...(body.name === undefined ? {} : { name: body.name }),
    ...(id === undefined ? {} : { tgtId: id }),
    ...(master === undefined ? {} : { master }),
  };
}

/** As Salt.Box writes it, unless the environment is named. @throws ColonnadeError `unprocessable` for both at once */
function pillarenvOf(asked: Decoded<'GET /pillars/for-target', 'query'>): string {
  const { tgt_type, tgt_id, user_sub, pillarenv } = asked;
  if (pillarenv === undefined)
    return `${tgt_type}:${tgt_id}${user_sub === undefined ? '' : `;user:${user_sub}`}`;
  if (user_sub === undefined) return pillarenv;
  const why = 'user_sub: is part of the pillarenv that is named; leave one of the two out';
  throw new ColonnadeError('unprocessable', why, { field: 'user_sub' });
}

function searchOf(body: PillarSearchBody): PillarSearch {
  const asked = {
    pillarenvs: body.scopes,
    name: body.name,
    namePrefix: body.name_prefix,
    value: body.value,
    createdBy: body.created_by,
    updatedBy: body.updated_by,
    sinceMs: body.since === undefined ? undefined : Date.parse(body.since),
    untilMs: body.until === undefined ? undefined : Date.parse(body.until),
  };
  const given = Object.fromEntries(Object.entries(asked).filter(([, value]) => value !== undefined));
  return { ...given, tgtTypes: body.tgt_type === undefined ? TGT_TYPES : [body.tgt_type] };
}
