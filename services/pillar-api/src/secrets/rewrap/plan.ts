import { ColonnadeError, type kmsListKeys, missing, PILLARS_KEY } from '@colonnade/contracts';
import type { RewrapProgress } from '@colonnade/estate-store';
import type { z } from 'zod';

export type Key = z.output<typeof kmsListKeys.response>['keys'][number];

/** Whether values are stored under it. */
export function sealsValues({ name }: Pick<Key, 'name'>): boolean {
  return name === PILLARS_KEY;
}

/** @throws ColonnadeError `not_found` */
export function findKey(keys: readonly Key[], name: string): Key {
  const key = keys.find((one) => one.name === name);
  if (key !== undefined) return key;
  throw new ColonnadeError('not_found', 'there is no such key: look at the list of keys', missing('key'));
}

/** The version that seals. */
export function activeKid({ versions }: Key): string | undefined {
  return versions.find(({ state }) => state === 'active')?.kid;
}

/** The retired versions that still open, and under which values are stored. */
export function kidsToLeave(key: Key, use: ReadonlyMap<string, number>): readonly string[] {
  return key.versions
    .filter(
      ({ state, version, kid }) =>
        state === 'retired' && version >= key.min_version && (use.get(kid) ?? 0) > 0,
    )
    .map(({ kid }) => kid);
}

/** How many values stand under those. */
export function countLeft(key: Key, use: ReadonlyMap<string, number>): number {
  return kidsToLeave(key, use).reduce((sum, kid) => sum + (use.get(kid) ?? 0), 0);
}

/** Versions that open nothing any more. */
export function barredKids(
  key: Pick<Key, 'versions' | 'min_version'>,
  minVersion = key.min_version,
): readonly string[] {
  return key.versions.filter(({ version }) => version < minVersion).map(({ kid }) => kid);
}

/**
 * Whether a run starts by itself. It does not start again for values that the last run could not rewrap.
 * @param left the values under older versions now
 */
export function isDue(last: RewrapProgress | undefined, kid: string, left: number): boolean {
  if (left === 0) return false;
  return last === undefined || last.kid !== kid || last.left !== left;
}
