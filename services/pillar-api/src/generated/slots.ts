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
import { readRecipe } from '../secrets/outlines/plan.ts';

/** Where generated values belong, and when they are due. No I/O. */

/** A stored `!generate`. */
export type Source = { pillar: PillarRecord; path: readonly Step[]; marker: ValueObject; recipe: Recipe };

/** The place of one generated value: the recipe's own marker, or a minion's pillar `generated/ID`. */
export type Slot = {
  source: Source;
  place: PillarPlace;
  /** The pillar at that place, and its marker with the value. Undefined: the minion lacks it. */
  stored: PillarRecord | undefined;
  held: ValueObject | undefined;
};

/** The recipes of a pillar. A damaged outline has none: its merges report it, and other values must go on. */
export function sourcesIn(pillar: PillarRecord): Source[] {
  try {
    const outline = pillar.isSecret ? readOutline(pillar.value) : undefined;
    if (outline === undefined || outline.generated) return [];
    return markersIn(outline.value)
      .filter(({ tag, marker }) => tag === '!generate' && stateOf(marker) !== undefined)
      .map((found) => ({ pillar, path: found.path, marker: found.marker, recipe: readRecipe(found) }));
  } catch (thrown) {
    if (thrown instanceof ColonnadeError) return [];
    throw thrown;
  }
}

/** A pillar's recipes with `per: minion`. */
export function recipesIn(pillar: Pick<PillarRecord, 'value'> | undefined): Source[] {
  if (pillar === undefined || !hasOutline(pillar.value)) return [];
  return sourcesIn({ ...pillar, isSecret: true } as PillarRecord).filter(
    ({ recipe }) => recipe.per === 'minion',
  );
}

/** Whether a pillar is a minion's own generated value. */
export function isGenerated({ name, value }: Pick<PillarRecord, 'name' | 'value'>): boolean {
  return isGeneratedName(name) && readOutline(value)?.generated === true;
}

/** Whether a pillar is a minion's own certificate, whose names would be wrong for the minion of another place. */
export function hasOtherNamesAt(pillar: PillarRecord, place: PillarPlace): boolean {
  if (!isGenerated(pillar)) return false;
  const recipe = readRecipe({ path: [], marker: readOutline(pillar.value)?.value as ValueObject });
  if (recipe.type !== 'certificate') return false;
  const namesAt = (at: PillarPlace) => String((recipeAt(recipe, at) as typeof recipe).names ?? at.tgtId);
  return namesAt(pillar) !== namesAt(place);
}

export function sharedSlot(source: Source): Slot {
  return { source, place: source.pillar, stored: source.pillar, held: source.marker };
}

/** @param own the pillars of the minion's own scope */
export function ownSlot(source: Source, { master, id }: MinionKey, own: readonly PillarRecord[]): Slot {
  const name = generatedNameOf(source.marker) ?? '';
  const stored = own.find((pillar) => pillar.name === name && isGenerated(pillar));
  const held = stored && (readOutline(stored.value)?.value as ValueObject);
  return { source, place: { ...minionTarget(id, master), name }, stored, held };
}

/** A time in the state of a marker, in milliseconds since 1970. Undefined: it has none. */
export function timeIn(marker: ValueObject | undefined, member: string): number | undefined {
  const ms = Date.parse(String((marker && stateOf(marker))?.[member]));
  return Number.isNaN(ms) ? undefined : ms;
}

/** When the schedule or the life of a certificate ends a value. Infinity: never. */
export function scheduledMs(held: ValueObject, every: string | undefined): number {
  const rotatesMs = every === undefined ? Infinity : (timeIn(held, 'made_at') ?? 0) + durationMs(every);
  return Math.min(rotatesMs, timeIn(held, 'renew_at') ?? Infinity);
}

/**
 * When a slot needs its next value, in milliseconds since 1970. 0: at once.
 * @param bundle the present bundle of its CA, if that is known
 */
export function dueAtMs(slot: Slot, bundle: string | undefined): number {
  const { held, source } = slot;
  if (held === undefined || stateOf(held)?.current === undefined) return 0;
  const isReplaced = isMadeBefore(slot, 'rotated_at') || isOtherCertificate(source.marker, held);
  return isReplaced || hasOtherBundle(slot, bundle) ? 0 : scheduledMs(held, source.recipe.every);
}

/**
 * A rotation for all minions stores `rotated_at` in the recipe, and `dropped_at` if it drops the previous values. Each
 * minion's value notes the `rotated_at` that it was made for, so the clocks of two hosts are never compared.
 */
export function isMadeBefore({ held, source }: Slot, time: 'rotated_at' | 'dropped_at'): boolean {
  return (timeIn(held, 'rotated_at') ?? 0) < (timeIn(source.marker, time) ?? 0);
}

/** Whether a slot holds a certificate from another step of its CA. */
export function hasOtherBundle({ held }: Slot, bundle: string | undefined): boolean {
  const current = held && stateOf(held)?.current;
  return bundle !== undefined && isMapping(current) && current.ca !== bundle;
}

/** Such as `postgres:admin in collection db`. */
export function showSource({ pillar, path }: Source): string {
  const { tgtType, tgtId, pillarenv, name } = pillar;
  return `${showPath(path, name)} in ${tgtType === 'root' ? pillarenv : `${tgtType} ${tgtId}`}`;
}

/** The same with the minion, for a minion's own value. */
export function showSlot({ source, place }: Slot): string {
  const env = parseEnv(place.pillarenv);
  const isOwn = source.recipe.per === 'minion' && env.kind === 'minion';
  return `${showSource(source)}${isOwn ? ` for ${env.master}/${env.minionId}` : ''}`;
}
