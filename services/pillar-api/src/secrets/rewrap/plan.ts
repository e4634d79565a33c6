import { ColonnadeError, type kmsListKeys, missing, PILLARS_KEY } from '@colonnade/contracts';
import type { RewrapProgress } from '@colonnade/estate-store';
import type { z } from 'zod';

export type Key = z.output<typeof kmsListKeys.response>['keys'][number];

/** Whether this key encrypts stored values. */
export function sealsValues({ name }: Pick<Key, 'name'>): boolean {
  return name === PILLARS_KEY;
}

/** @throws ColonnadeError `not_found` */
export function findKey(keys: readonly Key[], name: string): Key {
  const key = keys.find((candidate) => candidate.name === name);
  if (key !== undefined) return key;
  throw new ColonnadeError(
    'not_found',
    'there is no such key; "colonnade key list" shows the keys',
    missing('key'),
  );
}

/** Returns the ID of the version that encrypts new values. */
export function activeKid({ versions }: Key): string | undefined {
  return versions.find(({ state }) => state === 'active')?.kid;
}

/** A version that was created further in the future than this comes from a wrong clock, so nothing waits for it. */
const MAX_CLOCK_SKEW_MS = 3_600_000;

/** Returns the version that is about to become active, if a rotation is under way. */
export function pendingVersion({ versions }: Key, nowMs: number): Key['versions'][number] | undefined {
  return versions.findLast(
    ({ state, created_at_ms }) => state === 'prepublished' && created_at_ms <= nowMs + MAX_CLOCK_SKEW_MS,
  );
}

/** Returns the retired versions that can still decrypt and are still used by stored values. */
export function kidsToRewrap(key: Key, usageByKid: ReadonlyMap<string, number>): readonly string[] {
  return key.versions
    .filter(
      ({ state, version, kid }) =>
        state === 'retired' && version >= key.min_version && (usageByKid.get(kid) ?? 0) > 0,
    )
    .map(({ kid }) => kid);
}

/** Counts the stored values that still use the versions from `kidsToRewrap`. */
export function countLeft(key: Key, usageByKid: ReadonlyMap<string, number>): number {
  return kidsToRewrap(key, usageByKid).reduce((sum, kid) => sum + (usageByKid.get(kid) ?? 0), 0);
}

/** Returns the versions that may no longer decrypt anything. */
export function barredKids(
  key: Pick<Key, 'versions' | 'min_version'>,
  minVersion = key.min_version,
): readonly string[] {
  return key.versions.filter(({ version }) => version < minVersion).map(({ kid }) => kid);
}

/**
 * Whether to start a run automatically. Values that the last run failed to rewrap do not trigger another.
 * @param remaining the number of values still under older versions
 */
export function isDue(lastRun: RewrapProgress | undefined, kid: string, remaining: number): boolean {
  if (remaining === 0) return false;
  return lastRun === undefined || lastRun.kid !== kid || lastRun.left !== remaining;
}
