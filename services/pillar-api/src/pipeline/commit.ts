import { ColonnadeError, LIMITS } from '@colonnade/contracts';
import {
  type Clearance,
  type EstateStore,
  HeldError,
  type ImportChange,
  type WriteBatch,
} from '@colonnade/estate-store';
import { inSpan } from '@colonnade/service-kit/spans';
import type { Written } from '../estate/estate.ts';
import { withTrace } from '../estate/outbox-trace.ts';
import { type Change, GENERATOR, type Outcome, type Write } from '../estate/pipeline-types.ts';
import { currentReason } from '../estate/reasons.ts';
import { DOORS } from './doors.ts';
import { withRuledEvents } from './events.ts';
import { deletesCollection, openStage } from './stage.ts';

/**
 * Writes an outcome in one transaction, together with `also`.
 * @throws HeldError, and the store's other errors
 */
export async function commit(
  store: EstateStore,
  change: Change,
  outcome: Outcome,
  clearance: Clearance,
  also: Write = { mutations: [] },
): Promise<Written> {
  const { actor, bulk, idempotency } = change;
  const { mutations, ruled } = outcome;
  const events = [...withRuledEvents(change, outcome), ...(also.events ?? [])];
  const basis = clearance.isTrial ? undefined : outcome.basis;
  // In the history, only the lack of a reason distinguishes the generator from a user with the same name.
  const reason =
    actor.name === GENERATOR && !DOORS[change.door].isAutomatic ? 'Written by a user' : undefined;
  const head = { by: actor.name, events, clearance, basis, reason };
  if (bulk === undefined && ruled.mutations.length <= LIMITS.batchPillars) {
    // A trial must not replay the response to an earlier request.
    const kept = idempotency === undefined || clearance.isTrial ? {} : { idempotency };
    const all = [...also.mutations, ...mutations, ...ruled.mutations];
    return await writeBatch(store, { ...head, ...kept, mutations: all });
  }
  const stage = bulk?.stage ?? openStage(store);
  const isOwn = stage !== bulk?.stage;
  try {
    if (isOwn) await stage.add([...also.mutations, ...mutations]);
    // Keep mutations that may differ on a retry out of the caller's stage.
    const last = [isOwn ? [] : also.mutations, ruled.mutations, mutations.filter(deletesCollection)];
    const batch = stamped({ ...head, changes: stage.count(), last: last.flat() as ImportChange[] });
    return { replayed: false, clock: (await store.applyImport(stage.id, batch)).clock, atMs: batch.atMs };
  } catch (thrown) {
    if (isOwn) await stage.drop();
    throw thrown;
  }
}

/** @throws the store's errors, with their fields named as in HTTP bodies */
export async function writeBatch(store: EstateStore, draft: Omit<WriteBatch, 'atMs'>): Promise<Written> {
  try {
    return await inSpan('store write', { kind: 'client' }, async () => {
      // Stamp the batch here so that its events continue the trace under this span.
      const batch = stamped(draft);
      return { ...(await store.write(batch)), atMs: batch.atMs };
    });
  } catch (thrown) {
    throw thrown instanceof HeldError ? thrown : asHttpError(thrown);
  }
}

function stamped<T extends Pick<WriteBatch, 'events' | 'reason'>>(batch: T) {
  return {
    ...batch,
    events: withTrace(batch.events),
    atMs: Date.now(),
    reason: currentReason() ?? batch.reason,
  };
}

/**
 * Converts field names (`parentId` → `parent_id`). If the body refers to a missing record, the status is 422 rather
 * than 404.
 */
function asHttpError(thrown: unknown): unknown {
  if (!(thrown instanceof ColonnadeError) || thrown.field === undefined) return thrown;
  const field = thrown.field.replace(/[A-Z]/gu, (c) => `_${c.toLowerCase()}`);
  const code = thrown.code === 'not_found' || thrown.code === 'bad_request' ? 'unprocessable' : thrown.code;
  return new ColonnadeError(code, `${field}: ${thrown.message}`, { field, cause: thrown });
}
