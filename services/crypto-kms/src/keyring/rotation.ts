import type { Auditor } from '@colonnade/audit';
import { ColonnadeError, isFromFuture, toColonnadeError } from '@colonnade/contracts';
import type { Keyring, KeyVersion } from '@colonnade/keyring';
import { formatVersionRef, MAX_ROTATION_NOTICE_MS } from '@colonnade/keyring';
import type { DateGuard } from '@colonnade/service-kit/date-guard';
import { runAuditedChange } from '../audit-trail.ts';

/** Audits an automatic rotation or erasure. `version` is set only for an erasure. */
export type KeyActionAuditor = (
  action: 'rotate' | 'erase',
  version: number | undefined,
  work: () => Promise<KeyVersion>,
) => Promise<KeyVersion>;

export type RotationOptions = {
  keyring: Pick<Keyring, 'refresh' | 'rotate' | 'ageMs' | 'versions' | 'eraseDue'>;
  dateGuard: DateGuard;
  /** The age at which the key is rotated. If undefined, it is only rotated manually. */
  maxAgeMs: number | undefined;
  /** Whether other systems cache the key's public part, and so need an hour's notice of the next version. */
  isPublic?: boolean;
  /** Whether the keyring may be outdated or another installation's, and so must be left as it is. */
  isForeign?: () => Promise<boolean>;
  /** See `Keyring.eraseDue`. */
  isDestructionUndone?: (destroyedAtMs: number) => Promise<boolean>;
  /** Runs before anything is erased. See `Keyring.restartUndoPeriods`. */
  postponeErasures?: () => Promise<void>;
  /** Audits each action. An action that can't be audited doesn't run. */
  record: KeyActionAuditor;
  onRotated: (version: KeyVersion) => void;
  onRefreshed: (versions: readonly KeyVersion[]) => void;
  onErased: (version: KeyVersion) => void;
  /** Called in each round with the versions and their encryption counts. */
  onUsed: (versions: readonly KeyVersion[]) => void;
};

/**
 * Loads other replicas' changes to a key, erases destroyed versions that are due, and rotates the key if it is old
 * enough. If several replicas try at once, one succeeds and the others load its version.
 * @throws ColonnadeError `unavailable`, `bus_unavailable`
 */
export async function maintainKey(options: RotationOptions): Promise<void> {
  const { keyring, maxAgeMs, onRotated, onRefreshed, onErased, onUsed } = options;
  const record: KeyActionAuditor = async (...args) => {
    if (await options.isForeign?.())
      throw new ColonnadeError('conflict', 'the keyring may be outdated or belong to another installation');
    return await options.record(...args);
  };
  try {
    if (await keyring.refresh()) onRefreshed(keyring.versions());
    onUsed(keyring.versions());
    await options.postponeErasures?.();
    const nowMs = options.dateGuard.trustedNowMs();
    const erased =
      nowMs === undefined
        ? []
        : await keyring.eraseDue(
            (version, erase) => record('erase', version, erase),
            options.isDestructionUndone,
          );
    for (const version of erased) onErased(version);
    const ageMs = nowMs !== undefined && isMisdated(keyring.versions(), nowMs) ? Infinity : keyring.ageMs();
    if (maxAgeMs === undefined || ageMs === undefined) return;
    // Rotate early, so that the notice doesn't extend the life of the active version.
    const noticeMs = options.isPublic ? Math.min(MAX_ROTATION_NOTICE_MS, Math.floor(maxAgeMs / 2)) : 0;
    if (ageMs < maxAgeMs - noticeMs) return;
    onRotated(await record('rotate', undefined, () => keyring.rotate(noticeMs)));
  } catch (cause) {
    const error = toColonnadeError(cause);
    // The next round loads the version of a replica that got there first, and `health` reports a foreign keyring.
    if (error.code !== 'conflict') throw error;
  }
}

/** A key that was created under a later date has no age, so only a rotation can start its schedule. */
function isMisdated(versions: readonly KeyVersion[], nowMs: number): boolean {
  return versions.every((version) => isFromFuture(version.created_at_ms, nowMs));
}

/** Audits the service's own actions on a key just like an admin's: once before the action and once after. */
export function createKeyActionAuditor(auditor: Auditor, key: string): KeyActionAuditor {
  return (action, version, work) => {
    const name = version === undefined ? key : formatVersionRef(key, version);
    const span = auditor.begin({
      verb: `key.${action}`,
      requestURI: `/keys/${key}`,
      user: { username: 'crypto-kms', groups: ['colonnade:services'] },
      objectRef: { resource: 'keys', name, subresource: action },
    });
    return runAuditedChange(span, work);
  };
}
