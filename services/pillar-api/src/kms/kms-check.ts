import {
  type CallContext,
  ColonnadeError,
  type DecryptContext,
  formatQuantity,
  getSealedPart,
  type kmsCheckDecryptable,
  LIMITS,
  type PillarContext,
} from '@colonnade/contracts';
import { toCanonicalBytes, type Value } from '@colonnade/value';
import type { z } from 'zod';

/** Leaves room for the envelope around a batch's items. */
const CHUNK_BYTES = LIMITS.kmsBatchBytes - 256 * 1024;

/** An encrypted value and the context in which it must decrypt. */
export type SealedValue = { context: PillarContext; value: Value };

type KmsChecker = {
  check(
    message: z.output<typeof kmsCheckDecryptable.request>,
    call: CallContext,
  ): Promise<z.output<typeof kmsCheckDecryptable.response>>;
};

export function toWireContext(context: PillarContext): DecryptContext {
  const { tgtType, tgtId, pillarenv, name } = context;
  return { tgt_type: tgtType, tgt_id: tgtId, pillarenv, name };
}

/**
 * Finds the values that cannot be decrypted in their context, because the key differs or they were altered.
 * @returns their indexes in `values`
 * @throws ColonnadeError `kms_unavailable` | `key_not_configured`
 */
export async function findUndecryptable(
  kms: KmsChecker,
  values: readonly SealedValue[],
  call: CallContext,
): Promise<ReadonlySet<number>> {
  const failedIndexes = new Set<number>();
  let index = 0;
  for (const chunk of splitIntoChunks(values)) {
    const items = chunk.map(({ context, value }) => ({
      context: toWireContext(context),
      enc: getSealedPart(value),
    }));
    const reply = await kms.check({ items }, call);
    assertItemCount(reply.items, chunk);
    for (const item of reply.items) {
      if (!item.ok && item.error.code === 'key_not_configured')
        throw new ColonnadeError(item.error.code, item.error.message);
      if (!item.ok) failedIndexes.add(index);
      index += 1;
    }
  }
  return failedIndexes;
}

/**
 * Checks that encrypted values can be decrypted before they are stored. Otherwise, a broken value would go unnoticed
 * until it was needed.
 * @throws ColonnadeError `kms_unavailable`, in which case nothing may be stored; a retry may reach a healthy process
 */
export async function requireDecryptable(
  kms: KmsChecker,
  sealed: readonly SealedValue[],
  call: CallContext,
): Promise<void> {
  const failedIndexes = await findUndecryptable(kms, sealed, call);
  if (failedIndexes.size === 0) return;
  throw new ColonnadeError(
    'kms_unavailable',
    `crypto-kms encrypted ${failedIndexes.size} of ${formatQuantity(sealed.length, 'value')} that it cannot decrypt again; nothing is stored`,
  );
}

/** @throws ColonnadeError `internal` */
export function assertItemCount(replyItems: readonly unknown[], requestItems: readonly unknown[]): void {
  if (replyItems.length === requestItems.length) return;
  throw new ColonnadeError('internal', 'crypto-kms returned the wrong number of items');
}

/** Splits items into chunks that each fit in one message. */
export function* splitIntoChunks<T extends { value: Value }>(items: readonly T[]): Generator<T[]> {
  let chunk: T[] = [];
  let bytes = 0;
  for (const item of items) {
    const size = toCanonicalBytes(item.value).length;
    if (chunk.length > 0 && (bytes + size > CHUNK_BYTES || chunk.length === LIMITS.kmsBatchItems)) {
      yield chunk;
      chunk = [];
      bytes = 0;
    }
    chunk.push(item);
    bytes += size;
  }
  if (chunk.length > 0) yield chunk;
}
