import type { Call, Explained } from '@colonnade/contracts';
import { explainNow, explainPast } from '../explain/explain.ts';
import { describeLayers } from '../explain/layers.ts';
import { requireCollections, supposeChanges } from '../explain/supposed-changes.ts';
import { implement, type Route } from '../http/route.ts';
import { withGeneration, withPolicies } from '../policies/explain.ts';
import type { Parts } from './parts.ts';

/** Which scope each key of a minion's pillar comes from; secrets masked. Answered by a merger. */
export function explainRoutes({ estate, bus }: Parts): readonly Route[] {
  const depsOf = (call: Call) => ({ store: estate.store, bus, call });
  const answer = async (asked: Asked, found: Explained) => {
    const body = withPolicies(found, askOf(asked));
    return {
      body:
        asked.layers === 'show' ? await describeLayers(estate.store, body, asked.values === 'omit') : body,
    };
  };
  return [
    // As it is, or as it was.
    implement('GET /explain', async ({ query: { at, ...asked }, call }) => {
      const nothing = async () => [];
      if (at === undefined) {
        const now = await explainNow(depsOf(call), askOf(asked), nothing);
        return answer(asked, await withGeneration(now, depsOf(call)));
      }
      const when = /^\d+$/u.test(at) ? Number(at) : at;
      return answer(asked, await explainPast(depsOf(call), askOf(asked), nothing, when));
    }),
    // The same with changes that are not saved, and memberships the minion does not have.
    implement('POST /explain/preview', async ({ principal, body, call }) => {
      const { at, changes = [], collections, ...rest } = body;
      if (collections !== undefined) await requireCollections(estate.store, collections);
      const suppose = (find: Parameters<typeof supposeChanges>[1]) =>
        supposeChanges(estate.store, find, changes, principal.sub);
      const asked = { ...askOf(rest), ...(collections === undefined ? {} : { collections }) };
      if (at === undefined) return answer(rest, await explainNow(depsOf(call), asked, suppose));
      return answer(rest, await explainPast(depsOf(call), asked, suppose, at));
    }),
  ];
}

type Asked = {
  master: string;
  minion_id: string;
  pillarenv?: string | undefined;
  layers?: 'show' | 'omit' | undefined;
  values?: 'show' | 'omit' | undefined;
};

function askOf({ master, minion_id, pillarenv = 'auto', values }: Asked) {
  return { master, minion_id, pillarenv, omit_values: values === 'omit' };
}
