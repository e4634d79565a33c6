// Compares the secrets that a file names with stored ones.
import { readOutline } from '@colonnade/contracts';
import type { PillarDraft } from '@colonnade/estate-store';
import { type Value, type ValueObject, valuesEqualWithKeyOrder } from '@colonnade/value';
import {
  type FoundMarker,
  findField,
  formatFieldPath,
  getGeneratedState,
  getMarkerContent,
  getMarkerTag,
  getRecipe,
  listMarkers,
  type PathStep,
  parsePath,
  stripGeneratedState,
} from '@colonnade/value/outline';
import { createPreviousFieldLookup } from '../pipeline/checks/secret-placement.ts';
import { isDifferentCertificateRecipe } from '../secrets/outlines/generated-state.ts';
import { getSealedIdOutline } from '../secrets/sealed-ids.ts';
import { type FileRecordByKind, isPathInsideList } from './file-form.ts';

/** Lists the secret fields and generated values of an outline or a file form. */
export function listSecretMarkers(outline: Value = null): FoundMarker[] {
  return listMarkers(outline).filter(
    ({ tag }) => tag === '!secret' || tag === '!sealed' || tag === '!generate',
  );
}

export function getFieldAt(outline: Value, path: readonly PathStep[]): Value | undefined {
  return findField(outline, parsePath(formatFieldPath(path)))?.value;
}

/** Returns the ID of a stored secret field or recipe. */
export function getSecretId(marker: ValueObject): string {
  return String(
    getMarkerTag(marker) === '!generate' ? getGeneratedState(marker)?.id : getMarkerContent(marker),
  );
}

/** Whether a generated value stays when its recipe changes from `before` to `after`. */
export function keepsGeneratedValue(before: ValueObject, after: ValueObject): boolean {
  const left = getRecipe(before);
  const right = getRecipe(after);
  return left.type === right.type && left.per === right.per && !isDifferentCertificateRecipe(before, after);
}

/** Whether a marker in a file can stand for a stored one. */
export function matchesStoredMarker(
  { tag, marker }: FoundMarker,
  stored: Value | undefined,
): stored is ValueObject {
  if (stored === undefined) return false;
  if (tag === '!generate')
    return getMarkerTag(stored) === tag && keepsGeneratedValue(stored as ValueObject, marker);
  return tag === '!secret' ? getMarkerTag(stored) === '!sealed' : valuesEqualWithKeyOrder(stored, marker);
}

/**
 * Finds a file's secret in another version of its pillar, but only in the same place: the same path or list item, and
 * no less hidden. Any other place would need `secret:reveal`.
 */
export function findSecretAtSamePath(
  version: PillarDraft,
  { form, hidden }: FileRecordByKind<'pillar'>,
  fileMarker: FoundMarker,
): ValueObject | undefined {
  if (readOutline(version.value)?.hidden && !hidden) return undefined;
  const outline = getSealedIdOutline(version);
  const isListedRecipe = fileMarker.tag === '!generate' && isPathInsideList(fileMarker.path);
  const stored = isListedRecipe
    ? getFieldAt(outline, fileMarker.path)
    : createPreviousFieldLookup(outline, form)(fileMarker);
  if (!matchesStoredMarker(fileMarker, stored)) return undefined;
  if (!isListedRecipe) return stored;
  // A recipe has no ID in the file, and a new item must not inherit the password of one that had its position.
  const itemPath = fileMarker.path.slice(
    0,
    fileMarker.path.findLastIndex((step) => typeof step === 'number') + 1,
  );
  const isSameItem = valuesEqualWithKeyOrder(
    stripGeneratedState(getFieldAt(outline, itemPath) ?? null),
    getFieldAt(form, itemPath) ?? null,
  );
  return isSameItem ? stored : undefined;
}
