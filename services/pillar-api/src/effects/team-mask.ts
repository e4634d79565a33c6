// Masks the comparison of one minion's whole merge for a team. The team may read the minion, but not its master's
// `MASTER.secrets` or some of its environments. Those may refer to anything, so the minion may change whenever
// something that the team does read changes.
import { getLookupName, LOOKUP_EFFECT_PREFIX, SECRET_MASK } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import { isHiddenKey } from '@colonnade/merge';
import { compareCodePoints, valuesEqualWithKeyOrder } from '@colonnade/value';
import { formatReference } from '@colonnade/value/outline';
import { formatMinionKey } from '../minions/reach.ts';
import type { ComparedMinion } from './affected-minions.ts';
import { type BeforeAfter, mapBeforeAfter } from './before-after.ts';
import type { PillarComparison } from './compare.ts';
import type { ComparisonPlan } from './comparison-plan.ts';
import type { EstateDiff } from './estate-diff.ts';
import { findLayers, type ScopePillars } from './merging.ts';
import type { MinionGroups } from './minion-groups.ts';
import {
  type FindKey,
  isWithheldName,
  replacesLowerLayers,
  type UnreadableScopes,
  usesUnreadablePillar,
} from './unreadable-layers.ts';
import type { EffectsViewer } from './viewer.ts';

type MinionMerges = {
  member: ComparedMinion;
  groups: MinionGroups;
  ownScope: BeforeAfter<ScopePillars> | undefined;
};

/** A minion's merge in one environment, either before or after the change. */
type Side = UnreadableScopes & { find: FindKey; readable: readonly ScopePillars[] };
type Sides = BeforeAfter<Side>;

export type TeamMask = ReturnType<typeof createTeamMask>;

export function createTeamMask(viewer: EffectsViewer, change: EstateDiff) {
  const changedNames = new Set(change.names);
  const listChangedNames = (sides: Sides) =>
    changedNames.intersection(
      new Set(sides.flatMap(({ readable }) => readable.flatMap((scope) => [...scope.keys()]))),
    );
  const hasUnreadableScope = (member: ComparedMinion) =>
    viewer.findUnreadableScopes(member).some(({ unreadable }) => unreadable.size > 0);

  /** Returns the merges that the team may read, keyed by environment. */
  function openMerges({ member, groups, ownScope }: MinionMerges): Map<string | undefined, Sides> {
    const unreadableScopes = viewer.findUnreadableScopes(member);
    const open = (scopes: BeforeAfter<readonly ScopePillars[]>) =>
      mapBeforeAfter(scopes, (shared, i) =>
        openSide(ownScope ? [...shared, ownScope[i]] : shared, unreadableScopes[i]),
      );
    return new Map(
      groups.filter(({ env }) => viewer.canReadEnv(env)).map(({ env, scopes }) => [env, open(scopes)]),
    );
  }

  return {
    /** Whether the minion can change in ways that the masked outcomes don't show. */
    isPartial: (member: ComparedMinion) => hasUnreadableScope(member) || viewer.hasUnreadableEnv(member),

    maskOutcomes(
      minion: MinionMerges,
      outcomes: readonly PillarComparison[],
      { onlyBroken, options: { againstEmpty } }: ComparisonPlan,
    ): PillarComparison[] {
      if (!hasUnreadableScope(minion.member)) return outcomes.filter(({ env }) => viewer.canReadEnv(env));
      const merges = openMerges(minion);
      const masked = outcomes.flatMap((outcome): PillarComparison | [] => {
        const sides = merges.get(outcome.env);
        if (sides === undefined || isWithheld(outcome.name, sides[1])) return [];
        // The rows would show the earlier value, but the problems are those of the new one.
        const hidesBefore = !againstEmpty && isWithheld(outcome.name, sides[0]);
        return hidesBefore ? { ...outcome, rows: [], more: false } : outcome;
      });
      const auto = merges.get(undefined);
      if (auto !== undefined && !onlyBroken && !againstEmpty)
        for (const name of listChangedNames(auto))
          if (togglesOverride(name, auto)) masked.push(buildOverrideOutcome(name));
      // A merge lists a name where it first appears, which may be in an unreadable scope.
      return masked.sort((a, b) =>
        compareCodePoints(getLookupName(a.name) ?? '', getLookupName(b.name) ?? ''),
      );
    },

    /** Whether something changes that an unreadable pillar could use, although the minion has no masked rows. */
    mayChange(minion: MinionMerges): boolean {
      if (change.grains.has(formatMinionKey(minion.member.minion))) return true;
      const hasUnreadableEnv = viewer.hasUnreadableEnv(minion.member);
      return [...openMerges(minion).values()].some((sides) =>
        [...listChangedNames(sides)].some((name) => changesInput(name, sides, hasUnreadableEnv, change)),
      );
    },

    /** Drops the checks of the team's own schemas against values that it may not read. */
    omitProbingChecks(minion: MinionMerges, outcomes: readonly PillarComparison[]) {
      if (outcomes.every(({ schemaChecks }) => schemaChecks.length === 0)) return outcomes;
      const merges = viewer.canSee(minion.member) ? openMerges(minion) : undefined;
      return outcomes.map((outcome) => {
        const sides = merges?.get(outcome.env);
        const isReadable = sides?.every((side) => !usesUnreadablePillar(outcome.name, side.find, side));
        return isReadable
          ? outcome
          : { ...outcome, schemaChecks: outcome.schemaChecks.filter(viewer.isForeignSchema) };
      });
    },
  };
}

