// Checks of the recipes with `per: minion`, whose cost and whose names depend on the minions that get them.
import {
  type Authority,
  allowedNames,
  ColonnadeError,
  collectionEnv,
  LIMITS,
  minionEnv,
  minionTarget,
  startCall,
} from '@colonnade/contracts';
import type { EstateView, Mutation, PillarDraft, PillarRecord } from '@colonnade/estate-store';
import { BASE_ENV, createCollectionTree } from '@colonnade/merge';
import { canonicalText } from '@colonnade/value';
import { recipeOf, showPath } from '@colonnade/value/outline';
import { both } from '../../effects/compare.ts';
import { allMinions, namedMinions } from '../../effects/effects.ts';
import { type Minion, newValueOf } from '../../effects/mutated.ts';
import { inPieces } from '../../effects/pieces.ts';
import { type EstateChange, readChange, sharedScopesOf } from '../../effects/read-change.ts';
import { hasOutlines } from '../../effects/reference-cache.ts';
import type { Fault, PillarChange } from '../../estate/change.ts';
import type { Estate } from '../../estate/estate.ts';
import { type Source, sourcesIn } from '../../generated/slots.ts';
import type { Kms } from '../../kms/kms.ts';
import { keyOf } from '../../minions/reach.ts';
import { recipeAt } from '../../secrets/outlines/made.ts';
import type { Verdict } from '../doors.ts';

const LIST_BUDGET_MS = 5000;

/** The limit holds for one pillar even if no minion gets it yet. @throws ColonnadeError `unprocessable` */
export function checkOwnRecipes({ before, after }: PillarChange): void {
  const count = recipesIn(after).length;
  if (count > LIMITS.recipesPerMinion && count > recipesIn(before).length)
    throw tooMany('a minion with this pillar', count).error;
}

/**
 * Finds the first minion that would get too many recipes, or a certificate that its CA does not sign.
 * @throws ColonnadeError of the store or of crypto-kms
 */
export async function findRecipeFaults(
  { store, kms }: { store: Estate['store']; kms: Pick<Kms, 'listAuthorities'> },
  mutations: readonly Mutation[],
  verdicts: { limit: Verdict; certificates: Verdict },
): Promise<Fault[]> {
  const bringsRecipes = mutations.some((one) => recipesIn({ value: newValueOf(one) }).length > 0);
  const movesMinions = mutations.some(({ kind }) => /^(?:minion|collection|master)\./u.test(kind));
  if (!bringsRecipes && !(movesMinions && (await hasOutlines(store)))) return [];
  await using view = await store.openView();
  let authorities: readonly Authority[] | undefined;
  for await (const { minion, gained, count } of findGains(view, await readChange(view, mutations))) {
    if (count > LIMITS.recipesPerMinion)
      return [{ ...tooMany(keyOf(minion), count), isRefused: verdicts.limit === 'refuse' }];
    for (const source of verdicts.certificates === 'skip' ? [] : gained) {
      if (source.recipe.type !== 'certificate') continue;
      authorities ??= await kms.listAuthorities(startCall(LIST_BUDGET_MS));
      const detail = findUnsigned(authorities, source, minion);
      if (detail === undefined) continue;
      const summary = `${detail}. Nothing was written`;
      const error = new ColonnadeError('conflict', `${summary}. To write anyway, add --force (?force=true)`, {
        reason: 'breaks_certificates',
        details: { summary },
      });
      return [{ check: 'certificates', isRefused: verdicts.certificates === 'refuse', detail, error }];
    }
  }
  return [];
}

/** The minions that gain recipes. `count` is the number that they would have, or 0 if it does not grow. */
async function* findGains(view: EstateView, change: EstateChange) {
  const { removed, added } = change.pillars;
  const [had, has] = both([removed, added], (pillars) =>
    pillars.flatMap(recipesIn).map(textOf).sort().join(),
  );
  if (had === has && !change.movesScopes && change.minions[1].size === 0) return;
  const shared = sharedScopesOf(change.fleets);
  const changed = new Set(added.filter((one) => recipesIn(one).length > 0).map(({ pillarenv }) => pillarenv));
  const stored: PillarRecord[] = [];
  for await (const pillarenv of inPieces(shared.union(changed)))
    stored.push(...(await view.pickPillars({ pillarenv, isSecret: true })));
  const gone = new Set(removed.map(({ pid }) => pid));
  const byScope = both([stored, [...stored.filter(({ pid }) => !gone.has(pid)), ...added]], (pillars) =>
    Map.groupBy(pillars.flatMap(recipesIn), ({ pillar }) => pillar.pillarenv),
  );
  if (byScope[1].size === 0) return;
  const keys = new Map(byScope.flatMap((side) => [...side.values()].flat()).map((one) => [one, textOf(one)]));
  const trees = both(change.fleets, ({ collections }) => createCollectionTree([...collections.values()]));
  const isWide = change.movesScopes || !changed.isDisjointFrom(shared);
  for await (const page of isWide ? allMinions(view, change) : namedMinions(view, change, changed)) {
    for (const { minion, collections } of page) {
      const [before, after] = both(trees, (tree, i) => {
        const branches = collections[i]
          .flatMap(tree.branch)
          .map((id) => collectionEnv(id, tree.get(id)?.owner));
        const envs = change.fleets[i].envs.get(minion.master) ?? [];
        const scopes = new Set([BASE_ENV, ...envs, ...branches, minionEnv(minion.id, minion.master)]);
        return [...scopes].flatMap((scope) => byScope[i].get(scope) ?? []);
      });
      const known = new Set(before.map((one) => keys.get(one)));
      const gained = after.filter((one) => !known.has(keys.get(one)));
      const count = after.length > before.length ? after.length : 0;
      if (gained.length + count > 0) yield { minion, gained, count };
    }
  }
}

function findUnsigned(authorities: readonly Authority[], source: Source, minion: Minion): string | undefined {
  const { pillar, path, recipe } = source;
  if (recipe.type !== 'certificate') return undefined;
  const ca = authorities.find(({ name }) => name === recipe.ca);
  try {
    const place = minionTarget(minion.id, minion.master);
    if (ca !== undefined) allowedNames(ca, (recipeAt(recipe, place) as typeof recipe).names, place);
    return undefined;
  } catch (thrown) {
    if (!(thrown instanceof ColonnadeError)) throw thrown;
    return `${keyOf(minion)} would get no pillar: ${showPath(path, pillar.name)}: ${thrown.message}`;
  }
}

function recipesIn(pillar: Pick<PillarDraft, 'value'> | undefined): Source[] {
  const sources = pillar ? sourcesIn({ ...pillar, isSecret: true } as PillarRecord) : [];
  return sources.filter(({ recipe }) => recipe.per === 'minion');
}

function textOf({ pillar, marker }: Source): string {
  return canonicalText([pillar.pillarenv, recipeOf(marker)]);
}

function tooMany(who: string, count: number): Omit<Fault, 'isRefused'> {
  const detail = `${who} would have ${count} recipes with per: minion, and the limit is ${LIMITS.recipesPerMinion}`;
  const advice = 'Nothing was written. Remove some recipes, or let minions share their values';
  return { check: 'recipes', detail, error: new ColonnadeError('unprocessable', `${detail}. ${advice}`) };
}
