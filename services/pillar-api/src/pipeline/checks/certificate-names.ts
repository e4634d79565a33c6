import { ColonnadeError } from '@colonnade/contracts';
import type { Mutation } from '@colonnade/estate-store';
import { readRecordDiff } from '../../effects/estate-diff.ts';
import { hasOutlines, type ReferenceCache } from '../../effects/reference-cache.ts';
import type { Estate } from '../../estate/estate.ts';
import { filterChangesByKind } from '../../estate/pipeline-types.ts';
import {
  findCertificateNameConflicts,
  type PendingMinionCertificate,
} from '../../generated-values/protected-names.ts';
import { listCertificateRecipes } from '../../generated-values/slots.ts';
import { canChangeMinionScopes } from '../records.ts';
import type { ChangeCheck } from './check.ts';
import { findMinionsGainingRecipes } from './recipes.ts';

/**
 * Finds a minion that would gain a certificate with the name of a protected minion. Nothing waives this check, because
 * the change does not touch the protected minion, so no approver would see it.
 */
export const protectedCertificateNameCheck: ChangeCheck = {
  name: 'certificateNames',
  finds: "a certificate with a protected minion's name",
  reads: 'minions',
  async run({ store, references }, { mutations, records, viewer }) {
    const writesRecipe = filterChangesByKind(records, 'pillar').some(
      ({ after }) => listCertificateRecipes(after).length > 0,
    );
    if (!writesRecipe && !(canChangeMinionScopes(records) && (await hasOutlines(store)))) return [];
    const protections = await store.listProtections();
    if (protections.length === 0) return [];
    const { claims, ...fleet } = await findClaims(store, references, mutations);
    const [conflict] = (
      await findCertificateNameConflicts(store, { protections, ...fleet }, claims)
    ).values();
    if (conflict === undefined) return [];
    const advice = "Nothing was written. Use another minion ID, or change the recipe's names";
    // The full message names both minions and the recipe, any of which may be another team's.
    const detail = viewer
      ? "a minion would get a certificate with a protected minion's name"
      : conflict.message;
    return [{ detail, error: new ColonnadeError('conflict', `${detail}. ${advice}`) }];
  },
};

async function findClaims(
  store: Estate['store'],
  references: ReferenceCache,
  mutations: readonly Mutation[],
) {
  await using view = await store.openView();
  const change = await readRecordDiff(view, mutations);
  const { recipeScopes } = await references();
  const claims: PendingMinionCertificate[] = [];
  for await (const { minion, gained } of findMinionsGainingRecipes(
    view,
    change,
    recipeScopes,
    listCertificateRecipes,
  ))
    for (const source of gained) claims.push({ minion, source });
  return { claims, collections: change.fleets[1], changed: change.minions[1] };
}
