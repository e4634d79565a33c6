import { type ExplainResponse, isServiceMember, minionEnv, type PastMemberships } from '@colonnade/contracts';
import type { Mutation } from '@colonnade/estate-store';
import { AUTO_ENV } from '@colonnade/merge';
import { createFieldError } from '../estate/field-error.ts';
import type { ChangeEntryPoint } from '../estate/pipeline-types.ts';
import { previewWarnings } from '../estate/preview-warnings.ts';
import { explainCurrentPillar, explainPastPillar } from '../explain/explain.ts';
import { addLayerDetails } from '../explain/layers.ts';
import { explainWithLookups } from '../explain/lookup-scopes.ts';
import {
  buildPreviewMutations,
  type ResolvedPreviewChange,
  requireCollections,
  resolvePreviewChanges,
} from '../explain/preview-changes.ts';
import { buildCollectionMoveMutations, computeMembershipsAfterMove } from '../explain/preview-move.ts';
import { createExplainGuard, redactGeneration } from '../explain/team-guard.ts';
import { listUsedLookups, omitAllLookups, omitUnusedLookups } from '../explain/unused-lookups.ts';
import { implement, type Route } from '../http/route.ts';
import { previewMemberships } from '../minions/membership/preview.ts';
import { requireLookupReferences } from '../pipeline/checks/lookup-access.ts';
import { findServiceScopeChanges, listStoppedKeyWarnings } from '../pipeline/checks/service-scopes.ts';
import { withGeneration, withPolicyOrder } from '../policies/explain.ts';
import type { RouteDeps } from './deps.ts';

/** An empty `former` value, which lets a merger explain a minion that is not registered. */
const EMPTY_MEMBERSHIPS: PastMemberships = { collections: [], tree: [] };

/**
 * Routes that show which scope each key of a minion's pillar comes from, with secrets masked. A merger computes the
 * result.
 */
