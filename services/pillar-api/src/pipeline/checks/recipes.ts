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
import { type EstateView, type PillarRecord, splitMinionKey } from '@colonnade/estate-store';
import { BASE_ENV } from '@colonnade/merge';
import { canonicalText } from '@colonnade/value';
import { recipeOf, showPath } from '@colonnade/value/outline';
import { both } from '../../effects/compare.ts';
import { findReach, reachedMinions } from '../../effects/members.ts';
import type { Minion } from '../../effects/mutated.ts';
import { inPieces } from '../../effects/pieces.ts';
import { type EstateChange, readChange, sharedScopesOf } from '../../effects/read-change.ts';
import { hasOutlines } from '../../effects/reference-cache.ts';
import { type Fault, ofKind, type PillarChange } from '../../estate/pipeline-types.ts';
import { recipesIn, type Source } from '../../generated/slots.ts';
import { keyOf } from '../../minions/reach.ts';
import { recipeAt } from '../../secrets/outlines/made.ts';
import { movesMinions } from '../records.ts';
import { type Check, type CheckParts, ownNamesOf, type Subject } from './check.ts';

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

export const recipeLimit: Check = {
  name: 'recipeLimit',
  finds: 'too many recipes for one minion',
  reads: 'minions',
  async run(parts, subject) {
    for await (const { who, count } of findGainsAbove(LIMITS.recipesPerMinion, parts, subject))
      if (count > LIMITS.recipesPerMinion) return [tooMany(who, count)];
    return [];
  },
};

export const certificates: Check = {
  name: 'certificates',
  finds: 'a certificate that the CA refuses',
  reads: 'minions',
  async run(parts, subject) {
    let authorities: readonly Authority[] | undefined;
    for await (const { who, minion, gained } of findGainsAbove(0, parts, subject)) {
      for (const source of gained.filter(({ recipe }) => recipe.type === 'certificate')) {
        authorities ??= await parts.kms.listAuthorities(startCall(LIST_BUDGET_MS));
        const why = findUnsigned(authorities, source, minion);
        if (why === undefined) continue;
        const detail = `${who} would get no pillar: ${why}`;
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

/** Like `findGains`, but reads no minion unless the whole estate would have more than `fewest` recipes. */
async function* findGainsAbove(fewest: number, { store, references }: CheckParts, subject: Subject) {
  const { mutations, records } = subject;
  let most = ofKind(records, 'pillar').reduce((sum, { after }) => sum + recipesIn(after).length, 0);
  if (most === 0 && !movesMinions(records)) return;
  if (most <= fewest && (await hasOutlines(store)))
    for (const count of (await references()).recipes.values()) most += count;
  if (most <= fewest) return;
  const hidesMinions = ownNamesOf(subject) !== undefined;
  await using view = await store.openView();
  for await (const gain of findGains(view, await readChange(view, mutations)))
    yield { ...gain, who: hidesMinions ? 'a minion' : keyOf(gain.minion) };
}

/** Yields the minions that gain recipes. `count` is the new total, or 0 if the total does not grow. */
export async function* findGains(view: EstateView, change: EstateChange, sourcesOf = recipesIn) {
  const { removed, added } = change.pillars;
  const [had, has] = both([removed, added], (pillars) =>
    pillars.flatMap(sourcesOf).map(textOf).sort().join(),
  );
  if (had === has && !change.movesScopes && change.minions[1].size === 0) return;
  const changed = new Set(added.filter((one) => sourcesOf(one).length > 0).map(({ pillarenv }) => pillarenv));
  const named = [...change.minions[1].keys()]
    .map(splitMinionKey)
    .map(({ master, id }) => minionEnv(id, master));
  const { byScope, keys, load } = createRecipeReader(view, change, sourcesOf);
  const reach = findReach(change, changed);
  // A moved minion may keep as many recipes as it had under its former name.
  const former = [...change.minions[0]].find(([key]) => change.minions[1].get(key) === undefined)?.[1];
  const shared = sharedScopesOf(change.fleets, reach === 'all' ? undefined : (former?.collections ?? []));
  await load([...shared, ...changed, ...named]);
  if (reach === 'all' && byScope[1].size === 0) return;
  const recipesOf = ({ master, id }: Minion, collections: readonly string[], side: 0 | 1) => {
    const { tree } = change.fleets[side];
    const branches = collections.flatMap(tree.branch).map((one) => collectionEnv(one, tree.get(one)?.owner));
    const envs = change.fleets[side].envs.get(master) ?? [];
    const scopes = new Set([BASE_ENV, ...envs, ...branches, minionEnv(id, master)]);
    return [...scopes].flatMap((scope) => byScope[side].get(scope) ?? []);
  };
  const kept = former === undefined ? 0 : recipesOf(former, former.collections, 0).length;
  for await (const page of reachedMinions(view, change, changed, reach)) {
    await load(
      sharedScopesOf(
        change.fleets,
        page.flatMap(({ collections }) => collections.flat()),
      ),
    );
    for (const { minion, collections } of page) {
      const [before, after] = both(collections, (ids, side) => recipesOf(minion, ids, side));
      const known = new Set(before.map((one) => keys.get(one)));
      const gained = after.filter((one) => !known.has(keys.get(one)));
      const count = after.length > Math.max(before.length, kept) ? after.length : 0;
      if (gained.length + count > 0) yield { minion, gained, count };
    }
  }
}

/** Collects the recipes of the scopes that are passed to `load`, before and after the change. */
function createRecipeReader(view: EstateView, { pillars }: EstateChange, sourcesOf: typeof recipesIn) {
  const byScope = [new Map<string, Source[]>(), new Map<string, Source[]>()] as const;
  const keys = new Map<Source, string>();
  const loaded = new Set<string>();
  const gone = new Set(pillars.removed.map(({ pid }) => pid));
  const addedTo = Map.groupBy(pillars.added, ({ pillarenv }) => pillarenv);
  const note = (side: 0 | 1, found: readonly PillarRecord[]) => {
    for (const [scope, sources] of Map.groupBy(found.flatMap(sourcesOf), ({ pillar }) => pillar.pillarenv)) {
      byScope[side].set(scope, sources);
      for (const source of sources) keys.set(source, textOf(source));
    }
  };
  async function load(scopes: Iterable<string>): Promise<void> {
    for await (const pillarenv of inPieces(new Set(scopes).difference(loaded))) {
      const stored = await view.pickPillars({ pillarenv, hasOutline: true });
      const added = pillarenv.flatMap((scope) => addedTo.get(scope) ?? []);
      note(0, stored);
      note(1, [...stored.filter(({ pid }) => !gone.has(pid)), ...added]);
      for (const scope of pillarenv) loaded.add(scope);
    }
  }
  return { byScope, keys, load };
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

function tooMany(who: string, count: number): Pick<Fault, 'detail' | 'error'> {
  const detail = `${who} would have ${count} recipes with per: minion, and the limit is ${LIMITS.recipesPerMinion}`;
  const advice = 'Nothing was written. Remove some recipes, or let minions share their values';
  return { detail, error: new ColonnadeError('unprocessable', `${detail}. ${advice}`) };
}
