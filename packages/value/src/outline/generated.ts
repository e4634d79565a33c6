import { orderedEntries, toOrderedObject } from '../key-order.ts';
import { isMapping, type Value, type ValueObject } from '../value.ts';
import { type FoundMarker, listMarkers, mapMarkers } from './fields.ts';
import { createMarker, FIELD_ID_PATTERN, getMarkerContent } from './markers.ts';

/**
 * A `!generate` marker contains a recipe. Once stored, it also has a `state`, which only Colonnade writes. `state.id`
 * identifies the recipe. `state.current` and `state.previous` are outlines of the generated values, with the private
 * parts as `!sealed`. With `per: minion`, they are kept in the minion's own pillar `generated/ID` instead.
 */

/** Pillar names with this prefix are reserved for Colonnade. */
export const GENERATED_PILLAR_PREFIX = 'generated/';

/** Whether a pillar name belongs to a per-minion generated value. */
export function isGeneratedPillarName(name: string): boolean {
  return (
    name.startsWith(GENERATED_PILLAR_PREFIX) &&
    FIELD_ID_PATTERN.test(name.slice(GENERATED_PILLAR_PREFIX.length))
  );
}

/** The options of a `!generate`, without its state. */
export function getRecipe(marker: ValueObject): ValueObject {
  return toOrderedObject(
    orderedEntries(getMarkerContent(marker) as ValueObject).filter(([key]) => key !== 'state'),
  );
}

/** Returns undefined if the marker hasn't been stored yet. */
export function getGeneratedState(marker: ValueObject): ValueObject | undefined {
  const { state } = getMarkerContent(marker) as ValueObject;
  return isMapping(state) ? state : undefined;
}

export function buildGenerateMarker(recipe: ValueObject, state: ValueObject): ValueObject {
  return createMarker('!generate', toOrderedObject([...orderedEntries(recipe), ['state', state]]));
}

/** Strips the state from each `!generate`, leaving the outline as a user would write it. */
export function stripGeneratedState(outline: Value): Value {
  return mapMarkers(outline, ({ tag, marker }) =>
    tag === '!generate' ? createMarker(tag, getRecipe(marker)) : marker,
  );
}

/**
 * Returns the name of the pillar that holds a minion's own value, or undefined if the value is shared or not stored
 * yet.
 */
export function getGeneratedPillarName(marker: ValueObject): string | undefined {
  const id = getGeneratedState(marker)?.id;
  return (getMarkerContent(marker) as ValueObject).per === 'minion' && typeof id === 'string'
    ? `${GENERATED_PILLAR_PREFIX}${id}`
    : undefined;
}

/**
 * Returns the outline that a minion gets for a `!generate`, or undefined if nothing has been generated yet.
 * @param state the state of this marker, or of the minion's own value
 */
export function getGeneratedValue(marker: ValueObject, state = getGeneratedState(marker)): Value | undefined {
  const current = state?.current;
  if (current === undefined || (getMarkerContent(marker) as ValueObject).previous !== true) return current;
  return toOrderedObject([
    ['current', current],
    ['previous', state?.previous ?? current],
  ]);
}

/** Lists every `!sealed` in an outline with its ID, including those inside generated values. */
export function listSealedFields(outline: Value): (FoundMarker & { id: string })[] {
  return listMarkers(outline).flatMap((entry) => {
    if (entry.tag === '!sealed') return [{ ...entry, id: getMarkerContent(entry.marker) as string }];
    if (entry.tag !== '!generate') return [];
    return listSealedFields(getGeneratedState(entry.marker) ?? null).map((inner) => ({
      ...inner,
      path: [...entry.path, entry.tag, ...inner.path],
    }));
  });
}

/**
 * Finds the recipes in an earlier version of an outline whose values were dropped by the time of a later version. Such
 * values may have leaked, so a restore doesn't bring them back.
 */
export function listDroppedRecipes(earlier: Value, later: Value): (FoundMarker & { droppedAt: string })[] {
  const listRecipes = (outline: Value) => listMarkers(outline).filter(({ tag }) => tag === '!generate');
  // These ISO 8601 times can be compared as strings.
  const getTime = ({ marker }: FoundMarker, name: string) => String(getGeneratedState(marker)?.[name] ?? '');
  const drops = new Map(
    listRecipes(later).map((recipe) => [JSON.stringify(recipe.path), getTime(recipe, 'dropped_at')]),
  );
  return listRecipes(earlier).flatMap((recipe) => {
    const droppedAt = drops.get(JSON.stringify(recipe.path)) ?? '';
    const isDropped = getTime(recipe, 'dropped_at') < droppedAt && getTime(recipe, 'made_at') < droppedAt;
    return isDropped ? [{ ...recipe, droppedAt }] : [];
  });
}
