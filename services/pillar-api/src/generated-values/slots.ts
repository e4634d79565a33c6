import {
  ColonnadeError,
  type GeneratedValueRecipe,
  hasOutline,
  minionTarget,
  parseDurationMs,
  parseEnv,
  readOutline,
} from '@colonnade/contracts';
import type { PillarAddress, PillarRecord } from '@colonnade/estate-store';
import { parseGenerateRecipe } from '@colonnade/merge';
import { isMapping, type ValueObject } from '@colonnade/value';
import {
  describeFieldPath,
  getGeneratedPillarName,
  getGeneratedState,
  isGeneratedPillarName,
  listMarkers,
  type PathStep,
} from '@colonnade/value/outline';
import type { MinionKey } from '../minions/reach.ts';
import { isDifferentCertificateRecipe, resolveRecipeForScope } from '../secrets/outlines/generated-state.ts';

/** Works out where generated values are stored and when they are due, without any I/O. */

/** A stored `!generate`. */
export type RecipeSource = {
  pillar: PillarRecord;
  path: readonly PathStep[];
  marker: ValueObject;
  recipe: GeneratedValueRecipe;
};

/** The location of one generated value: the recipe's own marker, or a minion's `generated/ID` pillar. */
export type GeneratedSlot = {
  source: RecipeSource;
  address: PillarAddress;
  /**
   * The pillar at that location, and the marker that holds the value. Both are undefined if the minion has no value
   * yet.
   */
  stored: PillarRecord | undefined;
  valueMarker: ValueObject | undefined;
};

/**
 * Returns a pillar's recipes. A damaged outline has none, so that it doesn't block other values; merges report the
 * damage.
 */
export function listRecipeSources(pillar: PillarRecord): RecipeSource[] {
  try {
    const outline = pillar.isSecret ? readOutline(pillar.value) : undefined;
    if (outline === undefined || outline.generated) return [];
    return listMarkers(outline.value)
      .filter(({ tag, marker }) => tag === '!generate' && getGeneratedState(marker) !== undefined)
      .map((located) => ({
        pillar,
        path: located.path,
        marker: located.marker,
        recipe: parseGenerateRecipe(located),
      }));
  } catch (error) {
    if (error instanceof ColonnadeError) return [];
    throw error;
  }
}

/** A pillar's recipes with `per: minion`. */
export function listPerMinionRecipes(pillar: Pick<PillarRecord, 'value'> | undefined): RecipeSource[] {
  if (pillar === undefined || !hasOutline(pillar.value)) return [];
  return listRecipeSources({ ...pillar, isSecret: true } as PillarRecord).filter(
    ({ recipe }) => recipe.per === 'minion',
  );
}

/** A pillar's certificate recipes, whether shared or `per: minion`. */
export function listCertificateRecipes(pillar: Pick<PillarRecord, 'value'> | undefined): RecipeSource[] {
  if (pillar === undefined || !hasOutline(pillar.value)) return [];
  return listRecipeSources({ ...pillar, isSecret: true } as PillarRecord).filter(
    ({ recipe }) => recipe.type === 'certificate',
  );
}

/** Whether a pillar is a minion's own generated value. */
export function isMinionGeneratedPillar({ name, value }: Pick<PillarRecord, 'name' | 'value'>): boolean {
  return isGeneratedPillarName(name) && readOutline(value)?.generated === true;
}

/** Whether a pillar is a per-minion certificate whose names would be wrong if it moved to `newAddress`. */
export function wouldChangeCertificateNames(pillar: PillarRecord, newAddress: PillarAddress): boolean {
  if (!isMinionGeneratedPillar(pillar)) return false;
  const recipe = parseGenerateRecipe({ path: [], marker: readOutline(pillar.value)?.value as ValueObject });
  if (recipe.type !== 'certificate') return false;
  const getNamesAt = (address: PillarAddress) =>
    String((resolveRecipeForScope(recipe, address) as typeof recipe).names ?? address.tgtId);
  return getNamesAt(pillar) !== getNamesAt(newAddress);
}

