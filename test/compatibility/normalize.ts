// Parses a recording, and masks whatever differs between two runs of the same code.

import { listMetricSeries } from './metric-series.ts';
import type { Recording } from './record.ts';
import type { Json, JsonObject } from './scenario/step.ts';

const MASKS: readonly (readonly [RegExp, string])[] = [
  [/\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?Z/gu, '<time>'],
  [/[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}/gu, '<uuid>'],
  [
    /\.[\da-f]{8}\.\d+\b|(?<=<uuid>)\.\d+(?=\.\d)|(?<=\b(?:clock|seen:) +)\d+|^\d+(?= {2}<time>)|^\d+(?=(?: {2}-){2} {2}known)/gmu,
    '<clock>',
  ],
  [/[\w+/]{43}=/gu, '<key>'],
  [/\b\d+ ms\b/gu, '<duration>'],
  [/(?<=127\.0\.0\.1:)\d+/gu, '<port>'],
  [/(?<![\d.])\d+\.\d+\.\d+(?![\d.])/gu, '<version>'],
  // No ID has 19 digits, so the scenario can use that length for an integer that must not be rounded.
  [/\b(?!\d{19}\b)(?:[\da-f]{16,}|[\da-f]{12}|0[\da-z]{11})\b/gu, '<id>'],
  [/-----BEGIN .*-----/gsu, '<pem>'],
];

/** Fields of which only the type is compared: positions, times, ciphertexts and prose. */
const VOLATILE_FIELD =
  /^(?:clock|COLONNADE_EVENT_CLOCK|number|ms|stamp|\w+_b64|detail|summary|description)$/u;
/** The counters in `health` and `status`. */
const TRAFFIC_FIELD =
  /^(?:messages|bytes|count|waiting|requests|pending|unacknowledged|redelivered|readers|id|\w+(?:Ms|Seq))$/u;
/** The steps whose whole output a script uses as one value. */
const BARE_VALUE_STEP = /^pillar reveal .*--field|--value-only/u;

/** The field of a normalized step that lists the warnings on standard error. */
export const PRINTED_WARNINGS = 'printed warnings';

/** @param isBaseline whether this is the earlier of the two versions */
export function normalizeRecording(recording: Recording, isBaseline: boolean): JsonObject {
  return mapFields(recording, (result, step) => normalizeResult(result as JsonObject, step, isBaseline));
}

function normalizeResult(result: JsonObject, step: string, isBaseline: boolean): Json {
  const fields = mapFields(result, (value, key) => {
    if (key === 'metrics') return mask(listMetricSeries(String(value), isBaseline));
    // Only a problem document is meant for scripts.
    if (key === 'stderr') return mask(parseJson(/^\{.*/mu.exec(String(value))?.[0] ?? '{}') ?? null);
    if (key !== 'stdout') return mask(value);
    if (BARE_VALUE_STEP.test(step)) return value;
    const output = mask(parseJson(String(value)) ?? splitLines(String(value)));
    if (/^(?:doctor|backup|deploy apply)\b/u.test(step)) return maskNumbers(output);
    return /^(?:status|health --json)/u.test(step) ? maskTraffic(output) : output;
  });
  return { ...fields, [PRINTED_WARNINGS]: mask(String(result.stderr).match(/(?<=^warning: ).+/gmu) ?? []) };
}

/** A host's address, sizes, ages and counts depend on the machine and on timing. */
function maskNumbers(value: Json): Json {
  if (Array.isArray(value)) return value.map(maskNumbers);
  if (isJsonObject(value)) return mapFields(value, maskNumbers);
  if (typeof value === 'number') return toTypePlaceholder(value);
  return typeof value === 'string' ? value.replaceAll(/\d+(?:\.\d+)?/gu, '<n>') : value;
}

function maskTraffic(value: Json, key = ''): Json {
  if (Array.isArray(value)) return value.map((item) => maskTraffic(item));
  if (isJsonObject(value)) return mapFields(value, maskTraffic);
  if (TRAFFIC_FIELD.test(key)) return toTypePlaceholder(value);
  return typeof value === 'string' ? value.replaceAll(/(?<= {2})(?:[\d.]+(?= )|\w{22}$)/gu, '<n>') : value;
}

export const isJsonObject = (value: Json | undefined): value is JsonObject =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

function mapFields(fields: JsonObject, transform: (value: Json, key: string) => Json): JsonObject {
  return Object.fromEntries(Object.entries(fields).map(([key, value]) => [key, transform(value, key)]));
}

/** Keeps the digits of numbers that JavaScript would write differently, such as 1.0. */
function parseJson(text: string): Json | undefined {
  if (!/^[[{]/u.test(text)) return undefined;
  const revive = (_: string, value: unknown, { source = '' } = {}) =>
    typeof value === 'number' && String(value) !== source ? `<number ${source}>` : value;
  try {
    return JSON.parse(text, revive);
  } catch {
    return undefined;
  }
}

/** A column's width depends on the other rows, so columns end up two spaces apart. */
function splitLines(text: string): string[] {
  return (text.match(/.+/gu) ?? []).map((line) => line.trim().replaceAll(/ {2,}/gu, '  '));
}

const toTypePlaceholder = (value: Json) =>
  String(value).startsWith('<number ') ? '<number>' : `<${typeof value}>`;

function mask(value: Json, key = ''): Json {
  if (VOLATILE_FIELD.test(key)) return toTypePlaceholder(value);
  if ((key === 'at' || key === 'now') && typeof value === 'number') return '<clock>';
  // A refresh is sent a moment after its generation ends.
  if (key === 'refresh' && value === 'waiting') return 'notified';
  if (Array.isArray(value)) return value.map((item) => mask(item));
  if (isJsonObject(value)) return mapFields(value, mask);
  if (typeof value !== 'string') return value;
  const parsed = parseJson(value);
  if (parsed !== undefined) return mask(parsed);
  return MASKS.reduce((text, [pattern, name]) => text.replace(pattern, name), value);
}
