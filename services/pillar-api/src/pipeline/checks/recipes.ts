// Checks `per: minion` recipes, whose cost and certificate names depend on the minions that receive them.

import {
  type CertificateAuthority,
  ColonnadeError,
  LIMITS,
  minionEnv,
  minionTarget,
  resolveCertificateNames,
  startCall,
} from '@colonnade/contracts';
import { type EstateView, type PillarRecord, splitMinionKey } from '@colonnade/estate-store';
import { listRootScopes } from '@colonnade/merge';
import { stringifyCanonical } from '@colonnade/value';
import { describeFieldPath, getRecipe } from '@colonnade/value/outline';
import {
  type ComparedMinion,
  findAffectedCollections,
  streamAffectedMinions,
} from '../../effects/affected-minions.ts';
import { mapBeforeAfter } from '../../effects/before-after.ts';
import {
  collectSharedScopes,
  listBranchScopes,
  type RecordDiff,
  readRecordDiff,
} from '../../effects/estate-diff.ts';
import { hasOutlines } from '../../effects/reference-cache.ts';
import type { MinionMemberships } from '../../effects/simulate-mutations.ts';
import { batchKeys } from '../../estate/key-batches.ts';
import {
  type ChangeProblem,
  filterChangesByKind,
  type PillarRecordChange,
} from '../../estate/pipeline-types.ts';
import { listPerMinionRecipes, type RecipeSource } from '../../generated-values/slots.ts';
import { createMergeAccess } from '../../minions/merge-access.ts';
import { formatMinionKey } from '../../minions/reach.ts';
import { resolveRecipeForScope } from '../../secrets/outlines/generated-state.ts';
import { canChangeMinionScopes } from '../records.ts';
import { type ChangeCheck, type ChangeCheckDeps, type CheckSubject, getVisiblePillarNames } from './check.ts';

type RecipeScopes = Pick<ReadonlySet<string>, 'has'>;

const LIST_BUDGET_MS = 5000;

/**
 * Enforces the recipe limit on a single pillar, even if no minion receives it yet.
 * @throws ColonnadeError `unprocessable`
 */
export function checkPillarRecipeLimit({ before, after }: PillarRecordChange): void {
  const count = listPerMinionRecipes(after).length;
  if (count > LIMITS.recipesPerMinion && count > listPerMinionRecipes(before).length)
    throw buildLimitFinding('a minion with this pillar', count).error;
}

export const recipeLimitCheck: ChangeCheck = {
  name: 'recipeLimit',
  finds: 'too many recipes for one minion',
  reads: 'minions',
  async run(deps, subject) {
    // The count includes environments and collections that a team may not read.
    for await (const { minionLabel, count } of findGainsAbove(LIMITS.recipesPerMinion, deps, subject))
      if (count > LIMITS.recipesPerMinion)
        return [buildLimitFinding(minionLabel, subject.viewer ? 'too many' : count)];
    return [];
  },
};

export const unsignableCertificateCheck: ChangeCheck = {
  name: 'certificates',
  finds: 'a certificate that the CA refuses',
  reads: 'minions',
  async run(deps, subject) {
    let authorities: readonly CertificateAuthority[] | undefined;
    for await (const { minionLabel, minion, gained, canDescribe } of findGainsAbove(0, deps, subject)) {
      for (const source of gained.filter(({ recipe }) => recipe.type === 'certificate')) {
        authorities ??= await deps.kms.listAuthorities(startCall(LIST_BUDGET_MS));
        const reason = findSigningProblem(authorities, source, minion);
        if (reason === undefined) continue;
        const detail = `${minionLabel} would get no pillar: ${canDescribe(source) ? reason : 'the CA would refuse one of its certificates'}`;
        const summary = `${detail}. Nothing was written`;
        const message = `${summary}. To write anyway, add --force (?force=true)`;
        const error = new ColonnadeError('conflict', message, {
          reason: 'breaks_certificates',
          details: { summary },
        });
        return [{ detail, error }];
      }
    }
    return [];
  },
};

