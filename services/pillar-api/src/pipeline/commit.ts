import { LIMITS } from '@colonnade/contracts';
import {
  type EstateStore,
  HeldError,
  type ImportChange,
  type ProtectionClearance,
  type WriteBatch,
} from '@colonnade/estate-store';
import { getCurrentTrace, withSpan } from '@colonnade/service-kit/spans';
import { getCurrentReason } from '../estate/audit-annotations.ts';
import type { CommittedWrite } from '../estate/estate.ts';
import { toHttpError } from '../estate/field-error.ts';
import {
  type ChangeEvaluation,
  type ChangeRequest,
  type EstateWrite,
  GENERATOR_AUTHOR,
} from '../estate/pipeline-types.ts';
import { writeWithReceipt } from '../estate/write-receipts.ts';
import { ENTRY_POINT_RULES } from './entry-points.ts';
import { withMembershipEvents } from './events.ts';
import { deletesCollection, openStage } from './stage.ts';

/**
 * Writes an outcome in one transaction, together with `extraWrite`.
 * @throws HeldError, and the store's other errors
 */
export async function commitChange(
  store: EstateStore,
  change: ChangeRequest,
  outcome: ChangeEvaluation,
  clearance: ProtectionClearance,
  extraWrite: EstateWrite = { mutations: [] },
): Promise<CommittedWrite> {
  const { actor, bulk, idempotency } = change;
  const { mutations, ruled } = outcome;
  const events = [...withMembershipEvents(change, outcome), ...(extraWrite.events ?? [])];
  const basis = clearance.isTrial ? undefined : outcome.basis;
  // In the history, only the lack of a reason distinguishes the generator from a user with the same name.
  const reason =
    actor.name === GENERATOR_AUTHOR && !ENTRY_POINT_RULES[change.door].isAutomatic
      ? 'Written by a user'
      : undefined;
  const batchFields = { by: actor.name, events, clearance, basis, reason };
  if (bulk === undefined && ruled.mutations.length <= LIMITS.batchPillars) {
    // A trial must not replay the response to an earlier request.
    const idempotencyField = idempotency === undefined || clearance.isTrial ? {} : { idempotency };
    const allMutations = [...extraWrite.mutations, ...mutations, ...ruled.mutations];
    return await writeBatch(store, { ...batchFields, ...idempotencyField, mutations: allMutations });
  }
  const stage = bulk?.stage ?? openStage(store);
  const ownsStage = stage !== bulk?.stage;
  try {
    if (ownsStage) await stage.add([...extraWrite.mutations, ...mutations]);
    // Keep mutations that may differ on a retry out of the caller's stage.
    const finalMutations = [
      ownsStage ? [] : extraWrite.mutations,
      ruled.mutations,
      mutations.filter(deletesCollection),
    ];
    const batch = stampBatch({
      ...batchFields,
      changes: stage.count(),
      last: finalMutations.flat() as ImportChange[],
    });
    return await writeWithReceipt({ mutations: bulk ? [] : mutations, clearance }, async (receipt) => {
      const { clock } = await store.applyImport(stage.id, { ...batch, ...receipt });
      return { replayed: false as const, clock, atMs: batch.atMs };
    });
  } catch (error) {
    if (ownsStage) await stage.drop();
    throw error;
  }
}

/** @throws the store's errors, with their fields named as in HTTP bodies */
export async function writeBatch(
  store: EstateStore,
  draft: Omit<WriteBatch, 'atMs'>,
): Promise<CommittedWrite> {
  try {
    return await withSpan('store write', { kind: 'client' }, async () => {
      // Stamp the batch here so that its events continue the trace under this span.
      const batch = stampBatch(draft);
      const result = await writeWithReceipt(batch, (receipt) => store.write({ ...batch, ...receipt }));
      return { ...result, atMs: batch.atMs };
    });
  } catch (error) {
    throw error instanceof HeldError ? error : toHttpError(error);
  }
}

function stampBatch<T extends Pick<WriteBatch, 'events' | 'reason'>>(batch: T) {
  const trace = getCurrentTrace();
  return {
    ...batch,
    events: trace === undefined ? batch.events : batch.events.map((event) => ({ ...event, trace })),
    atMs: Date.now(),
    reason: getCurrentReason() ?? batch.reason,
  };
}
