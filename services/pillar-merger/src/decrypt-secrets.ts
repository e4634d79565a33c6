import {
  type CallContext,
  ColonnadeError,
  type ErrorCode,
  getSealedPart,
  hasEncMarker,
  type kmsDecryptForMerger,
  LIMITS,
  restoreKeyOrder,
  toColonnadeError,
} from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import { type LayeredPillarKey, needsDecryption } from '@colonnade/merge';
import { toCanonicalBytes, type Value } from '@colonnade/value';
import type { z } from 'zod';

type OpenRequest = z.output<typeof kmsDecryptForMerger.request>;
type OpenItem = OpenRequest['items'][number];
/** Asks crypto-kms to decrypt one batch. */
export type RequestDecryption = (
  request: OpenRequest,
  call: CallContext,
) => Promise<z.output<typeof kmsDecryptForMerger.response>>;

/** The master and minion of a merge. The KMS checks the token itself. */
export type SecretRequester = { token: string; master: string; minionId: string };

/** Room for a request's token and envelope. */
const FRAME_BYTES = 16 * 1024;

/** Returns only the secrets that the minion receives, so that overridden ones stay encrypted. */
export function listSecretRecords(keys: readonly LayeredPillarKey[]): readonly PillarRecord[] {
  const secrets: PillarRecord[] = [];
  for (const { layers } of keys)
    for (const record of layers) if (needsDecryption(record)) secrets.push(record);
  return secrets;
}

/**
 * Decrypts secrets, without calling crypto-kms if there are none.
 * @throws ColonnadeError `kms_unavailable` or `kms_refused` if any value cannot be decrypted
 */
export async function decryptSecrets(
  secrets: readonly PillarRecord[],
  requester: SecretRequester,
  requestDecryption: RequestDecryption,
  call: CallContext,
): Promise<ReadonlyMap<PillarRecord, Value>> {
  const decryptedValues = new Map<PillarRecord, Value>();
  const batches = splitBatches(secrets.map((record) => ({ record, item: toKmsItem(record) })));
  await Promise.all(
    batches.map(async (batch) => {
      const values = await decryptBatch(
        batch.map(({ item }) => item),
        requester,
        requestDecryption,
        call,
      );
      batch.forEach(
        ({ record }, i) =>
          void decryptedValues.set(record, restoreKeyOrder(values[i] as Value, record.value)),
      );
    }),
  );
  return decryptedValues;
}

async function decryptBatch(
  items: readonly OpenItem[],
  requester: SecretRequester,
  requestDecryption: RequestDecryption,
  call: CallContext,
): Promise<readonly Value[]> {
  const request = {
    token: requester.token,
    master: requester.master,
    minion_id: requester.minionId,
    items: [...items],
  };
  const reply = await requestDecryption(request, call).catch((error) => {
    throw toKmsError(toColonnadeError(error));
  });
  if (reply.items.length !== items.length) {
    throw new ColonnadeError('kms_refused', 'crypto-kms answered with the wrong number of items');
  }
  return reply.items.map((item) => {
    if (item.ok) return item.result;
    throw toKmsError(new ColonnadeError(item.error.code as ErrorCode, item.error.message));
  });
}

const TRANSIENT_CODES: ReadonlySet<ErrorCode> = new Set([
  'bus_unavailable',
  'unavailable',
  'kms_unavailable',
  'overloaded',
  'rate_limited',
  'expired',
]);

/** Maps transient errors to `kms_unavailable` and all others to `kms_refused`. The message keeps the original code. */
export function toKmsError(error: ColonnadeError): ColonnadeError {
  // The fault lies with a NATS setting, which the message names.
  if (error.reason === 'over_max_payload') return error;
  const code = TRANSIENT_CODES.has(error.code) ? 'kms_unavailable' : 'kms_refused';
  return new ColonnadeError(code, `crypto-kms could not decrypt the secrets: ${error.code}`, {
    cause: error,
  });
}

/** Stored records are immutable, so each maps to one item, which the bus serializes only once. */
const itemCache = new WeakMap<PillarRecord, OpenItem>();

/**
 * Converts a secret to crypto-kms's format.
 * @throws ColonnadeError `kms_refused` if it is not encrypted
 */
export function toKmsItem(record: PillarRecord): OpenItem {
  const item = itemCache.get(record) ?? buildKmsItem(record);
  itemCache.set(record, item);
  return item;
}

function buildKmsItem(record: PillarRecord): OpenItem {
  if (!hasEncMarker(record.value)) {
    throw new ColonnadeError('kms_refused', 'a secret is not stored in encrypted form');
  }
  const { tgtType, tgtId, pillarenv, name } = record;
  return {
    context: { tgt_type: tgtType, tgt_id: tgtId, pillarenv, name },
    enc: getSealedPart(record.value),
  };
}

/**
 * Splits entries by both the item limit and the byte limit. Plaintext is shorter than ciphertext, so the responses fit
 * too.
 */
export function splitBatches<T extends { item: OpenItem }>(entries: readonly T[]): readonly T[][] {
  const batches: T[][] = [];
  let bytes = Number.POSITIVE_INFINITY;
  for (const entry of entries) {
    const size = estimateItemBytes(entry.item);
    const lastBatch = batches.at(-1);
    if (
      lastBatch === undefined ||
      lastBatch.length >= LIMITS.kmsBatchItems ||
      bytes + size > LIMITS.kmsBatchBytes
    ) {
      batches.push([entry]);
      bytes = FRAME_BYTES + size;
    } else {
      lastBatch.push(entry);
      bytes += size;
    }
  }
  return batches;
}

function estimateItemBytes({ context, enc }: OpenItem): number {
  const contextLength = context.tgt_id.length + context.pillarenv.length + context.name.length;
  return measureCiphertext(enc) + MAX_JSON_BYTES_PER_UNIT * contextLength + ITEM_FRAME_BYTES;
}

const MAX_JSON_BYTES_PER_UNIT = 6;
const ITEM_FRAME_BYTES = 256;

/** Stored records are immutable, so each ciphertext is measured only once. */
const sizeCache = new WeakMap<object, number>();

function measureCiphertext(enc: Value): number {
  if (typeof enc !== 'object' || enc === null) return 0;
  const bytes = sizeCache.get(enc) ?? toCanonicalBytes(enc).length;
  sizeCache.set(enc, bytes);
  return bytes;
}
