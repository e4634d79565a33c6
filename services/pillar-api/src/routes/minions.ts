import { ColonnadeError, minionTarget, missingRecordErrorOptions, type Place } from '@colonnade/contracts';
import {
  type Clock,
  getExplicitCollections,
  type MinionRecord,
  requireAllFields,
} from '@colonnade/estate-store';
import type { Principal } from '../auth/authenticate.ts';
import { requirePermissionOn, requireTeamPermissionOn, withoutScopes } from '../auth/rights.ts';
import { recordAuditSummary, withReasons } from '../estate/audit-annotations.ts';
import type { Estate } from '../estate/estate.ts';
import { getMinionPath } from '../estate/estate-events.ts';
import { omitFormerStates, toMembershipHistory } from '../history/memberships.ts';
import { checkPutPreconditions } from '../http/etag.ts';
import { encodeCursor, parsePageOptions, slicePage } from '../http/pagination.ts';
import { createRecordHandlers } from '../http/record-handlers.ts';
import { implement, type OperationInput, type Route } from '../http/route.ts';
import { readOwnPage, seesOnlyTeamMinions } from '../minions/own-pages.ts';
import type { MinionKey } from '../minions/reach.ts';
import { AUTO_REGISTRATION_AUTHOR } from '../minions/register-minion.ts';
import { addMinionStatus, listMinionsWithStatus, redactErrorCause } from '../minions/states/view.ts';
import { warnIfOutsideExportedCollections } from '../minions/unplaced.ts';
import type { RouteDeps } from './deps.ts';
import { requireMaster } from './masters.ts';
import { toMinionView } from './views.ts';

/**
 * Routes for a master's minions and their collections. The order of the collections matters, because later ones win.
 */
