import type { Call } from '@colonnade/contracts';
import { explainNow, explainPast } from '../explain/explain.ts';
import { requireCollections, supposeChanges } from '../explain/supposed-changes.ts';
import { implement, type Route } from '../http/route.ts';
import type { Parts } from './parts.ts';

/** Which scope each key of a minion's pillar comes from; secrets masked. Answered by a merger. */
export function explainRoutes({ estate, bus }: Parts): readonly Route[] {
  const depsOf = (call: Call) => ({ store: estate.store, bus, call });
  return [
    // As it is, or as it was.
    implement('GET /explain', async ({ query: { at, ...asked }, call }) => {
      const nothing = async () => [];
      if (at === undefined) return { body: await explainNow(depsOf(call), askOf(asked), nothing) };
      const when = /^\d+$/u.test(at) ? Number(at) : at;
      return { body: await explainPast(depsOf(call), askOf(asked), nothing, when) };
    }),
    // The same with changes that are not saved, and memberships the minion does not have.
    implement('POST /explain/preview', async ({ principal, body, call }) => {
      const { at, changes = [], collections, ...rest } = body;
      if (collections !== undefined) await requireCollections(estate.store, collections);
      const suppose = (find: Parameters<typeof supposeChanges>[1]) =>
        supposeChanges(estate.store, find, changes, principal.sub);
      const asked = { ...askOf(rest), ...(collections === undefined ? {} : { collections }) };
      if (at === undefined) return { body: await explainNow(depsOf(call), asked, suppose) };
      return { body: await explainPast(depsOf(call), asked, suppose, at) };
    }),
  ];
}

type Asked = {
  master: string;
  minion_id: string;
  pillarenv?: string | undefined;
  values?: 'show' | 'omit' | undefined;
};

function askOf({ master, minion_id, pillarenv = 'auto', values }: Asked) {
  return { master, minion_id, pillarenv, omit_values: values === 'omit' };
}