/** Like `findMinionsGainingRecipes`, but reads no minion unless the whole estate would have more than `threshold` recipes. */
async function* findGainsAbove(
  threshold: number,
  { store, references }: ChangeCheckDeps,
  subject: CheckSubject,
) {
  const { mutations, records } = subject;
  let maxRecipes = filterChangesByKind(records, 'pillar').reduce(
    (sum, { after }) => sum + listPerMinionRecipes(after).length,
    0,
  );
  if (maxRecipes === 0 && !canChangeMinionScopes(records)) return;
  if (maxRecipes <= threshold && (await hasOutlines(store)))
    for (const count of (await references()).recipes.values()) maxRecipes += count;
  if (maxRecipes <= threshold) return;
  const hidesMinions = getVisiblePillarNames(subject) !== undefined;
  await using view = await store.openView();
  const change = await readRecordDiff(view, mutations);
  const access = subject.viewer && (await createMergeAccess(view, subject.viewer, change.fleets[1].tree));
  for await (const gain of findMinionsGainingRecipes(view, change, (await references()).recipeScopes)) {
    const isNamed = access?.canSee(gain.minion) ?? !hidesMinions;
    yield {
      ...gain,
      minionLabel: isNamed ? formatMinionKey(gain.minion) : 'a minion',
      canDescribe: ({ pillar }: RecipeSource) => access === undefined || (isNamed && access.canRead(pillar)),
    };
  }
}

/**
 * Yields the minions that gain recipes. `count` is the new total, or 0 if the total does not grow.
 * @param recipeScopes the stored scopes that are worth reading, from a graph that is no older than the view
 */
export async function* findMinionsGainingRecipes(
  view: EstateView,
  change: RecordDiff,
  recipeScopes: RecipeScopes,
  listSources = listPerMinionRecipes,
) {
  const { removed, added } = change.pillars;
  const [recipesBefore, recipesAfter] = mapBeforeAfter([removed, added], (pillars) =>
    pillars.flatMap(listSources).map(toRecipeKey).sort().join(),
  );
  if (recipesBefore === recipesAfter && !change.movesScopes && change.minions[1].size === 0) return;
  const changedScopes = new Set(
    added.filter((pillar) => listSources(pillar).length > 0).map(({ pillarenv }) => pillarenv),
  );
  const minionScopes = [...change.minions[1].keys()]
    .map(splitMinionKey)
    .map(({ master, id }) => minionEnv(id, master));
  const { byScope, keys, load } = createRecipeReader(view, change, recipeScopes, listSources);
  const reach = findAffectedCollections(change, changedScopes);
  // A moved minion may keep as many recipes as it had under its former name.
  const movedMinion = [...change.minions[0]].find(([key]) => change.minions[1].get(key) === undefined)?.[1];
  const sharedScopes = collectSharedScopes(
    change.fleets,
    reach === 'all' ? undefined : (movedMinion?.collections ?? []),
  );
  await load([...sharedScopes, ...changedScopes, ...minionScopes]);
  if (reach === 'all' && byScope[1].size === 0) return;
  const listScopes = ({ master, id }: MinionMemberships, collections: readonly string[], side: 0 | 1) => {
    const branches = listBranchScopes([change.fleets[side]], collections);
    const envs = change.fleets[side].envs.get(master) ?? [];
    return new Set([...listRootScopes({ master }, envs), ...branches, minionEnv(id, master)]);
  };
  const listMinionRecipes = (...args: Parameters<typeof listScopes>) =>
    [...listScopes(...args)].flatMap((scope) => byScope[args[2]].get(scope) ?? []);
  /** The scopes that a minion keeps can be large, and matter only if it gains a recipe. */
  const dropMinionsWithoutGains = async (page: readonly ComparedMinion[]) => {
    if (changedScopes.size > 0) return page;
    const joinedScopes = page.map(({ minion, collections }) => [
      ...listScopes(minion, collections[1], 1).difference(listScopes(minion, collections[0], 0)),
    ]);
    await load(joinedScopes.flat());
    return page.filter((_, i) => joinedScopes[i]?.some((scope) => byScope[1].has(scope)));
  };
  const previousCount =
    movedMinion === undefined ? 0 : listMinionRecipes(movedMinion, movedMinion.collections, 0).length;
  for await (const affected of streamAffectedMinions(view, change, changedScopes, reach)) {
    const page = await dropMinionsWithoutGains(affected);
    await load(
      collectSharedScopes(
        change.fleets,
        page.flatMap(({ collections }) => collections.flat()),
      ),
    );
    for (const { minion, collections } of page) {
      const [before, after] = mapBeforeAfter(collections, (ids, side) =>
        listMinionRecipes(minion, ids, side),
      );
      const knownKeys = new Set(before.map((source) => keys.get(source)));
      const gained = after.filter((source) => !knownKeys.has(keys.get(source)));
      const count = after.length > Math.max(before.length, previousCount) ? after.length : 0;
      if (gained.length + count > 0) yield { minion, gained, count };
    }
  }
}

