import { createHash } from 'node:crypto';
import { ColonnadeError, LIMITS } from '@colonnade/contracts';
import type { EstateStore, SavedResponseDraft, WriteBatchResult } from '@colonnade/estate-store';
import type { Value } from '@colonnade/value';
import type { KmsClient } from '../kms/kms.ts';
import type { HandlerInput } from './route.ts';

type IdempotentRequest = Pick<
  HandlerInput<unknown, unknown, unknown>,
  'principal' | 'bodySha256' | 'idempotencyKey' | 'call'
>;

/** A write's result, and the data stored to replay its response. That data never includes a pillar's value. */
type IdempotentWrite = { result: WriteBatchResult; replayData: Value };
/** Builds the idempotency row for the write's transaction, or returns undefined if the request has no key. */
type BuildReplayRow = (replayData: Value) => SavedResponseDraft | undefined;

/**
 * Runs a request at most once per principal, route and Idempotency-Key. The idempotency row is written in the same
 * transaction as the change, so neither can exist without the other.
 */
export type IdempotentRequestRunner = {
  once<A extends object>(
    request: IdempotentRequest,
    route: string,
    write: (buildReplayRow: BuildReplayRow) => Promise<IdempotentWrite>,
    buildResponse: (replayData: Value, tick: number) => Promise<A>,
  ): Promise<A & { replayed: boolean }>;
};

export function createIdempotentRequestRunner(
  store: Pick<EstateStore, 'findSavedResponse'>,
  kms: Pick<KmsClient, 'mac'>,
): IdempotentRequestRunner {
  const inFlight = new Set<string>();
  return {
    async once(request, route, write, buildResponse) {
      if (request.idempotencyKey === undefined) {
        const { result, replayData } = await write(() => undefined);
        return { ...(await buildResponse(replayData, result.clock.tick)), replayed: false };
      }
      const scope = hashKeyScope(request.principal.sub, route, request.idempotencyKey);
      if (inFlight.has(scope)) {
        throw new ColonnadeError(
          'in_flight',
          'a request with this Idempotency-Key is still in progress: try again later',
        );
      }
      inFlight.add(scope);
      try {
        return await writeOrReplay(
          store,
          { scope, fingerprint: await kms.mac(request.bodySha256, request.call) },
          write,
          buildResponse,
        );
      } finally {
        inFlight.delete(scope);
      }
    },
  };
}

async function writeOrReplay<A extends object>(
  store: Pick<EstateStore, 'findSavedResponse'>,
  key: { scope: string; fingerprint: string },
  write: (buildReplayRow: BuildReplayRow) => Promise<IdempotentWrite>,
  buildResponse: (replayData: Value, tick: number) => Promise<A>,
): Promise<A & { replayed: boolean }> {
  const existing = await store.findSavedResponse(key.scope);
  if (existing !== undefined) {
    if (existing.fingerprint !== key.fingerprint) throw createMismatchError();
    return { ...(await buildResponse(existing.response, existing.tick)), replayed: true };
  }
  const expiresAtMs = Date.now() + LIMITS.idempotencyKeepMs;
  const { result, replayData } = await write((response) => ({ ...key, response, expiresAtMs }));
  // Another process got there first, so replay its response.
  if (result.replayed) return { ...(await buildResponse(result.response, result.tick)), replayed: true };
  return { ...(await buildResponse(replayData, result.clock.tick)), replayed: false };
}

function createMismatchError(): ColonnadeError {
  const reason = 'this Idempotency-Key was already used for a request with a different body';
  return new ColonnadeError('idempotency_mismatch', reason, { field: 'Idempotency-Key' });
}

/** Hashes the parts of an idempotency key to a fixed length. JSON keeps the boundaries between them unambiguous. */
function hashKeyScope(sub: string, route: string, key: string): string {
  return createHash('sha256')
    .update(JSON.stringify([sub, route, key]))
    .digest('hex');
}
