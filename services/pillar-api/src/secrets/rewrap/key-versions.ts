import {
  ColonnadeError,
  type kmsListKeys,
  missingRecordErrorOptions,
  PILLARS_KEY_NAME,
} from '@colonnade/contracts';
import type { RewrapProgress } from '@colonnade/estate-store';
import type { z } from 'zod';

export type KmsKey = z.output<typeof kmsListKeys.response>['keys'][number];

/** Whether this key encrypts stored values. */
export function isEncryptionKey({ name }: Pick<KmsKey, 'name'>): boolean {
  return name === PILLARS_KEY_NAME;
}

/** @throws ColonnadeError `not_found` */
export function requireKmsKey(keys: readonly KmsKey[], name: string): KmsKey {
  const key = keys.find((candidate) => candidate.name === name);
  if (key !== undefined) return key;
  throw new ColonnadeError(
    'not_found',
    'there is no such key; "colonnade key list" shows the keys',
    missingRecordErrorOptions('key'),
  );
}

/** Returns the ID of the version that encrypts new values. */
export function getActiveKid({ versions }: KmsKey): string | undefined {
  return versions.find(({ state }) => state === 'active')?.kid;
}

/** A version that was created further in the future than this comes from a wrong clock, so nothing waits for it. */
const MAX_CLOCK_SKEW_MS = 3_600_000;

/** Returns the version that is about to become active, if a rotation is under way. */
export function findPendingVersion(
  { versions }: KmsKey,
  nowMs: number,
): KmsKey['versions'][number] | undefined {
  return versions.findLast(
    ({ state, created_at_ms }) => state === 'prepublished' && created_at_ms <= nowMs + MAX_CLOCK_SKEW_MS,
  );
}

/** Returns the retired versions that can still decrypt and are still used by stored values. */
export function listKidsToRewrap(key: KmsKey, usageByKid: ReadonlyMap<string, number>): readonly string[] {
  return key.versions
    .filter(
      ({ state, version, kid }) =>
        state === 'retired' && version >= key.min_version && (usageByKid.get(kid) ?? 0) > 0,
    )
    .map(({ kid }) => kid);
}

/** Counts the stored values that still use the versions from `listKidsToRewrap`. */
export function countValuesToRewrap(key: KmsKey, usageByKid: ReadonlyMap<string, number>): number {
  return listKidsToRewrap(key, usageByKid).reduce((sum, kid) => sum + (usageByKid.get(kid) ?? 0), 0);
}

/** Returns the versions that may no longer decrypt anything. */
export function listBarredKids(
  key: Pick<KmsKey, 'versions' | 'min_version'>,
  minVersion = key.min_version,
): readonly string[] {
  return key.versions.filter(({ version }) => version < minVersion).map(({ kid }) => kid);
}

/**
 * Whether to start a run automatically. Values that the last run failed to rewrap do not trigger another.
 * @param remaining the number of values still under older versions
 */
export function isRewrapDue(lastRun: RewrapProgress | undefined, kid: string, remaining: number): boolean {
  if (remaining === 0) return false;
  return lastRun === undefined || lastRun.kid !== kid || lastRun.left !== remaining;
}
