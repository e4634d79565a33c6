// Carries a proposal's edits of a pillar over to its current value.
import {
  type CallContext,
  getSealedPart,
  hasOutline,
  isWholeSecret,
  joinOutline,
  type Outline,
  readOutline,
} from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import {
  isMapping,
  orderedEntries,
  toOrderedObject,
  type Value,
  type ValueObject,
  valuesEqualWithKeyOrder,
} from '@colonnade/value';
import {
  buildGenerateMarker,
  getGeneratedState,
  getRecipe,
  isMarker,
  listMarkers,
  listSealedFields,
  mapMarkers,
  outlineToValue,
  type PathStep,
  valueToOutline,
} from '@colonnade/value/outline';
import type { KmsClient } from '../kms/kms.ts';
import { checkStoredOutlineSize } from '../secrets/outlines/plan.ts';

type StoredValue = Pick<PillarRecord, 'value' | 'isSecret'>;
type OptionalValue = Value | undefined;

/** The outline with both sets of edits, or the first path that both have changed. */
export type ReplayResult = Outline | { conflict: readonly PathStep[] };

/**
 * Replays the edits that lead from `base` to `proposed` on `current`. Each edited path must still have its old value,
 * apart from rotations. A list counts as one value, and so does a whole secret.
 */
export function replayEdits(base: StoredValue, proposed: StoredValue, current: StoredValue): ReplayResult {
  if ([base, proposed, current].some(isWholeSecret)) return { conflict: [] };
  const baseOutline = getOutline(base);
  const proposedOutline = getOutline(proposed);
  const currentOutline = getOutline(current);
  const rotate = createRotationMapper(baseOutline.value, currentOutline.value);
  const conflicts: (readonly PathStep[])[] = [];
  const value =
    mergeThreeWay(
      rotate(baseOutline.value),
      rotate(proposedOutline.value),
      currentOutline.value,
      [],
      conflicts,
    ) ?? null;
  const [conflict] = conflicts;
  if (conflict !== undefined) return { conflict };
  return {
    ...currentOutline,
    value,
    hidden: proposedOutline.hidden === baseOutline.hidden ? currentOutline.hidden : proposedOutline.hidden,
  };
}

/** Whether two versions of a pillar differ in nothing but their generated values. */
export function isOnlyRotated(base: StoredValue, current: StoredValue): boolean {
  if (isWholeSecret(base) || isWholeSecret(current)) return false;
  const baseOutline = getOutline(base);
  const currentOutline = getOutline(current);
  return (
    baseOutline.hidden === currentOutline.hidden &&
    valuesEqualWithKeyOrder(
      createRotationMapper(baseOutline.value, currentOutline.value)(baseOutline.value),
      currentOutline.value,
    )
  );
}

/**
 * Converts a replayed outline to its stored form. crypto-kms is needed only if neither version has exactly the right
 * secret fields.
 * @throws ColonnadeError `value_invalid` | errors from crypto-kms
 */
export async function toStoredValue(
  kms: Pick<KmsClient, 'changeFields'>,
  outline: Outline,
  { proposed, present }: { proposed: Value; present: PillarRecord },
  call: CallContext,
): Promise<StoredValue> {
  const plain = outline.hidden ? undefined : outlineToValue(outline.value);
  if (plain !== undefined) return { value: plain, isSecret: false };
  const requiredIds = new Set(listSealedFields(outline.value).map(({ id }) => id));
  const getSealedIds = (stored: Value) => new Set(readOutline(stored)?.sealed.map(({ id }) => id));
  const selectFields = (stored: Value, ids: Set<string>) =>
    ids.size === 0 ? undefined : { enc: getSealedPart(stored), ids: [...ids] };
  const combineFields = async () => {
    const keep = selectFields(present.value, requiredIds.intersection(getSealedIds(present.value)));
    const also = selectFields(proposed, requiredIds.difference(getSealedIds(present.value)));
    const request = { context: present, keep, also, set: [], generate: [] };
    const [result] = await kms.changeFields([request], call);
    return result?.enc ?? null;
  };
  const reusable = [present.value, proposed].find(
    (stored) => hasOutline(stored) && getSealedIds(stored).symmetricDifference(requiredIds).size === 0,
  );
  const value = joinOutline(reusable ?? (await combineFields()), outline);
  checkStoredOutlineSize(value);
  return { value, isSecret: true };
}

function getOutline({ value }: StoredValue): Outline {
  return readOutline(value) ?? { value: valueToOutline(value), hidden: false };
}

/** Returns a function that gives an outline the generated values that were rotated between `base` and `current`. */
function createRotationMapper(base: Value, current: Value): (outline: Value) => Value {
  const indexRecipes = (outline: Value) => {
    const recipes = listMarkers(outline).filter(({ tag }) => tag === '!generate');
    return new Map(recipes.map(({ marker }) => [getGeneratedState(marker)?.id, marker]));
  };
  const baseRecipes = indexRecipes(base);
  const currentRecipes = indexRecipes(current);
  return (outline) =>
    mapMarkers(outline, ({ tag, marker }) => {
      const state = tag === '!generate' ? getGeneratedState(marker) : undefined;
      const before = baseRecipes.get(state?.id);
      const after = currentRecipes.get(state?.id);
      if (state === undefined || before === undefined || after === undefined) return marker;
      const isRotated =
        isSame(state, getGeneratedState(before)) && isSame(getRecipe(before), getRecipe(after));
      return isRotated ? buildGenerateMarker(getRecipe(marker), getGeneratedState(after) ?? state) : marker;
    });
}

function mergeThreeWay(
  base: OptionalValue,
  proposed: OptionalValue,
  current: OptionalValue,
  path: PathStep[],
  conflicts: (readonly PathStep[])[],
): OptionalValue {
  if (isSame(base, proposed)) return current;
  if (isSame(base, current)) return proposed;
  if (!hasFields(base) || !hasFields(proposed) || !hasFields(current) || hasReorderedKeys(base, proposed)) {
    conflicts.push(path);
    return current;
  }
  const baseFields = new Map(orderedEntries(base));
  const proposedFields = new Map(orderedEntries(proposed));
  const currentFields = new Map(orderedEntries(current));
  const keys = new Set([current, proposed, base].flatMap(listKeys));
  return toOrderedObject(
    [...keys].flatMap((key): [string, Value][] => {
      const value = mergeThreeWay(
        baseFields.get(key),
        proposedFields.get(key),
        currentFields.get(key),
        [...path, key],
        conflicts,
      );
      return value === undefined ? [] : [[key, value]];
    }),
  );
}

/** Whether the proposal changes the order of the keys that it keeps, which edits the mapping as a whole. */
function hasReorderedKeys(base: ValueObject, proposed: ValueObject): boolean {
  const listSharedKeys = (mapping: ValueObject, other: ValueObject) =>
    listKeys(mapping).filter((key) => Object.hasOwn(other, key));
  return !valuesEqualWithKeyOrder(listSharedKeys(base, proposed), listSharedKeys(proposed, base));
}

function listKeys(mapping: ValueObject): string[] {
  return orderedEntries(mapping).map(([key]) => key);
}

function hasFields(value: OptionalValue): value is ValueObject {
  return isMapping(value) && !isMarker(value);
}

function isSame(a: OptionalValue, b: OptionalValue): boolean {
  return a === undefined || b === undefined ? a === b : valuesEqualWithKeyOrder(a, b);
}
