import { ValueError } from '../errors.ts';
import { escapeInvisible } from '../invisible.ts';
import { isMapping, type Value } from '../value.ts';
import { decodeOutlineKey, encodeOutlineKey, isMarker, parseSaltInteger } from './markers.ts';

/**
 * A path joins keys with colons, as in Salt. `6379` is a numeric key or a list position, and `'6379'` is a string key.
 * A backslash escapes `:`, `\`, `'` and `}`.
 */

/** A key of an outline, or a list position. */
export type PathStep = string | number;

/** A pillar name and a path of outline keys within it. */
export type PillarReference = { name: string; keys: readonly string[] };

/** Whether a reference names one of the minion's grains, as `colonnade:grains:site` does. */
export function isGrainReference({ name, keys }: PillarReference): boolean {
  return name === 'colonnade' && keys[0] === 'grains';
}

const PART = /((?:[^:\\]|\\[:\\'}])*)(:|$)/uy;
const QUOTED = /^'(-?[0-9]*)'$/u;

/**
 * Splits a field's path into keys. The empty path means the whole value.
 * @throws ValueError
 */
export function parsePath(path: string): string[] {
  return path === '' ? [] : splitPath(path).map(partToKey);
}

/** @throws ValueError */
export function parseReference(path: string): PillarReference {
  const [name = '', ...keys] = splitPath(path);
  return { name: unescapePart(name), keys: keys.map(partToKey) };
}

function splitPath(path: string): string[] {
  const parts: string[] = [];
  PART.lastIndex = 0;
  for (;;) {
    const [, part, end] = PART.exec(path) ?? [];
    if (part === undefined)
      throw new ValueError('syntax', "a backslash in a path may only escape : \\ ' or }");
    if (part === '') throw new ValueError('syntax', "a path has an empty part; write an empty key as ''");
    parts.push(part);
    if (end === '') return parts;
  }
}

function partToKey(part: string): string {
  return encodeOutlineKey(parseSaltInteger(part) ?? QUOTED.exec(part)?.[1] ?? unescapePart(part));
}

function unescapePart(part: string): string {
  return part.replaceAll(/\\(.)/gu, '$1');
}

/** Formats a path as a user would write it. */
export function formatFieldPath(steps: readonly PathStep[]): string {
  return steps.map(formatStep).join(':');
}

/** Formats the path of a pillar's field as it appears in a reference. */
export function formatReference(name: string, steps: readonly PathStep[] = []): string {
  return [escapePart(name), ...steps.map(formatStep)].join(':');
}

/** Formats a path for a message, escaping and truncating it. */
export function describeFieldPath(steps: readonly PathStep[], name?: string): string {
  const path = name === undefined ? formatFieldPath(steps) : formatReference(name, steps);
  return path === ''
    ? 'the value'
    : escapeInvisible(path.length > 200 ? `${path.slice(0, 200).toWellFormed()}…` : path);
}

function formatStep(step: PathStep): string {
  const key = typeof step === 'number' ? step : (decodeOutlineKey(step) ?? step);
  if (typeof key !== 'string') return String(key);
  if (key === '' || parseSaltInteger(key) !== undefined) return `'${key}'`;
  return QUOTED.test(key) ? `\\${key}` : escapePart(key);
}

function escapePart(text: string): string {
  return text.replaceAll(/[:\\}]/gu, '\\$&');
}

/**
 * Finds the member that a path key names. Because JSON has only string keys, a number falls back to the string key with
 * the same digits.
 */
export function findMemberKeyOrIndex(container: Value, key: string): PathStep | undefined {
  const decodedKey = decodeOutlineKey(key);
  if (Array.isArray(container))
    return typeof decodedKey === 'bigint' && decodedKey >= 0n && decodedKey < container.length
      ? Number(decodedKey)
      : undefined;
  if (!isMapping(container) || isMarker(container)) return undefined;
  if (Object.hasOwn(container, key)) return key;
  return typeof decodedKey === 'bigint' && Object.hasOwn(container, String(decodedKey))
    ? String(decodedKey)
    : undefined;
}

const PLACEHOLDER = /\$\$\{|\$\{((?:[^}\\]|\\.)*)(\}?)/gsu;

/**
 * Splits a `!text` into literal strings and a reference for each `${PATH}`. `$${` is an escaped `${`.
 * @throws ValueError
 */
export function parseTextTemplate(text: string): (string | PillarReference)[] {
  const pieces: (string | PillarReference)[] = [];
  let end = 0;
  for (const { 0: match, 1: path, 2: brace, index } of text.matchAll(PLACEHOLDER)) {
    if (brace === '') throw new ValueError('syntax', 'a "${" is not closed; write "$${" to keep it as text');
    pieces.push(text.slice(end, index), path === undefined ? '${' : parseReference(path));
    end = index + match.length;
  }
  return [...pieces, text.slice(end)].filter((piece) => piece !== '');
}
