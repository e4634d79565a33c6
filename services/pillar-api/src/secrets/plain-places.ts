// Records where plain values were shown, without keeping the values or their keys.
import { hash } from 'node:crypto';
import { listReadableScalars } from '@colonnade/contracts';
import type { PillarDraft } from '@colonnade/estate-store';
import { formatFieldPath } from '@colonnade/value/outline';
import { omitStoredScalars, toReadableOutline } from './readable.ts';

type Place = Pick<PillarDraft, 'pillarenv' | 'name'>;

/** With more fields, only their pillars are recorded. */
const MAX_FIELDS = 2000;
const DIGEST_CHARS = 11;

/** @param field empty for the whole value, or omitted for every field */
export function digestPlace({ pillarenv, name }: Place, field?: string): string {
  return hash('sha256', JSON.stringify([pillarenv, name, field]), 'base64url').slice(0, DIGEST_CHARS);
}

/** Returns the digests of the places where these changes bring a new plain value. */
export function digestPlainPlaces(
  changes: readonly { before?: PillarDraft | undefined; after: PillarDraft | undefined }[],
): string[] {
  const pillars = changes.flatMap(({ before, after }) => {
    if (after === undefined) return [];
    const scalars = omitStoredScalars(listReadableScalars(toReadableOutline(after)), before);
    const paths = scalars.filter(({ text }) => text !== '').map(({ exactSteps }) => exactSteps);
    return paths.length === 0 ? [] : [{ place: after, paths }];
  });
  const isTooMany = pillars.reduce((sum, { paths }) => sum + paths.length, 0) > MAX_FIELDS;
  const digests = pillars.flatMap(({ place, paths }) =>
    isTooMany ? digestPlace(place) : [[], ...paths].map((path) => digestPlace(place, formatFieldPath(path))),
  );
  return [...new Set(digests)];
}
