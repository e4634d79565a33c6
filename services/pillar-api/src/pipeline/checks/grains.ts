// Minions control their own grains. The resolver also blocks grains that reach these places through other references.
import { ColonnadeError, isSaltControlName, readOutline } from '@colonnade/contracts';
import type { PillarDraft } from '@colonnade/estate-store';
import {
  describeFieldPath,
  isGrainReference,
  listMarkerReferences,
  listMarkers,
} from '@colonnade/value/outline';

/** @throws ColonnadeError `unprocessable` */
export function checkGrainReferences({ name, value }: PillarDraft): void {
  const outline = readOutline(value);
  if (!outline?.grains.length) return;
  for (const { tag, path, marker } of listMarkers(outline.value)) {
    const grains = listMarkerReferences(marker).filter(isGrainReference);
    if (grains.length === 0) continue;
    const toError = (reason: string) =>
      new ColonnadeError('unprocessable', `${describeFieldPath(path, name)}: ${reason}`);
    if (grains.some(({ keys }) => keys.length === 1))
      throw toError('name one grain, as in colonnade:grains:site');
    if (tag === '!secret-text')
      throw toError(
        'minions control their own grains, so !secret-text cannot use a grain. Set the value in a collection',
      );
    if (isSaltControlName(name))
      throw toError(
        'minions control their own grains, so a pillar that controls Salt cannot use a grain. Set the value in a collection',
      );
  }
}
