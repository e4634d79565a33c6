import { type Call, type Explained, type FormerPlace, minionEnv } from '@colonnade/contracts';
import type { Mutation } from '@colonnade/estate-store';
import { foretell } from '../estate/foretell.ts';
import type { Door } from '../estate/pipeline-types.ts';
import { refuse } from '../estate/refuse.ts';
import { explainNow, explainPast } from '../explain/explain.ts';
import { describeLayers } from '../explain/layers.ts';
import {
  mutationsOf,
  requireCollections,
  type SupposedChange,
  supposeChanges,
} from '../explain/supposed-changes.ts';
import { mutationsOfMove, placeAfterMove } from '../explain/supposed-move.ts';

import { implement, type Route } from '../http/route.ts';
import { previewMemberships } from '../minions/membership/preview.ts';
import { withGeneration, withPolicies } from '../policies/explain.ts';
import type { Parts } from './parts.ts';

/** An empty `former` value, which lets a merger explain a minion that is not registered. */
const ANY_PLACE: FormerPlace = { collections: [], tree: [] };

/**
 * Routes that show which scope each key of a minion's pillar comes from, with secrets masked. A merger computes the
 * result.
 */
export function explainRoutes({ estate, bus }: Parts): readonly Route[] {
  const depsOf = (call: Call) => ({ store: estate.store, bus, call });
  const answer = async (asked: ExplainQuery, found: Explained) => {
    const body = withPolicies(found, askOf(asked));
    return {
      body:
        asked.layers === 'show' ? await describeLayers(estate.store, body, asked.values === 'omit') : body,
    };
  };
  return [
    // Explains the current pillar, or a past one if `at` is given.
    implement('GET /explain', async ({ query: { at, ...asked }, call }) => {
      const nothing = async () => [];
      if (at === undefined) {
        const now = await explainNow(depsOf(call), askOf(asked), nothing);
        return answer(asked, await withGeneration(now, depsOf(call)));
      }
      const when = /^\d+$/u.test(at) ? Number(at) : at;
      return answer(asked, await explainPast(depsOf(call), askOf(asked), nothing, when));
    }),
    // Explains the pillar with unsaved changes or hypothetical memberships applied.
    implement('POST /explain/preview', async ({ principal, body, call }) => {
      const { at, changes = [], collections, with_rules: withRules, moved, ...rest } = body;
      if (moved && (at !== undefined || collections || withRules))
        throw refuse('moved', 'cannot be combined with at, collections or with_rules');
      if (collections !== undefined) await requireCollections(estate.store, collections);
      let supposed: readonly SupposedChange[] = [];
      const suppose = async (find: Parameters<typeof supposeChanges>[1]) => {
        supposed = await supposeChanges(estate.store, find, changes, principal.sub);
        return supposed;
      };
      const placed =
        withRules || (collections && at === undefined)
          ? await previewMemberships(estate, principal.sub, rest, collections)
          : undefined;
      const ruled = withRules ? placed?.minion : undefined;
      const asked = {
        ...askOf(rest),
        ...(collections && { collections }),
        ...(ruled && { collections: [...ruled.collections], former: ANY_PLACE }),
        ...(moved && { former: await placeAfterMove(estate.store, rest, moved) }),
      };
      const found = await (at === undefined
        ? explainNow(depsOf(call), asked, suppose)
        : explainPast(depsOf(call), asked, suppose, at));
      const warn = async (door: Door, mutations: Mutation[], warnsAmong?: string[]) =>
        mutations.length === 0 ? [] : await foretell(estate, principal.sub, { door, mutations, warnsAmong });
      // The console previews while someone types, so look for hidden mappings in one minion instead of in all.
      const own = [minionEnv(rest.minion_id, rest.master)];
      // Pillars and places are saved separately, so they are checked separately. Nothing can be saved in the past.
      const warnings =
        at === undefined
          ? [
              ...(placed?.warnings ?? []),
              ...(await warn('membership', moved ? await mutationsOfMove(estate.store, moved) : [])),
              ...(await warn('pillar', await mutationsOf(estate.store, supposed), own)),
            ]
          : [];
      return answer(rest, {
        ...found,
        ...(warnings.length > 0 && { warnings }),
        ...(ruled?.byRule && { rule_collections: [...ruled.byRule] }),
      });
    }),
  ];
}

type ExplainQuery = {
  master: string;
  minion_id: string;
  pillarenv?: string | undefined;
  layers?: 'show' | 'omit' | undefined;
  values?: 'show' | 'omit' | undefined;
};

function askOf({ master, minion_id, pillarenv = 'auto', values }: ExplainQuery) {
  return { master, minion_id, pillarenv, omit_values: values === 'omit' };
}
