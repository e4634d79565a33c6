import { canonicalText, type Value } from '@colonnade/value';
import {
  contentOf,
  type Found,
  markersIn,
  recipeOf,
  sealedIn,
  sealScalars,
  showPath,
  writePath,
} from '@colonnade/value/outline';

/** What a change of an outline does to its secrets. A person is asked about these first. */

const MOST_NAMED = 10;

/** The paths of markers, for a message. */
export function pathsText(found: readonly Pick<Found, 'path'>[]): string {
  const named = found.slice(0, MOST_NAMED).map(({ path }) => showPath(path));
  return `${named.join(', ')}${found.length > MOST_NAMED ? ` and ${found.length - MOST_NAMED} more` : ''}`;
}

function tagged(outline: Value, tag: Found['tag']): Found[] {
  return markersIn(outline).filter((found) => found.tag === tag);
}

/** The secret fields and generated values that a write drops, each kind as the object of "drop". */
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

/** A generated value stays while the path, `type` and `per` of its recipe stay. */
export function recipesOnlyIn(outline: Value, other: Value): Found[] {
  const keyOf = ({ path, marker }: Found) => {
    const { type = null, per = null } = recipeOf(marker);
    return canonicalText([writePath(path), type, per]);
  };
  const others = new Set(tagged(other, '!generate').map(keyOf));
  return tagged(outline, '!generate').filter((found) => !others.has(keyOf(found)));
}

/** Whether a new secret field was readable until now. pillar-api then purges the history. */
export function sealsPlainValue(before: Value, after: Value): boolean {
  const textsIn = (outline: Value) =>
    tagged(outline, '!secret')
      .map(({ marker }) => contentOf(marker))
      .filter((content) => content !== null)
      .map((content) => (typeof content === 'string' ? content : canonicalText(content)));
  const readable = new Set(textsIn(sealScalars(before)));
  return textsIn(after).some((text) => readable.has(text));
}

/** The secret fields and generated values of an earlier outline that were replaced or removed since. */
export function revivedBy(earlier: Value, present: Value): Found[] {
  const ids = new Set(sealedIn(present).map(({ id }) => id));
  const recipes = new Set(recipesOnlyIn(earlier, present).map(({ marker }) => marker));
  return markersIn(earlier).filter(
    ({ marker }) => recipes.has(marker) || sealedIn(marker).some(({ id }) => !ids.has(id)),
  );
}
