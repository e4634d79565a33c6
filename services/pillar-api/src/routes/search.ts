import {
  ColonnadeError,
  isLookupSecret,
  minionEnv,
  minionTarget,
  type PillarListRequest,
  type PillarSearchBody,
  type Rights,
  TGT_TYPES,
} from '@colonnade/contracts';
import type { MinionRecord, PillarFilter, PillarSearchFilter } from '@colonnade/estate-store';
import { createPermissionFilter } from '../auth/rights.ts';
import { readLookupReach } from '../effects/lookup-audience.ts';
import { addOwnerToCollectionScope } from '../history/find-scope.ts';
import { encodeCursor, fillPage, parseFilteredPageOptions } from '../http/pagination.ts';
import { type DecodedOperationPart, implement, type Route } from '../http/route.ts';
import { readOwnPage, seesOnlyTeamMinions } from '../minions/own-pages.ts';
import { createPillarRecipientReader, formatMinionKey } from '../minions/reach.ts';
import type { RouteDeps } from './deps.ts';
import { createPillarHandlers } from './pillars.ts';

/** Routes that list and search pillars, with secrets masked, and list the minions that a pillar reaches. */
export function searchRoutes({ estate, references }: RouteDeps): readonly Route[] {
  const pillars = createPillarHandlers(estate);
  return [
    implement('POST /pillars/list', async (input) => {
      const filter = toPillarFilter(input.body);
      return pillars.page(input, input.body, (page) => estate.store.listPillars(filter, page));
    }),
    implement('GET /pillars/for-target', async (input) => {
      const { tgt_type: tgtType, tgt_id: tgtId } = input.query;
      const filter = { tgtTypes: [tgtType], tgtId, pillarenv: resolvePillarenv(input.query) };
      return pillars.page(input, input.query, (page) => estate.store.listPillars(filter, page));
    }),
    // Except for a lookup secret, this ignores overrides. `GET /explain` shows them for a given minion.
    implement('GET /pillars/:pid/reach', async (input) => {
      const { store } = estate;
      const pillar = await pillars.find(input);
      const isVisible = await createPermissionFilter(input.principal, input.permission);
      const page = parseFilteredPageOptions(input.query, input.principal.access);
      const read = await createPillarRecipientReader(
        narrowToOwnMinions(store, input.principal.access),
        pillar,
      );
      const lookupReach = isLookupSecret(pillar)
        ? await readLookupReach({ store, references, canRead: isVisible }, pillar, read, page)
        : undefined;
      const { rows, next } =
        lookupReach ??
        (await fillPage(
          page,
          read,
          ({ minion }) => isVisible(minionTarget(minion.id, minion.master)),
          ({ minion }) => formatMinionKey(minion),
          () => null,
        ));
      const items = rows.map(({ minion: { master, id }, collection, ...use }) => {
        return { master, minion_id: id, collection: collection ?? null, ...use };
      });
      return { body: { items, next_cursor: encodeCursor(next), lookup: lookupReach?.summary } };
    }),
    // Each request scans a limited number of rows, so a short or empty page may still have a next page.
    implement('POST /pillars/search', async (input) => {
      const { scopes } = input.body;
      const completedScopes = await Promise.all(
        (scopes ?? []).map((scope) => addOwnerToCollectionScope(estate.store, scope)),
      );
      const search = toPillarSearch({
        ...input.body,
        scopes: scopes && [...new Set([...scopes, ...completedScopes])],
      });
      return pillars.page(input, input.body, (page) => estate.store.searchPillars(search, page));
    }),
  ];
}

/** Lets a team page through a large collection by reading only its own minions. */
function narrowToOwnMinions(store: RouteDeps['estate']['store'], rights: Rights): typeof store {
  if (!seesOnlyTeamMinions(rights)) return store;
  return {
    ...store,
    listMinions({ collections }, page) {
      const ids = collections && new Set(collections);
      const accepts = (minion: MinionRecord) =>
        ids === undefined || minion.collections.some((id) => ids.has(id));
      return readOwnPage(store, rights, { read: (...query) => store.listMinions(...query), accepts }, page);
    },
  };
}

function toPillarFilter(body: PillarListRequest): PillarFilter {
  const isForMinion = body.minion_id !== undefined || body.master !== undefined;
  if (isForMinion && body.tgt_type === 'root') {
    const reason = 'tgt_type: root pillars have no minion and no master';
    throw new ColonnadeError('unprocessable', reason, { field: 'tgt_type' });
  }
  const defaultTypes = isForMinion ? (['minion'] as const) : (['minion', 'root'] as const);
  const { minion_id: id, master } = body;
  // An explicit `env` takes precedence over the minion's own environment, which only narrows the search.
  const pillarenv =
    body.env ?? (id === undefined || master === undefined ? undefined : minionEnv(id, master));
  return {
    tgtTypes: body.tgt_type === undefined ? defaultTypes : [body.tgt_type],
    ...(pillarenv === undefined ? {} : { pillarenv }),
    ...(body.name === undefined ? {} : { name: body.name }),
    ...(id === undefined ? {} : { tgtId: id }),
    ...(master === undefined ? {} : { master }),
  };
}

/**
 * Returns the explicit `pillarenv`, or builds one the way Salt.Box does.
 * @throws ColonnadeError `unprocessable` if both `pillarenv` and `user_sub` are given
 */
function resolvePillarenv(query: DecodedOperationPart<'GET /pillars/for-target', 'query'>): string {
  const { tgt_type, tgt_id, user_sub, pillarenv } = query;
  if (pillarenv === undefined)
    return `${tgt_type}:${tgt_id}${user_sub === undefined ? '' : `;user:${user_sub}`}`;
  if (user_sub === undefined) return pillarenv;
  const reason = 'user_sub: is already part of pillarenv; send only one of the two';
  throw new ColonnadeError('unprocessable', reason, { field: 'user_sub' });
}

function toPillarSearch(body: PillarSearchBody): PillarSearchFilter {
  const criteria = {
    pillarenvs: body.scopes,
    name: body.name,
    namePrefix: body.name_prefix,
    nameContains: body.name_contains,
    value: body.value,
    createdBy: body.created_by,
    updatedBy: body.updated_by,
    sinceMs: body.since === undefined ? undefined : Date.parse(body.since),
    untilMs: body.until === undefined ? undefined : Date.parse(body.until),
  };
  const definedCriteria = Object.fromEntries(
    Object.entries(criteria).filter(([, value]) => value !== undefined),
  );
  return { ...definedCriteria, tgtTypes: body.tgt_type === undefined ? TGT_TYPES : [body.tgt_type] };
}