export function buildSharedSlot(source: RecipeSource): GeneratedSlot {
  return { source, address: source.pillar, stored: source.pillar, valueMarker: source.marker };
}

/** @param ownPillars the pillars of the minion's own scope, by name */
export function buildMinionSlot(
  source: RecipeSource,
  { master, id }: MinionKey,
  ownPillars: ReadonlyMap<string, readonly PillarRecord[]>,
): GeneratedSlot {
  const name = getGeneratedPillarName(source.marker) ?? '';
  const stored = ownPillars.get(name)?.find(isMinionGeneratedPillar);
  const valueMarker = stored && (readOutline(stored.value)?.value as ValueObject);
  return { source, address: { ...minionTarget(id, master), name }, stored, valueMarker };
}

/** Reads a timestamp from a marker's state as epoch milliseconds, or undefined if it is missing. */
export function getMarkerTimeMs(marker: ValueObject | undefined, member: string): number | undefined {
  const ms = Date.parse(String((marker && getGeneratedState(marker))?.[member]));
  return Number.isNaN(ms) ? undefined : ms;
}

/** Returns when a value is due for scheduled rotation or certificate renewal, or Infinity if never. */
function computeNextRotationMs(marker: ValueObject, every: string | undefined): number {
  const rotatesMs =
    every === undefined ? Infinity : (getMarkerTimeMs(marker, 'made_at') ?? 0) + parseDurationMs(every);
  return Math.min(rotatesMs, getMarkerTimeMs(marker, 'renew_at') ?? Infinity);
}

/**
 * Returns when a slot needs its next value, in epoch milliseconds, or 0 for immediately.
 * @param bundle the current bundle of its CA, if known
 */
export function computeDueAtMs(slot: GeneratedSlot, bundle: string | undefined): number {
  const { valueMarker, source } = slot;
  if (valueMarker === undefined || getGeneratedState(valueMarker)?.current === undefined) return 0;
  const isReplaced =
    predatesRecipeRotation(slot, 'rotated_at') || isDifferentCertificateRecipe(source.marker, valueMarker);
  return isReplaced || hasOutdatedCaBundle(slot, bundle)
    ? 0
    : computeNextRotationMs(valueMarker, source.recipe.every);
}

/**
 * Whether a minion's value predates the recipe's last rotation. Rotating for all minions stores `rotated_at` in the
 * recipe, plus `dropped_at` if the previous values are dropped. Each minion's value records the `rotated_at` that it
 * was generated for, so clocks on different hosts are never compared.
 */
export function predatesRecipeRotation(
  { valueMarker, source }: GeneratedSlot,
  time: 'rotated_at' | 'dropped_at',
): boolean {
  return (getMarkerTimeMs(valueMarker, 'rotated_at') ?? 0) < (getMarkerTimeMs(source.marker, time) ?? 0);
}

/** Whether a slot holds a certificate from a different rotation step of its CA. */
export function hasOutdatedCaBundle({ valueMarker }: GeneratedSlot, bundle: string | undefined): boolean {
  const current = valueMarker && getGeneratedState(valueMarker)?.current;
  return bundle !== undefined && isMapping(current) && current.ca !== bundle;
}

/** Describes a recipe's location, such as `postgres:admin in collection db`. */
export function describeRecipeSource({ pillar, path }: RecipeSource): string {
  const { tgtType, tgtId, pillarenv, name } = pillar;
  return `${describeFieldPath(path, name)} in ${tgtType === 'root' ? pillarenv : `${tgtType} ${tgtId}`}`;
}

/** Like `describeRecipeSource`, but also names the minion for a per-minion value. */
export function describeSlot({ source, address }: GeneratedSlot): string {
  const env = parseEnv(address.pillarenv);
  const isPerMinion = source.recipe.per === 'minion' && env.kind === 'minion';
  return `${describeRecipeSource(source)}${isPerMinion ? ` for ${env.master}/${env.minionId}` : ''}`;
}
