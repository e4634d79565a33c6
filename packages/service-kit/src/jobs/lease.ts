import { randomUUID } from 'node:crypto';
import { ColonnadeError } from '@colonnade/contracts/basics';
import { pause, untilAborted } from '../scheduling.ts';

/** A store that gives each lease to one holder at a time. `Grant` is its answer, such as a fencing token. */
export type LeaseStore<Grant = unknown> = {
  /** Takes or renews a lease. @returns undefined while another holder has it */
  acquireLease(name: string, holder: string, ttlMs: number): Promise<Grant | undefined>;
  releaseLease(name: string, holder: string): Promise<void>;
};

export type LeaseTerms<Grant = unknown> = {
  store: LeaseStore<Grant>;
  name: string;
  /** How long a killed holder keeps the others waiting, milliseconds. */
  ttlMs: number;
  /** A new random id unless set. */
  holder?: string;
};

/** A lease that its holder renews by hand. It costs the store nothing while there is no work. */
export type Lease<Grant> = {
  /** Takes or renews it. @returns undefined while another process has it @throws what the store throws */
  acquire(): Promise<Grant | undefined>;
  /** Milliseconds until another process may have it; 0 if it is not held. */
  remainingMs(): number;
  /** Never rejects: a lease that cannot be given back runs out. */
  release(): Promise<void>;
};

export function createLease<Grant>(terms: LeaseTerms<Grant>): Lease<Grant> {
  const { store, name, ttlMs, holder = randomUUID() } = terms;
  let endsAtMs = 0;
  return {
    async acquire() {
      // Counted from before the request and on this process's clock, so it ends here before it ends in the store.
      const askedAtMs = performance.now();
      const grant = await store.acquireLease(name, holder, ttlMs);
      endsAtMs = grant === undefined ? 0 : askedAtMs + ttlMs;
      return grant;
    },
    remainingMs: () => Math.max(0, endsAtMs - performance.now()),
    async release() {
      endsAtMs = 0;
      await store.releaseLease(name, holder).catch(() => {});
    },
  };
}

/** A lease that renews itself. Disposing gives it back, and waits for the store no longer than the lease lives. */
export type HeldLease = AsyncDisposable & {
  /** Aborted once another process may have the lease. */
  lost: AbortSignal;
  /** Also right after a stall of the process, before any timer has fired. @throws ColonnadeError `conflict` if it is lost */
  check(): void;
};

/**
 * Takes a lease, and renews it four times in its lifetime. A timer of its own ends it when the store fails or hangs.
 * @returns undefined while another process has it
 * @throws what the store throws
 */
export async function holdLease(terms: LeaseTerms): Promise<HeldLease | undefined> {
  const lease = createLease(terms);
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
      await pause(terms.ttlMs / 4, ended, { ref: false });
      // A store that is away is asked again for as long as the lease lives.
      if (!ended.aborted) await lease.acquire().catch(() => {});
    }
  };
  const renewing = renewUntilEnded();

  return {
    lost: lost.signal,
    check() {
      if (lease.remainingMs() === 0) lost.abort();
      if (lost.signal.aborted)
        throw new ColonnadeError('conflict', `another process has taken over the lease ${terms.name}`);
    },
    async [Symbol.asyncDispose]() {
      disposed.abort();
      await Promise.race([renewing.then(lease.release), untilAborted(lost.signal)]);
      clearTimeout(expiry);
    },
  };
}
