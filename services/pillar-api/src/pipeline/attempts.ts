// Decides whether a change starts over after another write lands between its checks and its commit.

import { ColonnadeError, getErrorDetails } from '@colonnade/contracts';
import type { CommittedWrite, Estate } from '../estate/estate.ts';
import { type ChangeEvaluation, type ChangeRequest, NoEmergency } from '../estate/pipeline-types.ts';
import { buildMembershipWrite, isOutdatedError } from '../minions/membership/reconcile.ts';
import type { ClockCache } from './clock.ts';
import { getEntryPointRules } from './entry-points.ts';
import type { RetryLocks } from './retry-locks.ts';
import { deletesCollection } from './stage.ts';

type Deps = { clock: ClockCache; retryLocks: RetryLocks; maxMutations: number };

const MAX_ATTEMPTS = 20;
const RETRY_BUDGET_MS = 60_000;
/** Starting with this attempt, commit first and update the rule-based memberships afterward. */
const DEFER_FROM_ATTEMPT = 5;

export function startCommitAttempts(
  { clock, retryLocks, maxMutations }: Deps,
  changeSource: Parameters<Estate['submit']>[0],
) {
  const deadlineMs = performance.now() + RETRY_BUDGET_MS;
  const isRebuilt = typeof changeSource === 'function';
  let lock: Disposable | undefined;
  let attemptCount = 0;
  let isOrdinary = false;

  /** Whether rule-based memberships wait until after the commit, because they keep changing or don't fit in it. */
  function shouldDeferMemberships({ bulk }: ChangeRequest, { mutations, ruled }: ChangeEvaluation): boolean {
    if (ruled.mutations.length === 0 || mutations.some(deletesCollection)) return false;
    const count = (bulk?.stage?.count() ?? mutations.length) + ruled.mutations.length;
    return attemptCount >= DEFER_FROM_ATTEMPT || count > maxMutations;
  }

  return {
    /** `isRepeat` means that an earlier attempt had the same mutations. */
    async next(): Promise<{ change: ChangeRequest; isRepeat: boolean }> {
      attemptCount += 1;
      const change = isRebuilt ? await changeSource() : changeSource;
      const isRepeat = !isRebuilt && attemptCount > 1;
      if (!isOrdinary) return { change, isRepeat };
      const previewed = isRepeat ? change.previewed : undefined;
      return { change: { ...change, actor: { ...change.actor, way: 'write' }, previewed }, isRepeat };
    },

    /** @returns undefined if the change should start over */
    async commit(
      change: ChangeRequest,
      outcome: ChangeEvaluation,
      write: (change: ChangeRequest, outcome: ChangeEvaluation) => Promise<CommittedWrite>,
    ): Promise<CommittedWrite | undefined> {
      const { basis } = outcome;
      if (basis !== undefined && lock === undefined) await retryLocks.waitForConflicts(basis);
      const committed = shouldDeferMemberships(change, outcome)
        ? { ...outcome, ruled: buildMembershipWrite([]) }
        : outcome;
      try {
        const result = await write(change, committed);
        clock.record(result.clock);
        lock?.[Symbol.dispose]();
        return result;
      } catch (error) {
        if (error instanceof NoEmergency) {
          isOrdinary = true;
          return undefined;
        }
        const canRetry =
          (isRebuilt && isConcurrentWriteError(error)) || canRetryUnchanged(change, committed, error);
        if (!canRetry || attemptCount >= MAX_ATTEMPTS || performance.now() > deadlineMs) throw error;
        if (basis === undefined || !isRaceError(error)) return undefined;
        lock ??= await retryLocks.acquire(basis);
        await clock.read();
        return undefined;
      }
    },

    [Symbol.dispose]: () => lock?.[Symbol.dispose](),
  };
}

function isRaceError(error: unknown): boolean {
  return getErrorDetails(error, 'raced') !== undefined;
}

/** Whether another write has changed or created a record since the change was built. */
function isConcurrentWriteError(error: unknown): boolean {
  if (!(error instanceof ColonnadeError)) return false;
  return error.code === 'precondition_failed' || error.code === 'already_exists' || isRaceError(error);
}

/** Whether the same mutations might succeed after the pipeline completes and checks them again. */
function canRetryUnchanged(change: ChangeRequest, { ruled }: ChangeEvaluation, error: unknown): boolean {
  // A proposal must be planned again, because its approvals are tied to its effects.
  if (change.proposal !== undefined) return false;
  return (
    isRaceError(error) ||
    (!getEntryPointRules(change).keepsMembers && ruled.mutations.length > 0 && isOutdatedError(error))
  );
}
