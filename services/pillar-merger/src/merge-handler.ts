// The code for merging or refusing a request, shared by the bridge and Salt.Box's channel.
import { type CallContext, ColonnadeError } from '@colonnade/contracts';
import { isDenial, type MergeRefusal } from './audit-records.ts';
import { toBridgeError } from './bridge/messages.ts';
import type { ByteBudget, Reservation } from './byte-budget.ts';
import type { MergeRequest, MergeResult } from './handle-merge.ts';

export type MergeHandler = {
  /** A request keeps its memory reservation until the reply is stored in Redis. */
  budget: ByteBudget;
  merge: (request: MergeRequest, call: CallContext, reservation: Reservation) => Promise<MergeResult>;
  /** Throws if the audit record cannot be stored. */
  recordRefusal: (refusal: MergeRefusal) => Promise<void>;
};

/**
 * Calls to other services time out this much earlier than the request itself, so that the master gets their more
 * specific error.
 */
export const TIMEOUT_MARGIN_MS = 20;

export function createMergeTimeoutError(): ColonnadeError {
  return new ColonnadeError('unavailable', 'the pillar was not ready in time');
}

/**
 * Audits a refusal and returns the error to send. A denial waits for its audit record, and becomes `unavailable` if the
 * record cannot be stored. Other failures don't wait, because the audit stream itself may be the problem.
 */
export async function auditRefusal(
  error: ColonnadeError,
  context: Omit<MergeRefusal, 'code' | 'reason'>,
  deps: Pick<MergeHandler, 'recordRefusal'>,
): Promise<ColonnadeError> {
  const { code, message: reason } = toBridgeError(error);
  const recorded = deps.recordRefusal({ code, reason, ...context });
  try {
    if (isDenial(code)) await recorded;
    else recorded.catch(() => undefined);
    return error;
  } catch (error) {
    return new ColonnadeError('unavailable', 'a refusal could not be recorded in the audit log', {
      cause: error,
    });
  }
}
