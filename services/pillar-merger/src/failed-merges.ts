import { ColonnadeError, clipText, LIMITS, startCall, type Vitals } from '@colonnade/contracts';
import { type PillarenvPolicy, planMerge } from '@colonnade/merge';
import type { MergeRequest } from './answer-merge.ts';
import type { Answering } from './answering.ts';
import type { EstateCache } from './estate-cache.ts';

type Merge = Pick<MergeRequest, 'master' | 'minionId' | 'pillarenv'>;
type Failure = { merge: Merge; cause: string; atMs: number; inputs?: string | undefined };

/** The merges that failed because of their data, for `colonnade health`. Outages and denials don't count. */
export type FailedMerges = {
  /** Wraps `answering` to track the outcome of each merge. */
  watch(answering: Answering): Answering;
  /** Returns the current failures, after dropping those whose pillars have changed since they failed. */
  list(): Promise<NonNullable<Vitals['failed_merges']>>;
};

/**
 * Failures are forgotten after a day, because the merge may have succeeded on another merger, for example after a key
 * was restored.
 */
const KEPT_MS = 86_400_000;
/** pillar-api waits one second for the vitals. */
const READ_MS = 500;
const TEXT_CHARS = 300;

export function createFailedMerges(
  estate: Pick<EstateCache, 'read'>,
  policy: PillarenvPolicy,
  nowMs: () => number = Date.now,
): FailedMerges {
  const failures = new Map<string, Failure>();
  const keyOf = ({ master, minionId, pillarenv }: Merge) => JSON.stringify([master, minionId, pillarenv]);

  /**
   * Returns the versions of a merge's pillars: empty if the merge can no longer be requested, or undefined if the store
   * is down.
   */
  async function readInputs(merge: Merge): Promise<string | undefined> {
    try {
      const { result } = await estate.read(startCall(READ_MS), (view) =>
        planMerge(view, { ...merge, tokenId: undefined }, policy),
      );
      if (result.kind !== 'merged') return '';
      const pillars = [...result.merged.values()].flatMap(({ winner, overrode }) => [winner, ...overrode]);
      return JSON.stringify(pillars.map(({ pid, tick }) => [pid, tick]));
    } catch (thrown) {
      return thrown instanceof ColonnadeError && thrown.retryable ? undefined : '';
    }
  }

  function note({ master, minionId, pillarenv }: Merge, cause: string): void {
    const merge = { master, minionId, pillarenv };
    if (failures.size >= LIMITS.failedMerges && !failures.has(keyOf(merge))) return;
    const failure: Failure = { merge, cause, atMs: nowMs() };
    failures.set(keyOf(merge), failure);
    void hasEnded(failure);
  }

  /** Whether a failure has expired or its inputs have changed. The first call saves the inputs for later comparison. */
  async function hasEnded(failure: Failure): Promise<boolean> {
    if (nowMs() - failure.atMs > KEPT_MS) return true;
    const inputs = await readInputs(failure.merge);
    failure.inputs ??= inputs;
    return inputs === '' || (inputs !== undefined && inputs !== failure.inputs);
  }

  return {
    watch: ({ budget, answer, recordRefusal }) => ({
      budget,
      async answer(request, call, reservation) {
        try {
          const merged = await answer(request, call, reservation);
          if (failures.size > 0) failures.delete(keyOf(request));
          return merged;
        } catch (thrown) {
          if (isDataFault(thrown)) note(request, thrown.message);
          throw thrown;
        }
      },
      recordRefusal(refusal) {
        // An oversized pillar is detected only when its reply is serialized, so it shows up here as a refusal.
        const { code, reason, master, minionId, pillarenv } = refusal;
        if (code === 'too_large' && minionId !== undefined && pillarenv !== undefined)
          note({ master, minionId, pillarenv }, reason);
        return recordRefusal(refusal);
      },
    }),
    async list() {
      const checks = [...failures].map(async ([key, failure]) => {
        if ((await hasEnded(failure)) && failures.get(key) === failure) failures.delete(key);
      });
      await Promise.all(checks);
      return Array.from(failures.values(), ({ merge, cause }) => ({
        master: merge.master,
        minion: merge.minionId,
        pillarenv: clipText(merge.pillarenv, TEXT_CHARS),
        cause: clipText(cause, TEXT_CHARS),
      }));
    },
  };
}

/** True for a marker that cannot be resolved or a secret that cannot be decrypted. */
function isDataFault(thrown: unknown): thrown is ColonnadeError {
  if (!(thrown instanceof ColonnadeError)) return false;
  const { code } =
    thrown.code === 'kms_refused' && thrown.cause instanceof ColonnadeError ? thrown.cause : thrown;
  return code === 'value_invalid' || code === 'decrypt_failed' || code === 'kid_unknown';
}
