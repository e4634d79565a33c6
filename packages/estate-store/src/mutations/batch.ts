import { ColonnadeError } from '@colonnade/contracts/basics';
import type { Value } from '@colonnade/value';
import type { Clock, OutboxDraft, SavedResponseDraft } from '../records/bookkeeping.ts';
import { packValueAsText } from '../records/value-text.ts';
import { assertNoClosedKids, listKids } from '../rules/key-use.ts';
import { eraseKeptSecrets } from './kept-proposals.ts';
import {
  applyMutation,
  getPillarValue,
  getRecordKey,
  type Mutation,
  type PackedMutation,
  packMutation,
} from './mutations.ts';
import { writeTickWithProtectionCheck } from './protection-guard.ts';
import { saveChangeReason } from './record-history.ts';
import type { BatchHeader, Transaction, WriteHeader } from './transaction.ts';
import type { Packed } from './tx.ts';

export type WriteBatch = WriteHeader & {
  mutations: readonly Mutation[];
  events: readonly OutboxDraft[];
  idempotency?: SavedResponseDraft;
};

/**
 * The result of a write, or the saved response of an earlier write with the same idempotency scope and fingerprint.
 * Reusing a scope with a different fingerprint throws `idempotency_mismatch`.
 */
export type WriteBatchResult =
  { replayed: false; clock: Clock } | { replayed: true; clock: Clock; response: Value; tick: number };

/** A batch whose values are in stored form. */
export type PackedBatch = BatchHeader & {
  mutations: readonly PackedMutation[];
  /** The keys that encrypt the batch's values. */
  kids: readonly string[];
  answer: Packed<SavedResponseDraft> | undefined;
};

export function packEvents(events: readonly OutboxDraft[]): BatchHeader['events'] {
  return events.map(({ type, subject, data, trace }) => ({
    type,
    subject,
    data: packValueAsText(data),
    ...(trace && { trace }),
  }));
}

/**
 * Copies the batch into stored form, so that the caller can keep modifying its own objects.
 * @throws ColonnadeError `value_invalid` for a value that has no canonical text
 */
export function packBatch(batch: WriteBatch, packValue: (value: Value) => unknown): PackedBatch {
  const { mutations, events, by, atMs, idempotency, reason, clearance, basis } = batch;
  return {
    by,
    atMs,
    reason,
    clearance,
    basis,
    events: packEvents(events),
    kids: listKids(mutations.map(getPillarValue)),
    mutations: mutations.map((mutation) => packMutation(mutation, packValue)),
    answer: idempotency && { ...idempotency, response: packValueAsText(idempotency.response) },
  };
}

/**
 * Applies one batch in the open transaction: advances the tick, and writes the rows, versions, change keys, outbox rows
 * and saved response. If it throws, the caller must roll back.
 */
export async function applyBatch(transaction: Transaction, batch: PackedBatch): Promise<WriteBatchResult> {
  const { rows } = transaction;
  const { answer, mutations, kids } = batch;
  const savedResponse = answer && (await rows.get('answers', answer.scope));
  if (savedResponse !== undefined && savedResponse.expiresAtMs > Date.now()) {
    if (savedResponse.fingerprint !== answer?.fingerprint)
      throw new ColonnadeError('idempotency_mismatch', 'the idempotency key was used for another request');
    const { response, tick } = savedResponse;
    return { replayed: true, clock: await transaction.readClock(), response, tick };
  }
  checkShape(batch);
  if (kids.length > 0) assertNoClosedKids(kids, await transaction.readClosedKids());
  const clock = await writeTickWithProtectionCheck(transaction, batch, async (tx) => {
    for (const mutation of mutations) await applyMutation(tx, mutation);
    await eraseKeptSecrets(tx, mutations);
    await saveChangeReason(tx, batch.reason);
    if (answer !== undefined) await rows.put('answers', { ...answer, tick: tx.tick });
  });
  return { replayed: false, clock };
}

/** @throws ColonnadeError bad_request */
function checkShape({ mutations, events, answer }: PackedBatch): void {
  if (mutations.length === 0 && events.length === 0 && answer === undefined)
    throw new ColonnadeError('bad_request', 'the batch is empty');
  const seen = new Set<string>();
  for (const [index, mutation] of mutations.entries()) {
    const recordKey = getRecordKey(mutation);
    if (seen.has(recordKey)) {
      throw new ColonnadeError('bad_request', 'a record is changed twice in one batch', {
        field: `mutations.${index}`,
      });
    }
    seen.add(recordKey);
  }
}
