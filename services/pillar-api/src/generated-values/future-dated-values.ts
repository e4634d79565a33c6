import { parseDurationMs } from '@colonnade/contracts';
import type { ExtendedDateGuard } from '@colonnade/service-kit/date-guard';
import { type GeneratedSlot, getMarkerTimeMs } from './slots.ts';

/** Returns when a value that was made in the future is due, or Infinity for any other value. */
export type FutureDatedValueSchedule = (slot: GeneratedSlot) => number;

/** Certificates are backdated by this much, so a smaller lead is harmless. */
export const TOLERATED_CLOCK_SKEW_MS = 300_000;

/**
 * A value is from the future after a jump ahead has been corrected, but also after a jump back, when replacing all
 * values would do harm. So a password keeps its rhythm, counted backward from when it was made. A certificate isn't
 * valid yet, and is replaced at once unless it is today's date that looks wrong.
 */
export function createFutureDatedValueSchedule(
  dateWatch: Pick<ExtendedDateGuard, 'isSetBack'>,
): FutureDatedValueSchedule {
  /** When this process first saw each future `made_at`. */
  const firstSeenMs = new Map<number, number>();
  return ({ valueMarker, source: { recipe } }) => {
    const nowMs = Date.now();
    const createdMs = getMarkerTimeMs(valueMarker, 'made_at') ?? 0;
    if (createdMs - nowMs <= TOLERATED_CLOCK_SKEW_MS) {
      firstSeenMs.delete(createdMs);
      return Infinity;
    }
    if (recipe.type === 'certificate') return dateWatch.isSetBack() ? Infinity : 0;
    if (recipe.every === undefined) return Infinity;
    const sinceMs = Math.min(firstSeenMs.get(createdMs) ?? nowMs, nowMs);
    firstSeenMs.set(createdMs, sinceMs);
    const everyMs = parseDurationMs(recipe.every);
    return sinceMs + ((createdMs - sinceMs) % everyMs || everyMs);
  };
}
