import { ColonnadeError } from '@colonnade/contracts';
import { type Clock, type MinionRecord, namedCollections } from '@colonnade/estate-store';
import type { Principal } from '../auth/authenticate.ts';
import { requireOn } from '../auth/rights.ts';
import type { Estate } from '../estate/estate.ts';
import { minionEvent } from '../estate/estate-events.ts';
import { summarise, withReasons } from '../estate/reasons.ts';
import { removeGenerated } from '../generated/remove.ts';
import { viewMemberships } from '../history/memberships.ts';
import { checkPut } from '../http/etag.ts';
import { cutPage, pageOptions, writeCursor } from '../http/pages.ts';
import { recordsOf } from '../http/records.ts';
import { implement, type Route } from '../http/route.ts';
import { putMinion, settleMinion } from '../minions/membership/settle.ts';
import { requireMaster } from './masters.ts';
import type { Parts } from './parts.ts';
import { viewMinion } from './views.ts';

/** Minions of a master and the collections each is a member of, in their order: a later one wins. */
export function minionRoutes({ estate, lifecycle }: Parts): readonly Route[] {
  const minions = minionsOf(estate);
  return [
    implement(
      'PUT /masters/:master/minions/:id',
      async ({ principal, permission, params, body, conditions }) => {
        const { master, id } = params;
        await requireMaster(estate, master);
        const before = await estate.store.getMinion(master, id);
        await requireOn(principal, permission, { tgtType: 'minion', tgtId: id });
        const named = before === undefined ? [] : namedCollections(before);
        await requireMemberships(principal, named, body.collections);
        checkPut(
          'minion',
          conditions,
          before && viewMinion(before, await estate.incarnation()).etag,
          'register',
        );
        const registeredBy = before?.registeredBy ?? principal.sub;
        const record = { master, id, collections: body.collections, registeredBy };
        const facts = await lifecycle.factsOf(master, id);
        const { mutation, written } = await putMinion(estate.store, record, { before, facts });
        const { clock } = await estate.write({
          by: principal.sub,
          mutations: [mutation],
          events: [
            minionEvent(before === undefined ? 'minion.registered' : 'minion.updated', written, facts),
          ],
        });
        const were = before === undefined ? '' : `${named.join(', ') || 'none'} → `;
        summarise(`collections: ${were}${body.collections.join(', ') || 'none'}`);
        const view = await settledView(estate, record, clock, principal.sub);
        if (before !== undefined) return { status: 200, body: view };
        return { body: view, location: minionPath(record) };
      },
    ),
    implement('GET /minions', async (input) => {
      const { master, search, collection } = input.query;
      if (master !== undefined) await requireMaster(estate, master);
      const filter = { master, search, collections: collection === undefined ? undefined : [collection] };
      return minions.page(input, input.query, (page) => estate.store.listMinions(filter, page));
    }),
    implement('GET /masters/:master/minions', async (input) => {
      const { master } = input.params;
      await requireMaster(estate, master);
      const { collection } = input.query;
      const filter = { master, ...(collection === undefined ? {} : { collections: [collection] }) };
      return minions.page(input, input.query, (page) => estate.store.listMinions(filter, page));
    }),
    implement('GET /masters/:master/minions/:id', minions.get),
    implement('GET /masters/:master/minions/:id/history', async ({ params: { master, id }, query }) => {
      const states = await estate.store.readStates('minions', `${master}/${id}`);
      if (states.length === 0) throw new ColonnadeError('not_found', 'there is no such minion');
      const keyOf = ({ clock }: { clock: number }) => String(clock).padStart(16, '0');
      const { rows, next } = cutPage(viewMemberships(states), pageOptions(query), keyOf);
      return { body: { items: await withReasons(estate.store, rows), next_cursor: writeCursor(next) } };
    }),
    implement(
      'DELETE /masters/:master/minions/:id',
      minions.remove(async (minion, { principal, call }) => {
        const { master, id, tick: expect } = minion;
        const facts = await lifecycle.factsOf(master, id);
        await lifecycle.beforeDeletion(minion, facts, principal.sub, call);
        const generated = await removeGenerated(estate.store, minion);
        return {
          mutations: [...generated.mutations, { kind: 'minion.delete', master, id, expect }],
          events: [...generated.events, minionEvent('minion.deleted', minion, facts)],
        };
      }),
    ),
  ];
}

/** What every operation on one minion begins and ends with. */
export function minionsOf(estate: Estate) {
  return recordsOf(estate, {
    what: 'minion',
    find: ({ master, id }: { master: string; id: string }) => estate.store.getMinion(master, id),
    view: viewMinion,
    target: ({ id }) => ({ tgtType: 'minion', tgtId: id }),
  });
}

export function minionPath({ master, id }: { master: string; id: string }): string {
  return `/masters/${master}/minions/${encodeURIComponent(id)}`;
}

/** A minion that was just written, after the collections' rules were applied to it. */
export async function settledView(
  estate: Estate,
  written: Omit<MinionRecord, 'tick'>,
  { tick, incarnation }: Clock,
  by: string,
) {
  const { master, id } = written;
  await settleMinion(estate, master, id, by);
  const settled = (await estate.store.getMinion(master, id)) ?? { ...written, tick };
  return viewMinion(settled, incarnation);
}

/**
 * A member gets the collection's pillars, secrets included. So adding or removing a minion needs the right on that
 * collection too.
 */
export async function requireMemberships(
  principal: Principal,
  before: readonly string[],
  after: readonly string[],
): Promise<void> {
  const changed = new Set(after).symmetricDifference(new Set(before));
  for (const tgtId of changed) {
    await requireOn(principal, 'minion:write', { tgtType: 'collection', tgtId });
  }
}
