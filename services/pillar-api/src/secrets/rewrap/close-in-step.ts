import { ColonnadeError, type ErrorCode } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import { type HeldLease, holdLease } from '@colonnade/service-kit/jobs';
import { barredKids, type Key } from './plan.ts';

/** What the key service answers when it has changed nothing. */
const REFUSALS: ReadonlySet<ErrorCode> = new Set([
  ...(['kms_refused', 'forbidden', 'unauthorized', 'bad_request', 'not_found', 'conflict'] as const),
]);

/** How long a killed process keeps the next request waiting. */
const LEASE_MS = 10_000;

/**
 * Bars versions of a key in the store and in the KMS, or allows them again. Barring begins with the store, so that no new value
 * can use them. Allowing ends with the store. If the KMS refuses, the store is reset. If the KMS does not answer, it may have
 * barred them, so they stay closed until the next request. A lease keeps a refused request from undoing a concurrent one.
 * @param readKey as the KMS has it
 * @throws ColonnadeError `conflict` while another one does it; what the store or the KMS says
 */
export async function closeInStep(
  store: Pick<EstateStore, 'readClosedKids' | 'closeKids' | 'acquireLease' | 'releaseLease'>,
  readKey: () => Promise<Pick<Key, 'versions' | 'min_version'>>,
  version: number,
  tellKms: () => Promise<unknown>,
): Promise<void> {
  await using held = await holdLease({ store, name: 'key-min-version', ttlMs: LEASE_MS });
  if (held === undefined) {
    const why =
      'the minimum version of the key is being set by another request: check the key, and ask again';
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

/** Only under the lease: without it, another request may have begun. */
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
  const why = 'the versions may or may not be barred, and writes do not use them meanwhile';
  return new ColonnadeError(code, `${message}; ${why}: ask again, or lower the minimum version`, {
    cause: thrown,
  });
}
