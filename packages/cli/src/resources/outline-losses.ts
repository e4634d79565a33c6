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

const MOST_NAMED = 10;

/** Formats marker paths for a message, abbreviating a long list. */
export function pathsText(found: readonly Pick<FoundMarker, 'path'>[]): string {
  const named = found.slice(0, MOST_NAMED).map(({ path }) => showPath(path));
  return `${named.join(', ')}${found.length > MOST_NAMED ? ` and ${found.length - MOST_NAMED} more` : ''}`;
}

function tagged(outline: Value, tag: FoundMarker['tag']): FoundMarker[] {
  return markersIn(outline).filter((found) => found.tag === tag);
}

/** Describes the secret fields and generated values that a write would lose, as phrases to follow the word "drop". */
export function lossesOf(before: Value, after: Value): string[] {
  const ids = new Set(tagged(after, '!sealed').map(({ marker }) => contentOf(marker)));
  const rewritten = new Set(tagged(after, '!secret').map(({ path }) => writePath(path)));
  const fields = tagged(before, '!sealed').filter(
    ({ path, marker }) => !ids.has(contentOf(marker)) && !rewritten.has(writePath(path)),
  );
  const [dropped, made] = [recipesOnlyIn(before, after), recipesOnlyIn(after, before)];
  const instead = made.length === 0 ? '' : `, and generate a new one at ${pathsText(made)}`;
  return [
    ...(fields.length === 0 ? [] : [`the secret at ${pathsText(fields)}`]),
    ...(dropped.length === 0 ? [] : [`the generated value at ${pathsText(dropped)}${instead}`]),
  ];
}

/**
 * Finds the recipes that `other` lacks. A generated value survives as long as its path, `type` and `per` are unchanged.
 */
export function recipesOnlyIn(outline: Value, other: Value): FoundMarker[] {
  const keyOf = ({ path, marker }: FoundMarker) => {
    const { type = null, per = null } = recipeOf(marker);
    return canonicalText([writePath(path), type, per]);
  };
  const others = new Set(tagged(other, '!generate').map(keyOf));
  return tagged(outline, '!generate').filter((found) => !others.has(keyOf(found)));
}

/** Whether a new secret field holds a value that used to be readable, in which case pillar-api purges the history. */
export function sealsPlainValue(before: Value, after: Value): boolean {
  const textsIn = (outline: Value) =>
    tagged(outline, '!secret')
      .map(({ marker }) => contentOf(marker))
      .filter((content) => content !== null)
      .map((content) => (typeof content === 'string' ? content : canonicalText(content)));
  const readable = new Set(textsIn(sealScalars(before)));
  return textsIn(after).some((text) => readable.has(text));
}

/** Finds the secret fields and generated values of an earlier outline that have since been replaced or removed. */
export function revivedBy(earlier: Value, present: Value): FoundMarker[] {
  const ids = new Set(sealedIn(present).map(({ id }) => id));
  const recipes = new Set(recipesOnlyIn(earlier, present).map(({ marker }) => marker));
  return markersIn(earlier).filter(
    ({ marker }) => recipes.has(marker) || sealedIn(marker).some(({ id }) => !ids.has(id)),
  );
}
