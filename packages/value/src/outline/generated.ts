import { entriesOf, objectOf } from '../order.ts';
import { isMapping, type Value, type ValueObject } from '../value.ts';
import { type FoundMarker, mapMarkers, markersIn } from './fields.ts';
import { contentOf, FIELD_ID, markerOf } from './markers.ts';

/**
 * A `!generate` marker contains a recipe. Once stored, it also has a `state`, which only Colonnade writes. `state.id`
 * identifies the recipe. `state.current` and `state.previous` are outlines of the generated values, with the private
 * parts as `!sealed`. With `per: minion`, they are kept in the minion's own pillar `generated/ID` instead.
 */

/** Pillar names with this prefix are reserved for Colonnade. */
export const GENERATED_PREFIX = 'generated/';

/** Whether a pillar name belongs to a per-minion generated value. */
export function isGeneratedName(name: string): boolean {
  return name.startsWith(GENERATED_PREFIX) && FIELD_ID.test(name.slice(GENERATED_PREFIX.length));
}

/** The options of a `!generate`, without its state. */
export function recipeOf(marker: ValueObject): ValueObject {
  return objectOf(entriesOf(contentOf(marker) as ValueObject).filter(([key]) => key !== 'state'));
}

/** Returns undefined if the marker hasn't been stored yet. */
export function stateOf(marker: ValueObject): ValueObject | undefined {
  const { state } = contentOf(marker) as ValueObject;
  return isMapping(state) ? state : undefined;
}

export function withState(recipe: ValueObject, state: ValueObject): ValueObject {
  return markerOf('!generate', objectOf([...entriesOf(recipe), ['state', state]]));
}

/** Strips the state from each `!generate`, leaving the outline as a user would write it. */
export function withoutState(outline: Value): Value {
  return mapMarkers(outline, ({ tag, marker }) =>
    tag === '!generate' ? markerOf(tag, recipeOf(marker)) : marker,
  );
}

/**
 * Returns the name of the pillar that holds a minion's own value, or undefined if the value is shared or not stored
 * yet.
 */
export function generatedNameOf(marker: ValueObject): string | undefined {
  const id = stateOf(marker)?.id;
  return (contentOf(marker) as ValueObject).per === 'minion' && typeof id === 'string'
    ? `${GENERATED_PREFIX}${id}`
    : undefined;
}

/**
 * Returns the outline that a minion gets for a `!generate`, or undefined if nothing has been generated yet.
 * @param state the state of this marker, or of the minion's own value
 */
export function generatedValueOf(marker: ValueObject, state = stateOf(marker)): Value | undefined {
  const current = state?.current;
  if (current === undefined || (contentOf(marker) as ValueObject).previous !== true) return current;
  return objectOf([
    ['current', current],
    ['previous', state?.previous ?? current],
  ]);
}

/** Lists every `!sealed` in an outline with its ID, including those inside generated values. */
export function sealedIn(outline: Value): (FoundMarker & { id: string })[] {
  return markersIn(outline).flatMap((entry) => {
    if (entry.tag === '!sealed') return [{ ...entry, id: contentOf(entry.marker) as string }];
    if (entry.tag !== '!generate') return [];
    return sealedIn(stateOf(entry.marker) ?? null).map((inner) => ({
      ...inner,
      path: [...entry.path, entry.tag, ...inner.path],
    }));
  });
}