export function minionRoutes(deps: RouteDeps): readonly Route[] {
  const { estate } = deps;
  const minions = createMinionHandlers(estate);
  const createHandlersFor = ({ access }: Principal) =>
    createRecordHandlers(estate, {
      noun: 'minion',
      async find({ master, id }: { master: string; id: string }) {
        const minion = await estate.store.getMinion(master, id);
        return minion && (await addMinionStatus(deps, [minion]))[0];
      },
      view: (minion, incarnation) => ({
        ...toMinionView(minion, incarnation),
        ...(access.estateWide.has('estate:read') ? minion.status : redactErrorCause(minion.status)),
      }),
      target: toMinionPlace,
      namedPlace: toMinionPlace,
    });
  const listMinions = async (
    input: Pick<OperationInput<'GET /minions'>, 'principal' | 'permission' | 'query'>,
    master: string | undefined,
  ) => {
    const { principal, permission, query } = input;
    const { search, collection } = query;
    if (master !== undefined) {
      await requireTeamPermissionOn(principal, permission, { masterId: master });
      await requireMaster(estate, master);
    }
    const filter = {
      master,
      search,
      collections: collection === undefined ? undefined : [collection],
      query,
    };
    // A used collection can have far more members than the team has minions, so don't search by collection.
    const ownSource = {
      master,
      read: (...[range, page]: Parameters<Estate['store']['listMinions']>) =>
        estate.store.listMinions({ ...range, search }, page),
      accepts: ({ collections }: MinionRecord) =>
        collection === undefined || collections.includes(collection),
    };
    return await createHandlersFor(principal).page(input, query, (page) =>
      seesOnlyTeamMinions(principal.access)
        ? listMinionsWithStatus(deps, filter, page, (_, ownPage) =>
            readOwnPage(estate.store, principal.access, ownSource, ownPage),
          )
        : listMinionsWithStatus(deps, filter, page),
    );
  };
  return [
    implement(
      'PUT /masters/:master/minions/:id',
      async ({ principal, actor, permission, params, body, conditions }) => {
        const { master, id } = params;
        await requireTeamPermissionOn(principal, permission, minionTarget(id, master));
        await requireMaster(estate, master);
        const before = await estate.store.getMinion(master, id);
        await requirePermissionOn(principal, permission, minionTarget(id, master));
        const explicitCollections = before === undefined ? [] : getExplicitCollections(before);
        checkPutPreconditions(
          'minion',
          conditions,
          before && toMinionView(before, await estate.incarnation()).etag,
          'register',
        );
        const placement = { master, id, collections: body.collections };
        const isNew = before === undefined || before.registeredBy === AUTO_REGISTRATION_AUTHOR;
        const unplacedCheck = isNew ? await warnIfOutsideExportedCollections(estate.store, placement) : {};
        // Saving such a minion unchanged confirms that it needs no other collections, so the caller becomes its registrar.
        const isConfirmation =
          before &&
          unplacedCheck.warnings !== undefined &&
          explicitCollections.join() === body.collections.join();
        const registeredBy = !before || isConfirmation ? principal.sub : before.registeredBy;
        const record = requireAllFields('minion.put', { ...placement, registeredBy });
        const mutations = [{ kind: 'minion.put', expect: before?.tick ?? 'absent', record }] as const;
        const { clock, warnings } = await estate.submit({ door: 'membership', actor, mutations });
        if (!isConfirmation) warnings.push(...(unplacedCheck.warnings ?? []));
        const previousText = before === undefined ? '' : `${explicitCollections.join(', ') || 'none'} → `;
        recordAuditSummary(`collections: ${previousText}${body.collections.join(', ') || 'none'}`);
        const view = {
          ...(await readMinionView(estate, record, clock)),
          ...(warnings.length > 0 && { warnings }),
        };
        if (before !== undefined) return { status: 200, body: view };
        return { body: view, location: getMinionPath(record) };
      },
    ),
    implement('GET /minions', (input) => listMinions(input, input.query.master)),
    implement('GET /masters/:master/minions', (input) => listMinions(input, input.params.master)),
    implement('GET /masters/:master/minions/:id', async (input) => {
      const result = await createHandlersFor(input.principal).get(input);
      const minion = result.body;
      if (minion?.registered_by !== AUTO_REGISTRATION_AUTHOR) return result;
      return { body: { ...minion, ...(await warnIfOutsideExportedCollections(estate.store, minion)) } };
    }),
    implement(
      'GET /masters/:master/minions/:id/history',
      async ({ principal, permission, params, query }) => {
        const { master, id } = params;
        await requirePermissionOn(withoutScopes(principal), permission, minionTarget(id, master));
        const allStates = await estate.store.readStates('minions', `${master}/${id}`);
        const states = principal.access.estateWide.has(permission) ? allStates : omitFormerStates(allStates);
        if (states.length === 0)
          throw new ColonnadeError(
            'not_found',
            'there is no such minion',
            missingRecordErrorOptions('minion'),
          );
        const toSortKey = ({ clock }: { clock: number }) => String(clock).padStart(16, '0');
        const { rows, next } = slicePage(toMembershipHistory(states), parsePageOptions(query), toSortKey);
        return { body: { items: await withReasons(estate.store, rows), next_cursor: encodeCursor(next) } };
      },
    ),
    implement('DELETE /masters/:master/minions/:id', (input) => {
      const { unseen_s, gone_s } = input.query;
      const isConditional = unseen_s !== undefined || gone_s !== undefined;
      const remove = minions.remove(async ({ master, id, tick: expect }) => ({
        door: 'minion',
        mutations: [
          {
            kind: 'minion.delete',
            master,
            id,
            expect,
            ...(isConditional && { condition: { unseen_s, gone_s } }),
          },
        ],
      }));
      return remove(input);
    }),
  ];
}

/** Shared lookup, permission checks and response format for the routes that act on one minion. */
export function createMinionHandlers(estate: Estate) {
  return createRecordHandlers(estate, {
    noun: 'minion',
    find: ({ master, id }: { master: string; id: string }) => estate.store.getMinion(master, id),
    view: toMinionView,
    target: toMinionPlace,
    namedPlace: toMinionPlace,
  });
}

export function toMinionPlace({ master, id }: MinionKey): Place {
  return minionTarget(id, master);
}

/** Reads back a minion that was just written, so that the response includes its rule-based memberships. */
export async function readMinionView(
  estate: Estate,
  minion: Omit<MinionRecord, 'tick'>,
  { tick, incarnation }: Clock,
) {
  return toMinionView(
    (await estate.store.getMinion(minion.master, minion.id)) ?? { ...minion, tick },
    incarnation,
  );
}
