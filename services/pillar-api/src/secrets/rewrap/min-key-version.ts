import { ColonnadeError, type ErrorCode } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import { type AutoRenewingLease, holdLease } from '@colonnade/service-kit/jobs';
import { type KmsKey, listBarredKids } from './key-versions.ts';

/** These errors mean that the KMS changed nothing. */
const REFUSAL_CODES: ReadonlySet<ErrorCode> = new Set([
  'kms_refused',
  'forbidden',
  'unauthorized',
  'bad_request',
  'not_found',
  'conflict',
]);

/** How long a killed process can block the next request. */
const LEASE_MS = 10_000;

/**
 * Bars key versions in both the store and the KMS, or allows them again. The store goes first when barring, so that no
 * new value can use them, and last when allowing. If the KMS refuses, the store is reset. If the KMS does not answer,
 * it may have barred them, so they stay closed until the next request. A lease keeps a refused request from undoing a
 * concurrent one.
 * @param readKey reads the key from the KMS
 * @throws ColonnadeError `conflict` during another such request; errors from the store or the KMS
 */
export async function setMinKeyVersion(
  store: Pick<EstateStore, 'readClosedKids' | 'closeKids' | 'acquireLease' | 'releaseLease'>,
  readKey: () => Promise<Pick<KmsKey, 'versions' | 'min_version'>>,
  version: number,
  updateKms: () => Promise<unknown>,
): Promise<void> {
  await using lease = await holdLease({ store, name: 'key-min-version', ttlMs: LEASE_MS });
  if (lease === undefined) {
    const reason = 'another request is setting the minimum version of this key: check the key and try again';
    throw new ColonnadeError('conflict', reason);
  }
  const key = await readKey();
  if (version < key.min_version) {
    await updateKms();
    lease.check();
    await store.closeKids(listBarredKids(key, version));
    return;
  }
  const before = await store.readClosedKids();
  await store.closeKids(listBarredKids(key, version));
  try {
    await updateKms();
  } catch (error) {
    if (!(error instanceof ColonnadeError) || !REFUSAL_CODES.has(error.code))
      throw toUnknownOutcomeError(error);
    await reopenVersions(store, before, lease).catch(() => undefined);
    throw error;
  }
}

/** Reopens the versions only if the lease is still held, since otherwise another request may have started. */
async function reopenVersions(
  store: Pick<EstateStore, 'closeKids'>,
  before: readonly string[],
  lease: AutoRenewingLease,
): Promise<void> {
  lease.check();
  await store.closeKids(before);
}

function toUnknownOutcomeError(error: unknown): unknown {
  if (!(error instanceof ColonnadeError)) return error;
  const { code, message } = error;
  const reason = 'the versions may or may not be barred, and writes avoid them for now';
  return new ColonnadeError(code, `${message}; ${reason}: try again, or lower the minimum version`, {
    cause: error,
  });
}
