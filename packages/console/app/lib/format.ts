import { pluralize } from '@colonnade/contracts/plural';
import { DAY_MS } from '@colonnade/contracts/time';
import { signal } from '@preact/signals';

export const HOUR_MS = 3_600_000;

type Time = string | number;

/** Formats times in the browser's time zone. A string that is not a valid time is shown unchanged. */
function createTimeFormatter(options: Intl.DateTimeFormatOptions): (time: Time) => string {
  const { format } = new Intl.DateTimeFormat('en-GB', options);
  return (time) => (Number.isNaN(new Date(time).getTime()) ? String(time) : format(new Date(time)));
}

export const formatTimeOfDay = createTimeFormatter({ timeStyle: 'short' });
export const formatDay = createTimeFormatter({ day: 'numeric', month: 'short' });
export const formatDate = createTimeFormatter({ weekday: 'long', day: 'numeric', month: 'long' });
export const formatDateTime = createTimeFormatter({ dateStyle: 'medium', timeStyle: 'medium' });
const formatMonth = createTimeFormatter({ month: 'short', year: 'numeric' });
export const formatNumber = new Intl.NumberFormat('en-GB').format;

/** Shows the times in a message in the browser's time zone, except within a quoted command. */
export function withLocalTimes(text: string): string {
  return text.replaceAll(/"[^"]*"|\d{4}-\d\d-\d\dT[\d:.]+Z/gu, (match) =>
    match.startsWith('"') ? match : formatDateTime(match),
  );
}

/** Formats a time in the shortest unambiguous form: `02:41`, `3 Mar` or `Aug 2025`. */
export function formatShortTime(time: Time): string {
  const distanceMs = Math.abs(Date.now() - new Date(time).getTime());
  if (distanceMs < 20 * HOUR_MS) return formatTimeOfDay(time);
  return distanceMs < 300 * DAY_MS ? formatDay(time) : formatMonth(time);
}

const agoRevision = signal(0);

/** Renders every relative time again. */
export function refreshRelativeTimes(): void {
  agoRevision.value += 1;
}

/** Formats a relative time, such as `26 min ago`. */
export function formatAgo(time: Time): string {
  // Reading the signal subscribes the component that is rendering.
  void agoRevision.value;
  const ms = Date.now() - new Date(time).getTime();
  if (ms < 60_000) return 'just now';
  if (ms < HOUR_MS) return `${Math.floor(ms / 60_000)} min ago`;
  return ms < DAY_MS
    ? `${Math.floor(ms / HOUR_MS)} h ago`
    : `${formatCount(Math.floor(ms / DAY_MS), 'day')} ago`;
}

/** Formats a count, such as `1 minion` or `1,200 minions`. */
export function formatCount(count: number, noun: string): string {
  return `${formatNumber(count)} ${pluralize(count, noun)}`;
}

/** Formats a time for `<input type="datetime-local">`. */
export function toDateTimeLocalInput(time: Time | undefined): string {
  const date = new Date(time ?? Number.NaN);
  if (Number.isNaN(date.getTime())) return '';
  return new Date(date.getTime() - date.getTimezoneOffset() * 60_000).toISOString().slice(0, 16);
}

/** Converts the value of a `datetime-local` input to the API's format. Returns undefined if the input is empty. */
export function fromDateTimeLocalInput(text: string): string | undefined {
  return new Date(text).toJSON() ?? undefined;
}
