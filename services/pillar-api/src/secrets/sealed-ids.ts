// The IDs by which a file names secrets, as in `!sealed ID`.
import { hash } from 'node:crypto';
import { ENC_MARKER, isWholeSecret, readOutline } from '@colonnade/contracts';
import type { Value, ValueObject } from '@colonnade/value';
import { createMarker, getMarkerContent, listMarkers, type PathStep } from '@colonnade/value/outline';

type StoredValue = { value: Value; isSecret: boolean };

const ID_LENGTH = 12;

/**
 * Returns a pillar's outline, or null if it is plain. A whole secret appears as a single `!sealed`, whose ID comes from
 * its ciphertext and so survives a rewrap.
 */
export function getSealedIdOutline(pillar: StoredValue | undefined): Value {
  if (pillar === undefined) return null;
  if (!isWholeSecret(pillar)) return readOutline(pillar.value)?.value ?? null;
  const enc = (pillar.value as ValueObject | null)?.[ENC_MARKER] as ValueObject | undefined;
  return createMarker('!sealed', hash('sha256', String(enc?.ct_b64)).slice(0, ID_LENGTH));
}

/** Lists a pillar's secrets, without its generated values. */
export function listSealedIds(pillar: StoredValue | undefined): { id: string; path: readonly PathStep[] }[] {
  return listMarkers(getSealedIdOutline(pillar))
    .filter(({ tag }) => tag === '!sealed')
    .map(({ marker, path }) => ({ id: getMarkerContent(marker) as string, path }));
}
