import { ColonnadeError, type ErrorCode } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import { type HeldLease, holdLease } from '@colonnade/service-kit/jobs';
import { barredKids, type Key } from './plan.ts';

/** These errors mean that the KMS changed nothing. */
const REFUSALS: ReadonlySet<ErrorCode> = new Set([
  ...(['kms_refused', 'forbidden', 'unauthorized', 'bad_request', 'not_found', 'conflict'] as const),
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
export async function closeInStep(
  store: Pick<EstateStore, 'readClosedKids' | 'closeKids' | 'acquireLease' | 'releaseLease'>,
  readKey: () => Promise<Pick<Key, 'versions' | 'min_version'>>,
  version: number,
  tellKms: () => Promise<unknown>,
): Promise<void> {
  await using held = await holdLease({ store, name: 'key-min-version', ttlMs: LEASE_MS });
  if (held === undefined) {
    const why = 'another request is setting the minimum version of this key: check the key and try again';
    throw new ColonnadeError('conflict', why);
  }
  const key = await readKey();
  if (version < key.min_version) {
    await tellKms();
    held.check();
    await store.closeKids(barredKids(key, version));
    return;
  }
  const before = await store.readClosedKids();
  await store.closeKids(barredKids(key, version));
  try {
    await tellKms();
  } catch (thrown) {
    if (!(thrown instanceof ColonnadeError) || !REFUSALS.has(thrown.code)) throw asUnknown(thrown);
    await reopen(store, before, held).catch(() => undefined);
    throw thrown;
  }
}

/** Reopens the versions only if the lease is still held, since otherwise another request may have started. */
async function reopen(
  store: Pick<EstateStore, 'closeKids'>,
  before: readonly string[],
  held: HeldLease,
): Promise<void> {
  held.check();
  await store.closeKids(before);
}

function asUnknown(thrown: unknown): unknown {
  if (!(thrown instanceof ColonnadeError)) return thrown;
  const { code, message } = thrown;
  const why = 'the versions may or may not be barred, and writes avoid them for now';
  return new ColonnadeError(code, `${message}; ${why}: try again, or lower the minimum version`, {
    cause: thrown,
  });
}
