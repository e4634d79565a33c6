import { ColonnadeError } from '@colonnade/contracts/basics';
import type { Clock } from '../records/bookkeeping.ts';

/** The clock as a transaction sees it. Changes at or before `changesFloor` are no longer stored. */
export type ClockState = Clock & { changesFloor: number; isUnmigrated?: boolean };

/**
 * How far the clock jumps for a new incarnation. A backup is behind the estate that it was taken from, so without the
 * jump, the ticks and ETags issued after the backup would be reused for different contents.
 */
export const INCARNATION_JUMP = 2 ** 32;

/** Whether a record has stayed unchanged since the estate was last restored or copied. */
export const isFromEarlierIncarnation = ({ tick }: { tick: number }, clock: Clock): boolean =>
  clock.tick - tick >= INCARNATION_JUMP;

/** The default for how many ticks back a snapshot can report what changed. */
export const CHANGE_TICKS_KEPT = 10_000;

/** More changed keys than this are reported as `all`. */
export const MAX_CHANGED_KEYS = 10_000;

/**
 * A clock that went backward means that a backup was restored without a new incarnation. Its ticks would be reused for
 * different contents, and readers could not tell the difference.
 * @throws ColonnadeError unavailable
 */
export function assertClockNotRewound(previous: Clock | undefined, current: Clock): void {
  if (previous === undefined || previous.incarnation !== current.incarnation || previous.tick <= current.tick)
    return;
  throw new ColonnadeError('unavailable', "the estate's clock went back: a restore needs a new incarnation");
}

/**
 * Returns what changed after `since` if the clocks alone determine that, or undefined if the change list must be read.
 */
export function inferChangesFromClock(clock: ClockState, since: Clock | undefined): 'all' | [] | undefined {
  if (since === undefined || since.incarnation !== clock.incarnation) return 'all';
  if (since.tick < clock.changesFloor || since.tick > clock.tick) return 'all';
  return since.tick === clock.tick ? [] : undefined;
}
