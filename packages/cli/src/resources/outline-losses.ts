import { canonicalText, type Value } from '@colonnade/value';
import {
  contentOf,
  type FoundMarker,
  markersIn,
  recipeOf,
  sealedIn,
  sealScalars,
  showPath,
  writePath,
} from '@colonnade/value/outline';

const MAX_PATHS_LISTED = 10;

/** Formats marker paths for a message, abbreviating a long list. */
export function pathsText(markers: readonly Pick<FoundMarker, 'path'>[]): string {
  const paths = markers.slice(0, MAX_PATHS_LISTED).map(({ path }) => showPath(path));
  return `${paths.join(', ')}${markers.length > MAX_PATHS_LISTED ? ` and ${markers.length - MAX_PATHS_LISTED} more` : ''}`;
}

function findMarkersByTag(outline: Value, tag: FoundMarker['tag']): FoundMarker[] {
  return markersIn(outline).filter((marker) => marker.tag === tag);
}

/** Describes the secret fields and generated values that a write would lose, as phrases to follow the word "drop". */
export function lossesOf(before: Value, after: Value): string[] {
  const ids = new Set(findMarkersByTag(after, '!sealed').map(({ marker }) => contentOf(marker)));
  const rewritten = new Set(findMarkersByTag(after, '!secret').map(({ path }) => writePath(path)));
  const fields = findMarkersByTag(before, '!sealed').filter(
    ({ path, marker }) => !ids.has(contentOf(marker)) && !rewritten.has(writePath(path)),
  );
  const [droppedRecipes, addedRecipes] = [recipesOnlyIn(before, after), recipesOnlyIn(after, before)];
  const replacementText =
    addedRecipes.length === 0 ? '' : `, and generate a new one at ${pathsText(addedRecipes)}`;
  return [
    ...(fields.length === 0 ? [] : [`the secret at ${pathsText(fields)}`]),
    ...(droppedRecipes.length === 0
      ? []
      : [`the generated value at ${pathsText(droppedRecipes)}${replacementText}`]),
  ];
}

/**
 * Finds the recipes that `other` lacks. A generated value survives as long as its path, `type` and `per` are unchanged.
 */
export function recipesOnlyIn(outline: Value, other: Value): FoundMarker[] {
  const getRecipeKey = ({ path, marker }: FoundMarker) => {
    const { type = null, per = null } = recipeOf(marker);
    return canonicalText([writePath(path), type, per]);
  };
  const otherKeys = new Set(findMarkersByTag(other, '!generate').map(getRecipeKey));
  return findMarkersByTag(outline, '!generate').filter((marker) => !otherKeys.has(getRecipeKey(marker)));
}

/** Whether a new secret field holds a value that used to be readable, in which case pillar-api purges the history. */
export function sealsPlainValue(before: Value, after: Value): boolean {
  const listSecretTexts = (outline: Value) =>
    findMarkersByTag(outline, '!secret')
      .map(({ marker }) => contentOf(marker))
      .filter((content) => content !== null)
      .map((content) => (typeof content === 'string' ? content : canonicalText(content)));
  const readable = new Set(listSecretTexts(sealScalars(before)));
  return listSecretTexts(after).some((text) => readable.has(text));
}

/** Finds the secret fields and generated values of an earlier outline that have since been replaced or removed. */
export function revivedBy(earlier: Value, current: Value): FoundMarker[] {
  const ids = new Set(sealedIn(current).map(({ id }) => id));
  const recipes = new Set(recipesOnlyIn(earlier, current).map(({ marker }) => marker));
  return markersIn(earlier).filter(
    ({ marker }) => recipes.has(marker) || sealedIn(marker).some(({ id }) => !ids.has(id)),
  );
}
