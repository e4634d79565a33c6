import { DAY_MS } from '@colonnade/contracts/time';

const TIME = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?Z$/u;
const UNITS_MS = { y: 365 * DAY_MS, d: DAY_MS, h: 3_600_000, m: 60_000, s: 1000 };

/** Formats a duration in the largest unit of which it has at least two, such as `90s` or `3h`. */
export function formatDuration(ms: number): string {
  const [unit, size] = Object.entries(UNITS_MS).find(([, unitMs]) => ms >= 2 * unitMs) ?? ['s', UNITS_MS.s];
  return `${Math.round(ms / size)}${unit}`;
}

/** Turns a time into `3m ago` or `in 30d`, and returns any other string unchanged. */
export function formatAge(text: string, now = Date.now()): string {
  const ms = TIME.test(text) ? now - Date.parse(text) : Number.NaN;
  if (Number.isNaN(ms)) return text;
  return ms < 0 ? `in ${formatDuration(-ms)}` : `${formatDuration(ms)} ago`;
}

export function truncateToSecond(time: string): string {
  return time.replace(/\.\d+Z$/u, 'Z');
}

/** Returns a phrase such as `3m ago by ann (2026-01-05T02:07:24Z)`, or undefined if there is no time. */
export function formatAgeAndTime(time: string | null | undefined, author?: string): string | undefined {
  if (!time) return undefined;
  return `${formatAge(time)}${author === undefined ? '' : ` by ${author}`} (${truncateToSecond(time)})`;
}
