import { CLOCK_JUMP_LIMITS, ColonnadeError, type DateJump } from '@colonnade/contracts';
import { startJob } from '../jobs/job.ts';
import type { Logger } from '../telemetry.ts';
import {
  advanceLastSeenDate,
  formatLastSeenDate,
  type LastSeenDate,
  parseLastSeenDate,
  resumeLastSeenDate,
} from './last-seen-date.ts';
import type { LastSeenDateStore } from './store.ts';

/** Keeps a wrong date from deleting anything. */
export type DateGuard = {
  /**
   * Returns the time to judge ages by, or undefined until the date has held for a day after a jump. Use this result
   * instead of `Date.now()`, which may jump in the middle of a long deletion.
   */
  trustedNowMs(): number | undefined;
};

export type ExtendedDateGuard = DateGuard & {
  /** Returns the date without any recent jump ahead. It suits the rare work that can't wait, such as making room. */
  earliestNowMs(): number;
  /** Whether the date is behind the last trusted one. Correcting a recent jump ahead doesn't count. */
  isSetBack(): boolean;
};

export type RunningDateGuard = ExtendedDateGuard & AsyncDisposable & { vitals(): { date_jump?: DateJump } };

const CHECK_INTERVAL_MS = 5000;
/** A restart forgets up to this much of the time that has been waited. */
const SAVE_INTERVAL_MS = 600_000;

/** @throws ColonnadeError if the date is kept in a store that is unavailable */
export async function startDateGuard(
  storage: LastSeenDateStore,
  logger: Pick<Logger, 'warn'>,
): Promise<RunningDateGuard> {
  const line = await storage.read().catch((err: unknown) => {
    if (err instanceof ColonnadeError) throw err;
    logger.warn({ err }, "the date of the last run could not be read, so today's date is trusted");
  });
  const updateMark = createDateTracker(parseLastSeenDate(line ?? ''));
  let saved: LastSeenDate = { seenMs: Number.NEGATIVE_INFINITY };
  const job = startJob({
    everyMs: CHECK_INTERVAL_MS,
    async run() {
      const mark = updateMark();
      const hasChanged = mark.jump?.by_ms !== saved.jump?.by_ms;
      if (!hasChanged && Math.abs(mark.seenMs - saved.seenMs) < SAVE_INTERVAL_MS) return;
      await storage.write(formatLastSeenDate(mark));
      saved = mark;
      if (hasChanged && mark.jump)
        logger.warn(mark.jump, 'the date has jumped, so deletion by age is paused');
    },
    logFailure: (err) => logger.warn({ err }, 'the date could not be saved for the next start'),
    logsOnce: true,
  });
  await job.idle();
  return {
    trustedNowMs() {
      const { seenMs, jump } = updateMark();
      return jump === undefined ? seenMs : undefined;
    },
    earliestNowMs() {
      const { seenMs, jump } = updateMark();
      return seenMs - Math.max(0, jump?.net_ms ?? 0);
    },
    isSetBack: () => (updateMark().jump?.net_ms ?? 0) < -CLOCK_JUMP_LIMITS.jumpMs,
    vitals() {
      const { jump } = updateMark();
      return jump === undefined ? {} : { date_jump: jump };
    },
    [Symbol.asyncDispose]: job.stop,
  };
}

/** Returns a function that reads both clocks and updates the mark. */
function createDateTracker(previous: LastSeenDate | undefined): () => LastSeenDate {
  let mark = resumeLastSeenDate(previous ?? { seenMs: Date.now() }, Date.now());
  let checkedAtMs = Math.round(performance.now());
  return () => {
    const atMs = Math.round(performance.now());
    mark = advanceLastSeenDate(mark, Date.now(), atMs - checkedAtMs);
    checkedAtMs = atMs;
    return mark;
  };
}
