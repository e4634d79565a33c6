// An edit never makes a secret plain, because a password typed over a secret would be readable by every viewer.
import { ColonnadeError, isWholeSecret, readOutline } from '@colonnade/contracts';
import type { PillarDraft } from '@colonnade/estate-store';
import type { Value } from '@colonnade/value';
import {
  describeFieldPath,
  getMarkerTag,
  isMarker,
  isScalarTag,
  listMarkers,
  listSealedFields,
  type PathStep,
} from '@colonnade/value/outline';
import { createPreviousFieldLookup } from './secret-placement.ts';

/**
 * Checks an outline that a user sends for a stored pillar. `unseal` and restores bring no new value, so they skip this.
 * @throws ColonnadeError `conflict`
 */
export function assertSecretsStaySecret(stored: PillarDraft | undefined, outline: Value): void {
  if (!stored?.isSecret) return;
  const path = isWholeSecret(stored)
    ? isPlain(outline) && []
    : findPlainOverSecret(readOutline(stored.value)?.value ?? null, outline);
  if (!path) return;
  const option = path.length === 0 ? '' : ' --field';
  throw new ColonnadeError(
    'conflict',
    `${describeFieldPath(path, stored.name)} is secret, and an edit can't make it plain. To change it, write !secret before the new value, or use "colonnade pillar replace${option}". To make it plain, use "colonnade pillar unseal${option}", or remove it first`,
  );
}

function findPlainOverSecret(before: Value, after: Value): readonly PathStep[] | undefined {
  const findPrevious = createPreviousFieldLookup(before, after);
  const keptIds = new Set(listSealedFields(after).map(({ id }) => id));
  const search = (value: Value, path: readonly PathStep[]): readonly PathStep[] | undefined => {
    const previous = findPrevious({ path });
    const tag = getMarkerTag(previous);
    // A secret that moves to another field is not replaced. secret-placement.ts checks that.
    if (tag === '!sealed' && listSealedFields(previous ?? null).every(({ id }) => keptIds.has(id))) return;
    if (tag === '!sealed' || tag === '!generate') return isPlain(value) ? path : undefined;
    if (previous === undefined || typeof value !== 'object' || value === null || isMarker(value)) return;
    for (const [step, member] of Array.isArray(value) ? value.entries() : Object.entries(value)) {
      const found = search(member as Value, [...path, step]);
      if (found !== undefined) return found;
    }
  };
  return search(after, []);
}

function isPlain(outline: Value): boolean {
  return listMarkers(outline).every(({ tag }) => isScalarTag(tag));
}