function openSide(scopes: readonly ScopePillars[], unreadableScopes: UnreadableScopes): Side {
  const isReadable = (scope: ScopePillars) => {
    const [pillar] = scope.values();
    return pillar !== undefined && !unreadableScopes.unreadable.has(pillar.pillarenv);
  };
  return {
    ...unreadableScopes,
    find: (name) => findLayers(scopes, name),
    readable: scopes.filter(isReadable),
  };
}

function isWithheld(name: string, side: Side): boolean {
  return isWithheldName(name, side.find, side);
}

function listReadableLayers(name: string, { readable }: Side): PillarRecord[] {
  return readable.flatMap((scope) => scope.get(name) ?? []);
}

/** Whether a readable lookup secret starts or stops overriding whatever the unreadable scopes have. */
function togglesOverride(name: string, sides: Sides): boolean {
  if (getLookupName(name) === undefined || isWithheld(name, sides[0]) === isWithheld(name, sides[1]))
    return false;
  const [before, after] = mapBeforeAfter(sides, (side) => listReadableLayers(name, side));
  return before.length !== after.length || before.some((layer, i) => layer !== after[i]);
}

function buildOverrideOutcome(name: string): PillarComparison {
  const path = formatReference(LOOKUP_EFFECT_PREFIX + name, []);
  const shown = { path, before: SECRET_MASK, after: SECRET_MASK, withheld: true };
  const rows = [{ key: `withheld ${path}`, bytes: JSON.stringify(shown).length, shown }];
  return { name, env: undefined, fails: false, rows, broken: [], schemaChecks: [], more: false };
}

/** Whether the readable layers that can decide a name's value differ, unless a row would have shown that. */
function changesInput(
  name: string,
  sides: Sides,
  hasUnreadableEnv: boolean,
  { reencrypted }: EstateDiff,
): boolean {
  const isShown = (side: Side) => {
    const key = side.find(name);
    return !isWithheld(name, side) && (key === undefined || !isHiddenKey(key));
  };
  if (!hasUnreadableEnv && sides.every(isShown)) return false;
  const [before, after] = mapBeforeAfter(sides, (side) => {
    const { strategy = 'whole' } = findLayers(side.readable, name) ?? {};
    const all = listReadableLayers(name, side);
    // An environment can have merge options of its own.
    const first =
      strategy === 'whole' && !hasUnreadableEnv ? -1 : Math.max(0, all.findLastIndex(replacesLowerLayers));
    const layers = all.slice(first).map((layer) => reencrypted.get(layer) ?? layer);
    const isFinal = layers.length === 1 && replacesLowerLayers(layers[0] as PillarRecord);
    const ranks = layers.map(({ pillarenv, tgtType }) => [
      side.contested.has(pillarenv),
      tgtType === 'minion',
    ]);
    return { layers, shape: JSON.stringify([isFinal || strategy, ranks]) };
  });
  const isSame = ({ isSecret, value }: PillarRecord, i: number) =>
    after.layers[i]?.isSecret === isSecret && valuesEqualWithKeyOrder(value, after.layers[i]?.value ?? null);
  return before.shape !== after.shape || !before.layers.every(isSame);
}