export function explainRoutes({ estate, bus, kms }: RouteDeps): readonly Route[] {
  const respond = async (query: ExplainQuery, explanation: ExplainResponse) => {
    const wanted = listWantedLookups(query);
    const given = isServiceMember(query) ? omitAllLookups(explanation) : explanation;
    const shown = wanted ? await omitUnusedLookups(estate.store, given, wanted) : given;
    const body = withPolicyOrder(shown, toExplainRequest(query));
    return {
      body:
        query.layers === 'show' ? await addLayerDetails(estate.store, body, query.values === 'omit') : body,
    };
  };
  return [
    // Explains the current pillar, or a past one if `at` is given.
    implement('GET /explain', async ({ principal, query: { at, ...query }, call }) => {
      const deps = {
        store: estate.store,
        bus,
        call,
        guard: await createExplainGuard(estate.store, principal, query),
        wantedLookups: listWantedLookups(query),
      };
      const moment = at !== undefined && /^\d+$/u.test(at) ? Number(at) : at;
      const request = toExplainRequest(query);
      // Only pillar-api knows the past values, what a team may count, and which lookups another pillarenv misses.
      const canMergerOmit = at === undefined && deps.guard === undefined && request.pillarenv === AUTO_ENV;
      const used =
        canMergerOmit && deps.wantedLookups
          ? { used_lookups: await listUsedLookups(estate.store, query, deps.wantedLookups) }
          : {};
      const explanation = await explainAt(deps, { ...request, ...used }, async () => [], moment);
      if (at !== undefined) return respond(query, explanation);
      const current = await withGeneration(explanation, deps, principal.access);
      return respond(query, deps.guard ? redactGeneration(current) : current);
    }),
    // Explains the pillar with unsaved changes or hypothetical memberships applied.
    implement('POST /explain/preview', async ({ principal, body, call }) => {
      const { at, changes = [], collections, with_rules: withRules, moved, ...rest } = body;
      if (moved && (at !== undefined || collections || withRules))
        throw createFieldError('moved', 'cannot be combined with at, collections or with_rules');
      const guard = await createExplainGuard(estate.store, principal, rest);
      const deps = { store: estate.store, bus, call, guard, wantedLookups: listWantedLookups(rest) };
      const movedIds = moved ? [moved.collection_id, moved.parent_id ?? []].flat() : [];
      await guard?.requirePreview(changes, [...(collections ?? []), ...movedIds]);
      const viewer = guard && principal.access;
      if (collections !== undefined) await requireCollections(estate.store, collections);
      let previewChanges: readonly ResolvedPreviewChange[] = [];
      const resolveChanges = async (find: Parameters<typeof resolvePreviewChanges>[1]) => {
        previewChanges = await resolvePreviewChanges(estate.store, find, changes, principal.sub);
        if (guard)
          for (const { outline = null } of previewChanges) requireLookupReferences(principal, outline);
        return previewChanges;
      };
      const membershipPreview =
        withRules || (collections && at === undefined)
          ? await previewMemberships(estate, principal.sub, rest, collections, viewer)
          : undefined;
      // A service has no record until it gets its first collections.
      const minionWithRules = withRules || isServiceMember(rest) ? membershipPreview?.minion : undefined;
      const request = {
        ...toExplainRequest(rest),
        ...(collections && { collections }),
        ...(minionWithRules && { collections: [...minionWithRules.collections], former: EMPTY_MEMBERSHIPS }),
        ...(moved && { former: await computeMembershipsAfterMove(estate.store, rest, moved) }),
      };
      const explanation = await explainAt(deps, request, resolveChanges, at);
      const findWarnings = async (
        entryPoint: ChangeEntryPoint,
        mutations: Mutation[],
        warningScopes?: string[],
      ) =>
        mutations.length === 0
          ? []
          : await previewWarnings(estate, principal.sub, {
              door: entryPoint,
              mutations,
              warningScopes,
              viewer,
              // A team may learn whether a change breaks other teams' minions only if it could make that change.
              ...(guard && { principal }),
            });
      // The console previews while someone types, so look for hidden mappings in one minion instead of in all.
      const minionScopes = [minionEnv(rest.minion_id, rest.master)];
      // Pillars and memberships are saved separately, so they are checked separately. Nothing can be saved in the past.
      const warnings: string[] = [];
      if (at === undefined) {
        warnings.push(...(membershipPreview?.warnings ?? []));
        const moveMutations = moved ? await buildCollectionMoveMutations(estate.store, moved) : [];
        warnings.push(...(await findWarnings('membership', moveMutations)));
        const pillarMutations = await buildPreviewMutations(estate.store, previewChanges);
        warnings.push(...(await findWarnings('pillar', pillarMutations, minionScopes)));
      }
      const [stoppedKeys] = await listStoppedKeyWarnings(
        { store: estate.store, kms, teams: principal.access.declaredTeams },
        await findServiceScopeChanges(estate.store, membershipPreview?.records ?? []),
      );
      return respond(rest, {
        ...explanation,
        ...(stoppedKeys !== undefined && { stopped_keys: stoppedKeys }),
        ...(warnings.length > 0 && { warnings }),
        ...(minionWithRules?.byRule && { rule_collections: [...minionWithRules.byRule] }),
      });
    }),
  ];
}

type PastArgs = Parameters<typeof explainPastPillar>;

function explainAt(
  deps: PastArgs[0],
  request: PastArgs[1],
  resolveChanges: PastArgs[2],
  at: PastArgs[3] | undefined,
): Promise<ExplainResponse> {
  return explainWithLookups(request.pillarenv, (pillarenv, lookupEnv) => {
    const args = [{ ...deps, lookupEnv }, { ...request, pillarenv }, resolveChanges] as const;
    return at === undefined ? explainCurrentPillar(...args) : explainPastPillar(...args, at);
  });
}

type ExplainQuery = {
  master: string;
  minion_id: string;
  pillarenv?: string | undefined;
  layers?: 'show' | 'omit' | undefined;
  values?: 'show' | 'omit' | undefined;
  lookups?: 'used' | 'all' | undefined;
  lookup?: string | undefined;
};

/** Returns the secrets to list even if the minion doesn't use them, or undefined for all of them. */
function listWantedLookups({ lookups, lookup }: ExplainQuery): string[] | undefined {
  if (lookups === 'all') return undefined;
  return lookup === undefined ? [] : [lookup];
}

function toExplainRequest({ master, minion_id, pillarenv = 'auto', values }: ExplainQuery) {
  return { master, minion_id, pillarenv, omit_values: values === 'omit' };
}
