import { randomUUID } from 'node:crypto';
import { ColonnadeError } from '@colonnade/contracts/basics';
import { pause, waitForAbort } from '../scheduling.ts';

/**
 * A store that grants each lease to one holder at a time. `Grant` is what the holder gets back, such as a fencing
 * token.
 */
export type LeaseStore<Grant = unknown> = {
  /** Takes or renews a lease. @returns undefined while another holder has it */
  acquireLease(name: string, holder: string, ttlMs: number): Promise<Grant | undefined>;
  releaseLease(name: string, holder: string): Promise<void>;
};

export type JobLeaseOptions<Grant = unknown> = {
  store: LeaseStore<Grant>;
  name: string;
  /** How long other processes must wait for the lease if its holder is killed. */
  ttlMs: number;
  /** Defaults to a new random ID. */
  holder?: string;
};

/** A lease that its holder renews explicitly, so it puts no load on the store while idle. */
export type ManuallyRenewedLease<Grant> = {
  /**
   * Takes or renews the lease.
   * @returns undefined while another process holds it
   * @throws whatever the store throws
   */
  acquire(): Promise<Grant | undefined>;
  /** The time until another process could take the lease, or 0 if it isn't held. */
  remainingMs(): number;
  /** Never rejects, because a lease that can't be released simply expires. */
  release(): Promise<void>;
};

export function createManuallyRenewedLease<Grant>(
  options: JobLeaseOptions<Grant>,
): ManuallyRenewedLease<Grant> {
  const { store, name, ttlMs, holder = randomUUID() } = options;
  let expiresAtMs = 0;
  return {
    async acquire() {
      // Measure from before the request, on the local clock, so that the lease expires here before it does in the
      // store.
      const requestedAtMs = performance.now();
      const grant = await store.acquireLease(name, holder, ttlMs);
      expiresAtMs = grant === undefined ? 0 : requestedAtMs + ttlMs;
      return grant;
    },
    remainingMs: () => Math.max(0, expiresAtMs - performance.now()),
    async release() {
      expiresAtMs = 0;
      await store.releaseLease(name, holder).catch(() => {});
    },
  };
}

/**
 * A lease that renews itself. Disposing of it releases it, waiting for the store only until the lease would expire
 * anyway.
 */
export type AutoRenewingLease = AsyncDisposable & {
  /** Aborted as soon as another process could hold the lease. */
  lost: AbortSignal;
  /**
   * Checks the lease. This is reliable even just after the process has stalled, before any timer has fired.
   * @throws ColonnadeError `conflict` if the lease is lost
   */
  check(): void;
};

/**
 * Takes a lease and renews it four times per TTL. A separate timer expires it if the store fails or hangs.
 * @returns undefined while another process holds it
 * @throws whatever the store throws
 */
export async function holdLease(options: JobLeaseOptions): Promise<AutoRenewingLease | undefined> {
  const lease = createManuallyRenewedLease(options);
  if ((await lease.acquire()) === undefined) return undefined;
  const lost = new AbortController();
  const disposed = new AbortController();
  const ended = AbortSignal.any([lost.signal, disposed.signal]);
  let expiry: NodeJS.Timeout | undefined;

  const watchExpiry = (): void => {
    clearTimeout(expiry);
    if (lease.remainingMs() === 0) lost.abort();
    if (!lost.signal.aborted) expiry = setTimeout(watchExpiry, lease.remainingMs());
  };
  const renewUntilEnded = async (): Promise<void> => {
    while (!ended.aborted) {
      watchExpiry();
      await pause(options.ttlMs / 4, ended, { ref: false });
      // If the store is down, keep retrying until the lease expires.
      if (!ended.aborted) await lease.acquire().catch(() => {});
    }
  };
  const renewing = renewUntilEnded();

  return {
    lost: lost.signal,
    check() {
      if (lease.remainingMs() === 0) lost.abort();
      if (lost.signal.aborted)
        throw new ColonnadeError('conflict', `another process has taken over the lease ${options.name}`);
    },
    async [Symbol.asyncDispose]() {
      disposed.abort();
      await Promise.race([renewing.then(lease.release), waitForAbort(lost.signal)]);
      clearTimeout(expiry);
    },
  };
}
