import { createHash } from 'node:crypto';
import { ColonnadeError, LIMITS } from '@colonnade/contracts';
import type { AnswerDraft, EstateStore, WriteResult } from '@colonnade/estate-store';
import type { Value } from '@colonnade/value';
import type { Kms } from '../kms/kms.ts';
import type { Input } from './route.ts';

type IdempotentRequest = Pick<
  Input<unknown, unknown, unknown>,
  'principal' | 'bodySha256' | 'idempotencyKey' | 'call'
>;

/** A write's result, and the data stored to replay its response. That data never includes a pillar's value. */
type Written = { result: WriteResult; kept: Value };
/** Builds the idempotency row for the write's transaction, or returns undefined if the request has no key. */
type Keep = (kept: Value) => AnswerDraft | undefined;

/**
 * Runs a request at most once per principal, route and Idempotency-Key. The idempotency row is written in the same
 * transaction as the change, so neither can exist without the other.
 */
export type Idempotency = {
  once<A extends object>(
    asked: IdempotentRequest,
    route: string,
    write: (keep: Keep) => Promise<Written>,
    answer: (kept: Value, tick: number) => Promise<A>,
  ): Promise<A & { replayed: boolean }>;
};

export function createIdempotency(
  store: Pick<EstateStore, 'findIdempotent'>,
  kms: Pick<Kms, 'mac'>,
): Idempotency {
  const inFlight = new Set<string>();
  return {
    async once(asked, route, write, answer) {
      if (asked.idempotencyKey === undefined) {
        const { result, kept } = await write(() => undefined);
        return { ...(await answer(kept, result.clock.tick)), replayed: false };
      }
      const scope = scopeOf(asked.principal.sub, route, asked.idempotencyKey);
      if (inFlight.has(scope)) {
        throw new ColonnadeError(
          'in_flight',
          'a request with this Idempotency-Key is still in progress: try again later',
        );
      }
      inFlight.add(scope);
      try {
        return await carryOut(
          store,
          { scope, fingerprint: await kms.mac(asked.bodySha256, asked.call) },
          write,
          answer,
        );
      } finally {
        inFlight.delete(scope);
      }
    },
  };
}

async function carryOut<A extends object>(
  store: Pick<EstateStore, 'findIdempotent'>,
  key: { scope: string; fingerprint: string },
  write: (keep: Keep) => Promise<Written>,
  answer: (kept: Value, tick: number) => Promise<A>,
): Promise<A & { replayed: boolean }> {
  const earlier = await store.findIdempotent(key.scope);
  if (earlier !== undefined) {
    if (earlier.fingerprint !== key.fingerprint) throw mismatch();
    return { ...(await answer(earlier.response, earlier.tick)), replayed: true };
  }
  const expiresAtMs = Date.now() + LIMITS.idempotencyKeepMs;
  const { result, kept } = await write((response) => ({ ...key, response, expiresAtMs }));
  // Another process got there first, so replay its response.
  if (result.replayed) return { ...(await answer(result.response, result.tick)), replayed: true };
  return { ...(await answer(kept, result.clock.tick)), replayed: false };
}

function mismatch(): ColonnadeError {
  const why = 'this Idempotency-Key was already used for a request with a different body';
  return new ColonnadeError('idempotency_mismatch', why, { field: 'Idempotency-Key' });
}

/** Hashes the parts of an idempotency key to a fixed length. JSON keeps the boundaries between them unambiguous. */
function scopeOf(sub: string, route: string, key: string): string {
  return createHash('sha256')
    .update(JSON.stringify([sub, route, key]))
    .digest('hex');
}
