// Compares the secrets that a file names with stored ones.
import { readOutline } from '@colonnade/contracts';
import type { PillarDraft } from '@colonnade/estate-store';
import { type Value, type ValueObject, valuesIdentical } from '@colonnade/value';
import {
  contentOf,
  type FoundMarker,
  findField,
  markersIn,
  parsePath,
  recipeOf,
  type Step,
  stateOf,
  tagOf,
  withoutState,
  writePath,
} from '@colonnade/value/outline';
import { matchOutlines } from '../pipeline/checks/places.ts';
import { isOtherCertificate } from '../secrets/outlines/made.ts';
import { secretOutline } from '../secrets/sealed-ids.ts';
import { type FileOf, isInList } from './file-form.ts';

/** Lists the secret fields and generated values of an outline or a file form. */
export function secretsIn(outline: Value = null): FoundMarker[] {
  return markersIn(outline).filter(
    ({ tag }) => tag === '!secret' || tag === '!sealed' || tag === '!generate',
  );
}

export function fieldAt(outline: Value, path: readonly Step[]): Value | undefined {
  return findField(outline, parsePath(writePath(path)))?.value;
}

/** Returns the ID of a stored secret field or recipe. */
export function idOf(marker: ValueObject): string {
  return String(tagOf(marker) === '!generate' ? stateOf(marker)?.id : contentOf(marker));
}

/** Whether a generated value stays when its recipe changes from `before` to `after`. */
export function keepsValue(before: ValueObject, after: ValueObject): boolean {
  const [left, right] = [recipeOf(before), recipeOf(after)];
  return left.type === right.type && left.per === right.per && !isOtherCertificate(before, after);
}

/** Whether a marker in a file can stand for a stored one. */
export function standsFor({ tag, marker }: FoundMarker, stored: Value | undefined): stored is ValueObject {
  if (stored === undefined) return false;
  if (tag === '!generate') return tagOf(stored) === tag && keepsValue(stored as ValueObject, marker);
  return tag === '!secret' ? tagOf(stored) === '!sealed' : valuesIdentical(stored, marker);
}

/**
 * Finds a file's secret in another version of its pillar, but only in the same place: the same path or list item, and
 * no less hidden. Any other place would need `secret:reveal`.
 */
export function findInPlace(
  version: PillarDraft,
  { form, hidden }: FileOf<'pillar'>,
  fileMarker: FoundMarker,
): ValueObject | undefined {
  if (readOutline(version.value)?.hidden && !hidden) return undefined;
  const outline = secretOutline(version);
  const isListedRecipe = fileMarker.tag === '!generate' && isInList(fileMarker.path);
  const stored = isListedRecipe
    ? fieldAt(outline, fileMarker.path)
    : matchOutlines(outline, form)(fileMarker);
  if (!standsFor(fileMarker, stored)) return undefined;
  if (!isListedRecipe) return stored;
  // A recipe has no ID in the file, and a new item must not inherit the password of one that had its position.
  const itemPath = fileMarker.path.slice(
    0,
    fileMarker.path.findLastIndex((step) => typeof step === 'number') + 1,
  );
  const isSameItem = valuesIdentical(
    withoutState(fieldAt(outline, itemPath) ?? null),
    fieldAt(form, itemPath) ?? null,
  );
  return isSameItem ? stored : undefined;
}
