// Checks `per: minion` recipes, whose cost and certificate names depend on the minions that receive them.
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
import { type EstateView, type Mutation, type PillarRecord, splitMinionKey } from '@colonnade/estate-store';
import { BASE_ENV, createCollectionTree } from '@colonnade/merge';
import { canonicalText } from '@colonnade/value';
import { recipeOf, showPath } from '@colonnade/value/outline';
import { both } from '../../effects/compare.ts';
import { allMinions, namedMinions } from '../../effects/effects.ts';
import { type Minion, newValueOf } from '../../effects/mutated.ts';
import { inPieces } from '../../effects/pieces.ts';
import { type EstateChange, readChange, sharedScopesOf } from '../../effects/read-change.ts';
import { hasOutlines, type ReferenceCache } from '../../effects/reference-cache.ts';
import type { Estate } from '../../estate/estate.ts';
import type { Fault, PillarChange } from '../../estate/pipeline-types.ts';
import { recipesIn, type Source } from '../../generated/slots.ts';
import type { Kms } from '../../kms/kms.ts';
import { keyOf } from '../../minions/reach.ts';
import { recipeAt } from '../../secrets/outlines/made.ts';
import type { Verdict } from '../doors.ts';

type Parts = { store: Estate['store']; kms: Pick<Kms, 'listAuthorities'>; references: ReferenceCache };

type Asked = { certificates: Verdict; refusesTooMany: boolean; hidesMinions: boolean };

const LIST_BUDGET_MS = 5000;

/**
 * Enforces the recipe limit on a single pillar, even if no minion receives it yet.
 * @throws ColonnadeError `unprocessable`
 */
export function checkOwnRecipes({ before, after }: PillarChange): void {
  const count = recipesIn(after).length;
  if (count > LIMITS.recipesPerMinion && count > recipesIn(before).length)
    throw tooMany('a minion with this pillar', count).error;
}

/**
 * Finds the first minion that would get too many recipes or, failing that, a certificate that its CA would refuse to
 * sign.
 * @throws ColonnadeError from the store or crypto-kms
 */
export async function findRecipeFaults(
  { store, kms, references }: Parts,
  mutations: readonly Mutation[],
  { certificates, refusesTooMany, hidesMinions }: Asked,
): Promise<Fault[]> {
  let most = mutations.reduce((sum, one) => sum + recipesIn({ value: newValueOf(one) }).length, 0);
  if (most === 0 && !mutations.some(({ kind }) => /^(?:minion|collection|master)\./u.test(kind))) return [];
  // In most estates, even a minion that got every recipe would stay within the limit.
  if (await hasOutlines(store)) for (const count of (await references()).recipes.values()) most += count;
  if (most <= (certificates === 'skip' ? LIMITS.recipesPerMinion : 0)) return [];
  await using view = await store.openView();
  let authorities: readonly Authority[] | undefined;
  let detail: string | undefined;
  for await (const { minion, gained, count } of findGains(view, await readChange(view, mutations))) {
    const who = hidesMinions ? 'a minion' : keyOf(minion);
    if (count > LIMITS.recipesPerMinion) return [{ ...tooMany(who, count), isRefused: refusesTooMany }];
    for (const source of certificates === 'skip' ? [] : gained) {
      if (source.recipe.type !== 'certificate') continue;
      authorities ??= await kms.listAuthorities(startCall(LIST_BUDGET_MS));
      const why = findUnsigned(authorities, source, minion);
      if (why !== undefined) detail ??= `${who} would get no pillar: ${why}`;
    }
  }
  if (detail === undefined) return [];
  const summary = `${detail}. Nothing was written`;
  const error = new ColonnadeError('conflict', `${summary}. To write anyway, add --force (?force=true)`, {
    reason: 'breaks_certificates',
    details: { summary },
  });
  return [{ check: 'certificates', isRefused: certificates === 'refuse', detail, error }];
}

/** Yields the minions that gain recipes. `count` is the new total, or 0 if the total does not grow. */
export async function* findGains(view: EstateView, change: EstateChange, sourcesOf = recipesIn) {
  const { removed, added } = change.pillars;
  const [had, has] = both([removed, added], (pillars) =>
    pillars.flatMap(sourcesOf).map(textOf).sort().join(),
  );
  if (had === has && !change.movesScopes && change.minions[1].size === 0) return;
  const shared = sharedScopesOf(change.fleets);
  const changed = new Set(added.filter((one) => sourcesOf(one).length > 0).map(({ pillarenv }) => pillarenv));
  const named = [...change.minions[1].keys()]
    .map(splitMinionKey)
    .map(({ master, id }) => minionEnv(id, master));
  const stored: PillarRecord[] = [];
  for await (const pillarenv of inPieces(new Set([...shared, ...changed, ...named])))
    stored.push(...(await view.pickPillars({ pillarenv, isSecret: true })));
  const gone = new Set(removed.map(({ pid }) => pid));
  const byScope = both([stored, [...stored.filter(({ pid }) => !gone.has(pid)), ...added]], (pillars) =>
    Map.groupBy(pillars.flatMap(sourcesOf), ({ pillar }) => pillar.pillarenv),
  );
  if (byScope[1].size === 0) return;
  const keys = new Map(byScope.flatMap((side) => [...side.values()].flat()).map((one) => [one, textOf(one)]));
  const trees = both(change.fleets, ({ collections }) => createCollectionTree([...collections.values()]));
  const recipesOf = ({ master, id }: Minion, collections: readonly string[], side: 0 | 1) => {
    const tree = trees[side];
    const branches = collections.flatMap(tree.branch).map((one) => collectionEnv(one, tree.get(one)?.owner));
    const envs = change.fleets[side].envs.get(master) ?? [];
    const scopes = new Set([BASE_ENV, ...envs, ...branches, minionEnv(id, master)]);
    return [...scopes].flatMap((scope) => byScope[side].get(scope) ?? []);
  };
  // A moved minion may keep as many recipes as it had under its former name.
  const former = [...change.minions[0]].find(([key]) => change.minions[1].get(key) === undefined)?.[1];
  const kept = former === undefined ? 0 : recipesOf(former, former.collections, 0).length;
  const isWide = change.movesScopes || !changed.isDisjointFrom(shared);
  for await (const page of isWide ? allMinions(view, change) : namedMinions(view, change, changed)) {
    for (const { minion, collections } of page) {
      const [before, after] = both(collections, (ids, side) => recipesOf(minion, ids, side));
      const known = new Set(before.map((one) => keys.get(one)));
      const gained = after.filter((one) => !known.has(keys.get(one)));
      const count = after.length > Math.max(before.length, kept) ? after.length : 0;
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
    return `${showPath(path, pillar.name)}: ${thrown.message}`;
  }
}

function textOf({ pillar, marker }: Source): string {
  return canonicalText([pillar.pillarenv, recipeOf(marker)]);
}

function tooMany(who: string, count: number): Omit<Fault, 'isRefused'> {
  const detail = `${who} would have ${count} recipes with per: minion, and the limit is ${LIMITS.recipesPerMinion}`;
  const advice = 'Nothing was written. Remove some recipes, or let minions share their values';
  return { check: 'recipes', detail, error: new ColonnadeError('unprocessable', `${detail}. ${advice}`) };
}
