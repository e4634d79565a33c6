import { stringifyOrdered } from './canonical.ts';
import { escapeInvisible } from './invisible.ts';
import type { NormalizedScalar, YamlOmission } from './parse-input.ts';
import type { Value } from './value.ts';

export const VALUE_TYPES = ['text', 'number', 'boolean', 'null', 'list', 'mapping'] as const;
export type ValueType = (typeof VALUE_TYPES)[number];

const OUTER_WHITESPACE = /^[^\S\r\ufeff]|[^\S\ufeff]$/u;

export function getValueType(value: Value): ValueType {
  if (value === null) return 'null';
  if (typeof value === 'object') return Array.isArray(value) ? 'list' : 'mapping';
  if (typeof value === 'string') return 'text';
  return typeof value === 'boolean' ? 'boolean' : 'number';
}

/** Names a type for use in a sentence: `text`, `a mapping`. */
export function describeValueType(type: ValueType): string {
  return type === 'text' || type === 'null' ? type : `a ${type}`;
}

/** Describes a value without revealing it: `text, 8 characters`, `mapping, 3 keys`. */
export function describeValueShape(value: Value): string {
  if (typeof value === 'string') return describeText(value);
  if (Array.isArray(value)) return `list, ${pluralize(value.length, 'item')}`;
  if (typeof value !== 'object' || value === null) return getValueType(value);
  return `mapping, ${pluralize(Object.keys(value).length, 'key')}`;
}

function describeText(text: string): string {
  let end = text.length;
  while (text[end - 1] === '\n' || text[end - 1] === '\r') end -= 1;
  const body = text.slice(0, end);
  const lines = body.split('\n').length;
  const shape = lines > 1 ? ` in ${lines} lines${text.includes('\r\n') ? ' with CRLF' : ''}` : '';
  const unspaced = body.replaceAll(/\t|\r?\n/gu, '');
  return [
    `text, ${pluralize([...text].length, 'character')}${shape}`,
    lines === 1 && OUTER_WHITESPACE.test(body) && 'with a leading or trailing space',
    escapeInvisible(unspaced) !== unspaced && 'contains an invisible character',
    describeEnding(text.slice(end), lines),
  ]
    .filter(Boolean)
    .join(', ');
}

/** A single trailing line break is normal for multiline text, so it isn't reported. */
function describeEnding(ending: string, lines: number): string | undefined {
  if (/\r(?!\n)/u.test(ending)) return 'ends with a carriage return';
  const breaks = ending.split('\n').length - 1;
  if (breaks > 1) return `ends with ${breaks} line breaks`;
  return breaks === 1 && lines === 1 ? 'ends with a line break' : undefined;
}

function pluralize(amount: number, noun: string): string {
  return `${amount} ${noun}${amount === 1 ? '' : 's'}`;
}

/**
 * Describes a scalar that is stored differently from how it was written. For a secret, neither form is shown.
 * @param isSecret with `perhaps`, the message gives the column instead of the two forms
 */
export function describeNormalizedScalar(
  { written, value, column }: NormalizedScalar,
  isSecret: boolean | 'perhaps',
): string {
  const subject = isSecret === 'perhaps' ? `the unquoted value in column ${column}` : 'an unquoted value';
  const problem = isSecret
    ? `${subject} becomes ${describeValueType(getValueType(value))} that is spelled differently`
    : `${written} becomes ${stringifyOrdered(value)}`;
  return `${problem}; to keep it as text, quote it`;
}

/** Describes what YAML may have dropped from a secret, without revealing it. */
export function describeSecretYamlOmission({ kind }: YamlOmission): string {
  const problem = {
    empty: 'a field of the secret is empty, and becomes null',
    comment: 'a comment after an unquoted or empty value is left out of the secret',
    comma: 'a comma inside brackets or braces ends an unquoted secret',
    anchor: 'an unused anchor is left out of the secret',
  }[kind];
  return `${problem}; to keep the whole value, quote it`;
}