/** Collects the recipes of the scopes that are passed to `load`, before and after the change. */
function createRecipeReader(
  view: EstateView,
  { pillars }: RecordDiff,
  recipeScopes: RecipeScopes,
  listSources: typeof listPerMinionRecipes,
) {
  const byScope = [new Map<string, RecipeSource[]>(), new Map<string, RecipeSource[]>()] as const;
  const keys = new Map<RecipeSource, string>();
  const loaded = new Set<string>();
  const removedPids = new Set(pillars.removed.map(({ pid }) => pid));
  const addedByScope = Map.groupBy(pillars.added, ({ pillarenv }) => pillarenv);
  const indexRecipes = (side: 0 | 1, records: readonly PillarRecord[]) => {
    for (const [scope, sources] of Map.groupBy(
      records.flatMap(listSources),
      ({ pillar }) => pillar.pillarenv,
    )) {
      byScope[side].set(scope, sources);
      for (const source of sources) keys.set(source, toRecipeKey(source));
    }
  };
  async function load(scopes: Iterable<string>): Promise<void> {
    for await (const pillarenv of batchKeys(new Set(scopes).difference(loaded))) {
      // `MASTER.secrets` can hold thousands of outlines, and rarely a recipe.
      const withRecipes = pillarenv.filter((scope) => recipeScopes.has(scope));
      const stored =
        withRecipes.length === 0 ? [] : await view.pickPillars({ pillarenv: withRecipes, hasOutline: true });
      const added = pillarenv.flatMap((scope) => addedByScope.get(scope) ?? []);
      indexRecipes(0, stored);
      indexRecipes(1, [...stored.filter(({ pid }) => !removedPids.has(pid)), ...added]);
      for (const scope of pillarenv) loaded.add(scope);
    }
  }
  return { byScope, keys, load };
}

function findSigningProblem(
  authorities: readonly CertificateAuthority[],
  source: RecipeSource,
  minion: MinionMemberships,
): string | undefined {
  const { pillar, path, recipe } = source;
  if (recipe.type !== 'certificate') return undefined;
  const ca = authorities.find(({ name }) => name === recipe.ca);
  try {
    const target = minionTarget(minion.id, minion.master);
    if (ca !== undefined)
      resolveCertificateNames(ca, (resolveRecipeForScope(recipe, target) as typeof recipe).names, target);
    return undefined;
  } catch (error) {
    if (!(error instanceof ColonnadeError)) throw error;
    return `${describeFieldPath(path, pillar.name)}: ${error.message}`;
  }
}

function toRecipeKey({ pillar, marker }: RecipeSource): string {
  return stringifyCanonical([pillar.pillarenv, getRecipe(marker)]);
}

function buildLimitFinding(
  minionLabel: string,
  count: number | 'too many',
): Pick<ChangeProblem, 'detail' | 'error'> {
  const detail = `${minionLabel} would have ${count} recipes with per: minion, and the limit is ${LIMITS.recipesPerMinion}`;
  const advice = 'Nothing was written. Remove some recipes, or let minions share their values';
  return { detail, error: new ColonnadeError('unprocessable', `${detail}. ${advice}`) };
}
