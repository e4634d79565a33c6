import { DAY_MS } from '@colonnade/contracts/time';
import type { Value, ValueObject } from '@colonnade/value';
import { z } from 'zod';
import { usageError } from '../errors.ts';

const UNIT_MS: Readonly<Record<string, number>> = {
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: DAY_MS,
  w: 604_800_000,
};

const zInstant = z.union([
  z.iso.date(),
  z.iso.datetime({ offset: true }),
  z.iso.datetime({ offset: true, precision: z.TimePrecision.Minute }),
]);

/**
 * Parses a date, which means midnight UTC, or a time with its zone into epoch milliseconds. Returns NaN for anything
 * else, so the result never depends on this machine's time zone.
 */
function parseInstant(text: string): number {
  // RFC 3339 also allows lowercase letters, and a space before the time.
  const iso = text.toUpperCase().replace(' ', 'T');
  return zInstant.safeParse(iso).success ? Date.parse(iso) : Number.NaN;
}

/**
 * Converts a user-supplied time to RFC 3339 in UTC. Accepts a date, a time, or a span before now such as `90m`, `12h`
 * or `7d`.
 * @throws ColonnadeError `misconfigured` naming the option
 */
export function parseTimeOption(option: string, text: string | undefined, nowMs: number): string | undefined {
  if (text === undefined) return undefined;
  const [, count, unit] = /^(\d{1,6})([smhdw])$/u.exec(text) ?? [];
  const ms = count === undefined ? parseInstant(text) : nowMs - Number(count) * (UNIT_MS[unit ?? ''] ?? 0);
  if (!Number.isNaN(ms)) return new Date(ms).toISOString();
  throw usageError(
    `--${option}: "${text}" is not a time such as 8h, 2026-12-24 or 2026-12-24T18:00:00Z. A time of day ends in Z, or in an offset written as +01:00`,
  );
}

/**
 * Parses a clock value, or any time that `parseTimeOption` accepts, into the form that the API expects.
 * @throws ColonnadeError `misconfigured`
 */
export function parseClockOrTime(option: string, text: string): bigint | string {
  return /^\d{1,15}$/u.test(text) ? BigInt(text) : (parseTimeOption(option, text, Date.now()) ?? '');
}

export const TIME_RANGE_OPTIONS = {
  since: { value: 'TIME', help: 'not before this time: 8h, 7d, 2026-12-24 or RFC 3339' },
  until: { value: 'TIME', help: 'not after this time' },
} as const;

/** @throws ColonnadeError `misconfigured` for an invalid time, or a range that ends before it begins */
export function parseTimeRange(
  options: Partial<Record<'since' | 'until', string | undefined>>,
  nowMs = Date.now(),
) {
  const since = parseTimeOption('since', options.since, nowMs);
  const until = parseTimeOption('until', options.until, nowMs);
  if (since !== undefined && until !== undefined && Date.parse(since) > Date.parse(until))
    throw usageError('--since must not be later than --until');
  return { since, until };
}

/** @throws ColonnadeError `misconfigured` */
export function parseIntegerOption(option: string, text: string, min = 1, max?: number): number {
  const value = /^\d+$/u.test(text) ? Number(text) : Number.NaN;
  if (value >= min && value <= (max ?? 999_999_999)) return value;
  // An uppercase name is an argument or an environment variable.
  const name = /^[A-Z]/u.test(option) ? option : `--${option}`;
  const range = max === undefined ? `of ${min} or more` : `from ${min} to ${max}`;
  throw usageError(`${name}: "${text}" is not a whole number ${range}`);
}

/**
 * Converts a number of seconds, a span such as `8h`, or an end time into seconds for the API.
 * @throws ColonnadeError `misconfigured`
 */
export function parseOptionalSeconds(option: string, text: string | undefined): bigint | undefined {
  if (text === undefined) return undefined;
  const [, count = '', unit = 's'] = /^([1-9]\d{0,8})([smhdw])?$/u.exec(text) ?? [];
  if (count !== '') return (BigInt(count) * BigInt(UNIT_MS[unit] ?? 0)) / 1000n;
  const remainingMs = parseInstant(text) - Date.now();
  if (remainingMs > 0) return BigInt(Math.ceil(remainingMs / 1000));
  if (remainingMs <= 0) throw usageError(`--${option}: ${text} is in the past`);
  throw usageError(
    `--${option}: "${text}" is not a number of seconds, a span such as 8h, or a date such as 2026-12-24`,
  );
}

/**
 * Converts a span such as `30d` to seconds. It needs a unit, because `30` was hardly meant as seconds.
 * @throws ColonnadeError `misconfigured`
 */
export function parseSpanSeconds(option: string, text: string): string {
  if (/^[1-9]\d{0,3}[smhdw]$/u.test(text)) return String(parseOptionalSeconds(option, text));
  throw usageError(`--${option}: "${text}" is not a span such as 12h, 30d or 8w`);
}

/** The values of a repeatable option, or undefined if it was not given. */
export function toOptionalList(texts: readonly string[]): string[] | undefined {
  return texts.length === 0 ? undefined : [...texts];
}

export function omitUndefined(fields: Readonly<Record<string, Value | undefined>>): ValueObject {
  const definedFields = Object.entries(fields).filter(
    (field): field is [string, Value] => field[1] !== undefined,
  );
  return Object.fromEntries(definedFields);
}
