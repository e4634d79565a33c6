// What the bridge and Salt.Box's channel share: how a request is merged or refused.
import { type Call, ColonnadeError } from '@colonnade/contracts';
import type { MergeAnswer, MergeRequest } from './answer-merge.ts';
import { isDenial, type Refusal } from './audit-records.ts';
import { toBridgeError } from './bridge/messages.ts';
import type { ByteBudget, Reservation } from './byte-budget.ts';

export type Answering = {
  /** A request holds its reservation until Redis has the reply. */
  budget: ByteBudget;
  answer: (request: MergeRequest, call: Call, reservation: Reservation) => Promise<MergeAnswer>;
  /** Throws when the record is not stored. */
  recordRefusal: (refusal: Refusal) => Promise<void>;
};

/** What waits for a neighbour gives up a little earlier, so that its own error comes first. */
export const GUARD_MS = 20;

export function outOfTime(): ColonnadeError {
  return new ColonnadeError('unavailable', 'the pillar was not ready in time');
}

/**
 * Records a refusal. A denial is answered only after its record; if that fails, the caller gets only that error. Other
 * failures are answered at once, since the audit itself may be what failed.
 */
export async function onRecord(
  error: ColonnadeError,
  refused: Omit<Refusal, 'code' | 'reason'>,
  deps: Pick<Answering, 'recordRefusal'>,
): Promise<ColonnadeError> {
  const { code, message: reason } = toBridgeError(error);
  const recorded = deps.recordRefusal({ code, reason, ...refused });
  try {
    if (isDenial(code)) await recorded;
    else recorded.catch(() => undefined);
    return error;
  } catch (thrown) {
    return new ColonnadeError('unavailable', 'a refusal could not be recorded in the audit log', {
      cause: thrown,
    });
  }
}
