import { type ChangeRow, readOutline } from '@colonnade/contracts';
import { toOrderedObject, type Value, type ValueObject } from '@colonnade/value';
import { isGeneratedValueRotation } from '@colonnade/value/changes';
import { findDifferences } from '@colonnade/value/diff';
import {
  buildGenerateMarker,
  formatReference,
  getGeneratedState,
  getMarkerTag,
  getRecipe,
  isMarker,
} from '@colonnade/value/outline';
import { isPathInsideList } from './file-form.ts';

export type ReplacedSecret = Pick<ChangeRow, 'path' | 'before' | 'after'>;

/** Finds the secret fields that were replaced or rotated between two stored values. Their file forms don't differ. */
export function findReplacedSecrets(
  name: string,
  previousValue: Value,
  currentValue: Value,
): ReplacedSecret[] {
  const previous = readOutline(previousValue);
  const current = readOutline(currentValue);
  if (previous === undefined || current === undefined) return [];
  return [...findDifferences(previous.value, current.value, isMarker)].flatMap(
    ({ steps, before, after }): ReplacedSecret[] => {
      if (!isMarker(before) || !isMarker(after)) return [];
      const path = formatReference(name, steps);
      if (isGeneratedValueRotation(before, after))
        return [{ path, before: withTimeOnly(before), after: withTimeOnly(after) }];
      // In a list, the file form has the secret's ID and so shows the change already.
      return getMarkerTag(before) === '!sealed' &&
        getMarkerTag(after) === '!sealed' &&
        !isPathInsideList(steps)
        ? [{ path, before, after }]
        : [];
    },
  );
}

function withTimeOnly(marker: ValueObject): Value {
  return buildGenerateMarker(
    getRecipe(marker),
    toOrderedObject([['made_at', getGeneratedState(marker)?.made_at ?? null]]),
  );
}
