import { formatShortList } from '@colonnade/contracts/short-list';
import { stringifyCanonical, type Value } from '@colonnade/value';
import {
  describeFieldPath,
  type FoundMarker,
  findField,
  formatFieldPath,
  getMarkerContent,
  getRecipe,
  listMarkers,
  listSealedFields,
  markScalarsSecret,
  outlineToValue,
  parsePath,
} from '@colonnade/value/outline';

const MAX_PATHS_LISTED = 10;

/** Formats marker paths for a message, abbreviating a long list. */
export function formatMarkerPaths(markers: readonly Pick<FoundMarker, 'path'>[]): string {
  const paths = markers.map(({ path }) => describeFieldPath(path));
  return formatShortList(paths, MAX_PATHS_LISTED);
}

function findMarkersByTag(outline: Value, tag: FoundMarker['tag']): FoundMarker[] {
  return listMarkers(outline).filter((marker) => marker.tag === tag);
}

/** Describes the secret fields and generated values that a write would lose, as phrases to follow the word "drop". */
export function describeDroppedSecrets(before: Value, after: Value): string[] {
  const ids = new Set(findMarkersByTag(after, '!sealed').map(({ marker }) => getMarkerContent(marker)));
  const rewritten = new Set(findMarkersByTag(after, '!secret').map(({ path }) => formatFieldPath(path)));
  // pillar-api refuses a plain value in place of a secret, so there is nothing to confirm. List items may have moved.
  const isDropped = ({ path }: FoundMarker) => {
    const field = path.every((step) => typeof step === 'string') ? findField(after, path) : undefined;
    return field === undefined || outlineToValue(field.value) === undefined;
  };
  const fields = findMarkersByTag(before, '!sealed')
    .filter(({ path, marker }) => !ids.has(getMarkerContent(marker)) && !rewritten.has(formatFieldPath(path)))
    .filter(isDropped);
  const droppedRecipes = findGenerateMarkersOnlyIn(before, after).filter(isDropped);
  const addedRecipes = findGenerateMarkersOnlyIn(after, before);
  const replacementText =
    addedRecipes.length === 0 ? '' : `, and generate a new one at ${formatMarkerPaths(addedRecipes)}`;
  return [
    ...(fields.length === 0 ? [] : [`the secret at ${formatMarkerPaths(fields)}`]),
    ...(droppedRecipes.length === 0
      ? []
      : [`the generated value at ${formatMarkerPaths(droppedRecipes)}${replacementText}`]),
  ];
}

/** Whether a plain value is in the place of a secret that is gone, as when someone types a new password over it. */
export function overwritesSecret(before: Value, after: Value): boolean {
  return findSupersededSecretMarkers(before, after).some(({ path }) => {
    const field = findField(after, parsePath(formatFieldPath(path)));
    return field !== undefined && outlineToValue(field.value) !== undefined;
  });
}

/**
 * Finds the recipes that `other` lacks. A generated value survives as long as its path, `type` and `per` are unchanged.
 */
export function findGenerateMarkersOnlyIn(outline: Value, other: Value): FoundMarker[] {
  const getRecipeKey = ({ path, marker }: FoundMarker) => {
    const { type = null, per = null } = getRecipe(marker);
    return stringifyCanonical([formatFieldPath(path), type, per]);
  };
  const otherKeys = new Set(findMarkersByTag(other, '!generate').map(getRecipeKey));
  return findMarkersByTag(outline, '!generate').filter((marker) => !otherKeys.has(getRecipeKey(marker)));
}

/** Whether a new secret field holds a value that used to be readable, in which case pillar-api purges the history. */
export function sealsPlainValue(before: Value, after: Value): boolean {
  const listSecretTexts = (outline: Value) =>
    findMarkersByTag(outline, '!secret')
      .map(({ marker }) => getMarkerContent(marker))
      .filter((content) => content !== null)
      .map((content) => (typeof content === 'string' ? content : stringifyCanonical(content)));
  const readable = new Set(listSecretTexts(markScalarsSecret(before)));
  return listSecretTexts(after).some((text) => readable.has(text));
}

/** Finds the secret fields and generated values of an earlier outline that have since been replaced or removed. */
export function findSupersededSecretMarkers(earlier: Value, current: Value): FoundMarker[] {
  const ids = new Set(listSealedFields(current).map(({ id }) => id));
  const recipes = new Set(findGenerateMarkersOnlyIn(earlier, current).map(({ marker }) => marker));
  return listMarkers(earlier).filter(
    ({ marker }) => recipes.has(marker) || listSealedFields(marker).some(({ id }) => !ids.has(id)),
  );
}
