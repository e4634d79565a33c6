import { entriesOf, objectOf } from '../order.ts';
import { isMapping, type Value, type ValueObject } from '../value.ts';
import { type Found, mapMarkers, markersIn } from './fields.ts';
import { contentOf, FIELD_ID, markerOf } from './markers.ts';

/**
 * A `!generate` holds a recipe. Once stored, it also holds `state`, which only Colonnade writes. `state.id` names the
 * recipe. `state.current` and `state.previous` are outlines of what was made, with the private parts as `!sealed`.
 * With `per: minion` they are in the minion's own pillar `generated/ID` instead.
 */

/** Names that begin like this belong to Colonnade. */
export const GENERATED_PREFIX = 'generated/';

/** Whether a name is that of a minion's own generated value. */
export function isGeneratedName(name: string): boolean {
  return name.startsWith(GENERATED_PREFIX) && FIELD_ID.test(name.slice(GENERATED_PREFIX.length));
}

/** The options of a `!generate`, without its state. */
export function recipeOf(marker: ValueObject): ValueObject {
  return objectOf(entriesOf(contentOf(marker) as ValueObject).filter(([key]) => key !== 'state'));
}

/** Undefined: the marker is not stored yet. */
export function stateOf(marker: ValueObject): ValueObject | undefined {
  const { state } = contentOf(marker) as ValueObject;
  return isMapping(state) ? state : undefined;
}

export function withState(recipe: ValueObject, state: ValueObject): ValueObject {
  return markerOf('!generate', objectOf([...entriesOf(recipe), ['state', state]]));
}

/** The outline as people write it: each `!generate` has only its recipe. */
export function withoutState(outline: Value): Value {
  return mapMarkers(outline, ({ tag, marker }) =>
    tag === '!generate' ? markerOf(tag, recipeOf(marker)) : marker,
  );
}

/** The name of the pillar that holds a minion's own value. Undefined: the value is shared, or not stored yet. */
export function generatedNameOf(marker: ValueObject): string | undefined {
  const id = stateOf(marker)?.id;
  return (contentOf(marker) as ValueObject).per === 'minion' && typeof id === 'string'
    ? `${GENERATED_PREFIX}${id}`
    : undefined;
}

/**
 * The outline that a minion gets for a `!generate`. Undefined: nothing is made yet.
 * @param state of this marker, or of the minion's own value
 */
export function madeBy(marker: ValueObject, state = stateOf(marker)): Value | undefined {
  const current = state?.current;
  if (current === undefined || (contentOf(marker) as ValueObject).previous !== true) return current;
  return objectOf([
    ['current', current],
    ['previous', state?.previous ?? current],
  ]);
}

/** Each `!sealed` of an outline with its id, also those of generated values. */
export function sealedIn(outline: Value): (Found & { id: string })[] {
  return markersIn(outline).flatMap((found) => {
    if (found.tag === '!sealed') return [{ ...found, id: contentOf(found.marker) as string }];
    if (found.tag !== '!generate') return [];
    return sealedIn(stateOf(found.marker) ?? null).map((inner) => ({
      ...inner,
      path: [...found.path, found.tag, ...inner.path],
    }));
  });
}
