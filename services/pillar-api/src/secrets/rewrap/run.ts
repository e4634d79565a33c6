import { startCall } from '@colonnade/contracts';
import type { EstateStore, RewrapProgress } from '@colonnade/estate-store';
import { pause } from '@colonnade/service-kit';
import type { JobRoundContext } from '@colonnade/service-kit/jobs';
import type { KmsClient } from '../../kms/kms.ts';
import type { Telemetry } from '../../telemetry.ts';
import { rewrapRows } from './step.ts';

/** The maximum number of values per step, which keeps each transaction to a few milliseconds. */
const STEP_ROWS = 100;
const KMS_BUDGET_MS = 10_000;
/** How often progress is saved. */
const SAVE_INTERVAL_MS = 1000;

export type RewrapPassDeps = JobRoundContext & {
  store: Pick<EstateStore, 'listSealed' | 'swapSealed' | 'writeRewrap'>;
  kms: Pick<KmsClient, 'rewrap' | 'check'>;
  telemetry: Pick<Telemetry, 'rewrapped' | 'rewrapValueFailed'>;
  /** The maximum number of values to rewrap per second. */
  perSecond: number;
};

/**
 * Makes one pass over the values under these key versions. A rewrapped value no longer matches, so an interrupted pass
 * can simply start over.
 * @returns the progress so far
 * @throws ColonnadeError `conflict` if another process took over | `kms_unavailable` | `unavailable`
 */
export async function rewrapAll(
  kids: readonly string[],
  progress: RewrapProgress,
  deps: RewrapPassDeps,
): Promise<RewrapProgress> {
  // Size the steps so that the pause after each is at most a second.
  const limit = Math.max(1, Math.min(STEP_ROWS, deps.perSecond));
  let currentProgress = progress;
  let savedAtMs = performance.now();
  for (const kid of kids) {
    for (let after: string | undefined; !deps.signal.aborted;) {
      const startedMs = performance.now();
      deps.checkLease();
      const page = await deps.store.listSealed(kid, { after, limit });
      const { swapped, failed } = await rewrapRows(page.rows, { ...deps, call: startCall(KMS_BUDGET_MS) });
      deps.telemetry.rewrapped({ swapped, failed: failed.length });
      for (const failure of failed) deps.telemetry.rewrapValueFailed({ ...failure, kid });
      currentProgress = {
        ...currentProgress,
        rewrapped: currentProgress.rewrapped + swapped,
        failed: currentProgress.failed + failed.length,
        updatedAtMs: Date.now(),
      };
      if (performance.now() - savedAtMs > SAVE_INTERVAL_MS) {
        await deps.store.writeRewrap(currentProgress);
        savedAtMs = performance.now();
      }
      after = page.next;
      if (after === undefined) break;
      const delayMs = (page.rows.length / deps.perSecond) * 1000 - (performance.now() - startedMs);
      if (delayMs > 0) await pause(delayMs, deps.signal);
    }
  }
  // Don't overwrite the progress of a process that has taken over.
  deps.checkLease();
  await deps.store.writeRewrap(currentProgress);
  return currentProgress;
}
