import {
  ColonnadeError,
  durationMs,
  hasOutline,
  minionTarget,
  parseEnv,
  type Recipe,
  readOutline,
} from '@colonnade/contracts';
import type { PillarPlace, PillarRecord } from '@colonnade/estate-store';
import { readRecipe } from '@colonnade/merge';
import { isMapping, type ValueObject } from '@colonnade/value';
import {
  generatedNameOf,
  isGeneratedName,
  markersIn,
  type Step,
  showPath,
  stateOf,
} from '@colonnade/value/outline';
import type { MinionKey } from '../minions/reach.ts';
import { isOtherCertificate, recipeAt } from '../secrets/outlines/made.ts';

/** Works out where generated values are stored and when they are due, without any I/O. */

/** A stored `!generate`. */
export type Source = { pillar: PillarRecord; path: readonly Step[]; marker: ValueObject; recipe: Recipe };

/** The location of one generated value: the recipe's own marker, or a minion's `generated/ID` pillar. */
export type Slot = {
  source: Source;
  place: PillarPlace;
  /**
   * The pillar at that location, and the marker that holds the value. Both are undefined if the minion has no value
   * yet.
   */
  stored: PillarRecord | undefined;
  held: ValueObject | undefined;
};

/**
 * Returns a pillar's recipes. A damaged outline has none, so that it doesn't block other values; merges report the
 * damage.
 */
export function sourcesIn(pillar: PillarRecord): Source[] {
  try {
    const outline = pillar.isSecret ? readOutline(pillar.value) : undefined;
    if (outline === undefined || outline.generated) return [];
    return markersIn(outline.value)
      .filter(({ tag, marker }) => tag === '!generate' && stateOf(marker) !== undefined)
      .map((located) => ({
        pillar,
        path: located.path,
        marker: located.marker,
        recipe: readRecipe(located),
      }));
  } catch (error) {
    if (error instanceof ColonnadeError) return [];
    throw error;
  }
}

/** A pillar's recipes with `per: minion`. */
export function recipesIn(pillar: Pick<PillarRecord, 'value'> | undefined): Source[] {
  if (pillar === undefined || !hasOutline(pillar.value)) return [];
  return sourcesIn({ ...pillar, isSecret: true } as PillarRecord).filter(
    ({ recipe }) => recipe.per === 'minion',
  );
}

/** A pillar's certificate recipes, whether shared or `per: minion`. */
export function certificatesIn(pillar: Pick<PillarRecord, 'value'> | undefined): Source[] {
  if (pillar === undefined || !hasOutline(pillar.value)) return [];
  return sourcesIn({ ...pillar, isSecret: true } as PillarRecord).filter(
    ({ recipe }) => recipe.type === 'certificate',
  );
}

/** Whether a pillar is a minion's own generated value. */
export function isGenerated({ name, value }: Pick<PillarRecord, 'name' | 'value'>): boolean {
  return isGeneratedName(name) && readOutline(value)?.generated === true;
}

/** Whether a pillar is a per-minion certificate whose names would be wrong if it moved to `place`. */
export function hasOtherNamesAt(pillar: PillarRecord, place: PillarPlace): boolean {
  if (!isGenerated(pillar)) return false;
  const recipe = readRecipe({ path: [], marker: readOutline(pillar.value)?.value as ValueObject });
  if (recipe.type !== 'certificate') return false;
  const getNamesAt = (location: PillarPlace) =>
    String((recipeAt(recipe, location) as typeof recipe).names ?? location.tgtId);
  return getNamesAt(pillar) !== getNamesAt(place);
}

export function sharedSlot(source: Source): Slot {
  return { source, place: source.pillar, stored: source.pillar, held: source.marker };
}

/** @param ownPillars the pillars of the minion's own scope, by name */
export function ownSlot(
  source: Source,
  { master, id }: MinionKey,
  ownPillars: ReadonlyMap<string, readonly PillarRecord[]>,
): Slot {
  const name = generatedNameOf(source.marker) ?? '';
  const stored = ownPillars.get(name)?.find(isGenerated);
  const valueMarker = stored && (readOutline(stored.value)?.value as ValueObject);
  return { source, place: { ...minionTarget(id, master), name }, stored, held: valueMarker };
}

/** Reads a timestamp from a marker's state as epoch milliseconds, or undefined if it is missing. */
export function timeIn(marker: ValueObject | undefined, member: string): number | undefined {
  const ms = Date.parse(String((marker && stateOf(marker))?.[member]));
  return Number.isNaN(ms) ? undefined : ms;
}

/** Returns when a value is due for scheduled rotation or certificate renewal, or Infinity if never. */
export function scheduledMs(marker: ValueObject, every: string | undefined): number {
  const rotatesMs = every === undefined ? Infinity : (timeIn(marker, 'made_at') ?? 0) + durationMs(every);
  return Math.min(rotatesMs, timeIn(marker, 'renew_at') ?? Infinity);
}

/**
 * Returns when a slot needs its next value, in epoch milliseconds, or 0 for immediately.
 * @param bundle the current bundle of its CA, if known
 */
export function dueAtMs(slot: Slot, bundle: string | undefined): number {
  const { held, source } = slot;
  if (held === undefined || stateOf(held)?.current === undefined) return 0;
  const isReplaced = isMadeBefore(slot, 'rotated_at') || isOtherCertificate(source.marker, held);
  return isReplaced || hasOtherBundle(slot, bundle) ? 0 : scheduledMs(held, source.recipe.every);
}

/**
 * Whether a minion's value predates the recipe's last rotation. Rotating for all minions stores `rotated_at` in the
 * recipe, plus `dropped_at` if the previous values are dropped. Each minion's value records the `rotated_at` that it
 * was generated for, so clocks on different hosts are never compared.
 */
export function isMadeBefore({ held, source }: Slot, time: 'rotated_at' | 'dropped_at'): boolean {
  return (timeIn(held, 'rotated_at') ?? 0) < (timeIn(source.marker, time) ?? 0);
}

/** Whether a slot holds a certificate from a different rotation step of its CA. */
export function hasOtherBundle({ held }: Slot, bundle: string | undefined): boolean {
  const current = held && stateOf(held)?.current;
  return bundle !== undefined && isMapping(current) && current.ca !== bundle;
}

/** Describes a recipe's location, such as `postgres:admin in collection db`. */
export function showSource({ pillar, path }: Source): string {
  const { tgtType, tgtId, pillarenv, name } = pillar;
  return `${showPath(path, name)} in ${tgtType === 'root' ? pillarenv : `${tgtType} ${tgtId}`}`;
}

/** Like `showSource`, but also names the minion for a per-minion value. */
export function showSlot({ source, place }: Slot): string {
  const env = parseEnv(place.pillarenv);
  const isPerMinion = source.recipe.per === 'minion' && env.kind === 'minion';
  return `${showSource(source)}${isPerMinion ? ` for ${env.master}/${env.minionId}` : ''}`;
}
