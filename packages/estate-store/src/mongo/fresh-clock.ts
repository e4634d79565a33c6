import { withTimeout } from '@colonnade/service-kit/scheduling';
import { MongoError } from 'mongodb';
import { type MongoClockState, readClock, readNewestClock } from './clock.ts';
import type { Connection } from './connection.ts';
import { isTimeLimitExceeded } from './errors.ts';
import { createTermCheck, type LogPosition } from './term.ts';

/**
 * Reads a clock that includes every write acknowledged before the call.
 * @throws ColonnadeError, or the driver's error
 */
export type FreshClockReader = () => Promise<MongoClockState>;

/** A read waits for the members as long as the last linearizable read took, within these bounds. */
const MIN_WAIT_MS = 10;
const MAX_WAIT_MS = 100;
/** How long the members are left alone after they disagreed or failed. */
const REST_MS = 1000;

/**
 * Gives the same result as `readNewestClock`, without its replicated write whenever the members confirm the primary's
 * term. Time only decides which of the two ways is used.
 */
export function createFreshClockReader(connection: Connection): FreshClockReader {
  const findPosition = createPositionFinder(connection);
  let last: { position: LogPosition; clock: MongoClockState } | undefined;
  let waitMs = MAX_WAIT_MS;
  return async () => {
    const position = await findPosition(waitMs);
    if (position !== undefined) {
      if (last?.position.term === position.term && last.position.time.equals(position.time))
        return last.clock;
      const clock = await readClockAfter(connection, position);
      if (clock !== undefined) {
        last = { position, clock };
        return clock;
      }
    }
    const startedMs = performance.now();
    const clock = await readNewestClock(connection);
    waitMs = Math.min(Math.max(performance.now() - startedMs, MIN_WAIT_MS), MAX_WAIT_MS);
    return clock;
  };
}

/**
 * Waits for the term check only while it has been succeeding in time. Otherwise one check at a time runs in the
 * background, so a slow, hung or missing member delays only the reads that discover it.
 */
function createPositionFinder({
  witnesses,
}: Connection): (waitMs: number) => Promise<LogPosition | undefined> {
  const checkTerm = createTermCheck(witnesses.ask);
  let isWorthWaiting = false;
  let running = 0;
  let restUntilMs = 0;
  const runCheck = async (waitMs: number) => {
    const startedMs = performance.now();
    running += 1;
    const result = await checkTerm().catch(() => 'doubtful' as const);
    running -= 1;
    if (result === 'doubtful') restUntilMs = performance.now() + REST_MS;
    const position = typeof result === 'string' ? undefined : result;
    isWorthWaiting = position !== undefined && performance.now() - startedMs <= waitMs;
    return position;
  };
  return async (waitMs) => {
    if (!witnesses.areKnown()) return undefined;
    if (!isWorthWaiting) {
      if (running === 0 && performance.now() >= restUntilMs) void runCheck(waitMs);
      return undefined;
    }
    return await withTimeout(runCheck(waitMs), waitMs, () => new Error('late')).catch(() => {
      isWorthWaiting = false;
      return undefined;
    });
  };
}

/**
 * Reads the committed clock once the majority has reached a position.
 * @returns undefined if MongoDB failed before the time limit
 */
async function readClockAfter(
  { client, tables, limit }: Connection,
  { time }: LogPosition,
): Promise<MongoClockState | undefined> {
  await using session = client.startSession({ causalConsistency: true });
  session.advanceOperationTime(time);
  // The driver writes the time into the read concern object, so the session must not use the client's shared one.
  const queryOptions = { session, readConcern: { level: 'majority' }, ...limit } as const;
  try {
    return await readClock(tables, queryOptions);
  } catch (error) {
    // A linearizable read would wait for the same majority, and double the time limit.
    if (error instanceof MongoError && !isTimeLimitExceeded(error)) return undefined;
    throw error;
  }
}
