import type { Auditor } from '@colonnade/audit';
import { toColonnadeError } from '@colonnade/contracts';
import type { Keyring, KeyVersion } from '@colonnade/keyring';
import { versionRef } from '@colonnade/keyring';
import { changeOnRecord } from '../audit-trail.ts';

/** `version` names the version that is erased. */
export type RecordOwnAct = (
  act: 'rotate' | 'erase',
  version: number | undefined,
  work: () => Promise<KeyVersion>,
) => Promise<KeyVersion>;

export type RotationOptions = {
  keyring: Pick<Keyring, 'refresh' | 'rotate' | 'ageMs' | 'versions' | 'eraseDue'>;
  /** Age at which the active version is followed by a next one, milliseconds; undefined: only by hand. */
  maxAgeMs: number | undefined;
  /** Wraps each act, which happens only if it can be recorded. */
  record: RecordOwnAct;
  onRotated: (version: KeyVersion) => void;
  onRefreshed: (versions: readonly KeyVersion[]) => void;
  onErased: (version: KeyVersion) => void;
  /** Called in each round, with the number of encryptions of each version. */
  onUsed: (versions: readonly KeyVersion[]) => void;
};

/**
 * Reads what other replicas did to a key, erases what was destroyed long enough ago, and rotates the key when it is old enough.
 * If several replicas try at once, one succeeds and the others read its version.
 * @throws ColonnadeError `unavailable`, `bus_unavailable`
 */
export async function maintainKey(options: RotationOptions): Promise<void> {
  const { keyring, maxAgeMs, record, onRotated, onRefreshed, onErased, onUsed } = options;
  try {
    if (await keyring.refresh()) onRefreshed(keyring.versions());
    onUsed(keyring.versions());
    const erased = await keyring.eraseDue((version, erase) => record('erase', version, erase));
    for (const version of erased) onErased(version);
    const ageMs = keyring.ageMs();
    if (maxAgeMs === undefined || ageMs === undefined || ageMs < maxAgeMs) return;
    onRotated(await record('rotate', undefined, () => keyring.rotate()));
  } catch (thrown) {
    const error = toColonnadeError(thrown);
    // Another replica was first: its version is read in the next round.
    if (error.code !== 'conflict') throw error;
  }
}

/** Records what this service does to a key as it records an admin's acts: before the act, and after it. */
export function recordOwnActs(auditor: Auditor, key: string): RecordOwnAct {
  return (act, version, work) => {
    const name = version === undefined ? key : versionRef(key, version);
    const span = auditor.begin({
      verb: `key.${act}`,
      requestURI: `/keys/${key}`,
      user: { username: 'crypto-kms', groups: ['colonnade:services'] },
      objectRef: { resource: 'keys', name, subresource: act },
    });
    return changeOnRecord(span, work);
  };
}
