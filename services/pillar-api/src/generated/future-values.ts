import { durationMs } from '@colonnade/contracts';
import type { DateWatch } from '@colonnade/service-kit/date-guard';
import { type Slot, timeIn } from './slots.ts';

/** Returns when a value that was made in the future is due, or Infinity for any other value. */
export type FutureSchedule = (slot: Slot) => number;

/** Certificates are backdated by this much, so a smaller lead is harmless. */
export const HARMLESS_LEAD_MS = 300_000;

/**
 * A value is from the future after a jump ahead has been corrected, but also after a jump back, when replacing all
 * values would do harm. So a password keeps its rhythm, counted backward from when it was made. A certificate isn't
 * valid yet, and is replaced at once unless it is today's date that looks wrong.
 */
export function createFutureSchedule(date: Pick<DateWatch, 'isSetBack'>): FutureSchedule {
  /** When this process first saw each future `made_at`. */
  const noticed = new Map<number, number>();
  return ({ held, source: { recipe } }) => {
    const [nowMs, madeMs = 0] = [Date.now(), timeIn(held, 'made_at')];
    if (madeMs - nowMs <= HARMLESS_LEAD_MS) {
      noticed.delete(madeMs);
      return Infinity;
    }
    if (recipe.type === 'certificate') return date.isSetBack() ? Infinity : 0;
    if (recipe.every === undefined) return Infinity;
    const sinceMs = Math.min(noticed.get(madeMs) ?? nowMs, nowMs);
    noticed.set(madeMs, sinceMs);
    const everyMs = durationMs(recipe.every);
    return sinceMs + ((madeMs - sinceMs) % everyMs || everyMs);
  };
}
