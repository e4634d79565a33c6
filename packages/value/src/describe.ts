import { orderedText } from './canonical.ts';
import type { Respelling } from './typed.ts';
import type { Value } from './value.ts';

export const VALUE_TYPES = ['text', 'number', 'boolean', 'null', 'list', 'mapping'] as const;
export type ValueType = (typeof VALUE_TYPES)[number];

export function typeOfValue(value: Value): ValueType {
  if (value === null) return 'null';
  if (typeof value === 'object') return Array.isArray(value) ? 'list' : 'mapping';
  if (typeof value === 'string') return 'text';
  return typeof value === 'boolean' ? 'boolean' : 'number';
}

/** A type as a sentence has it: `text`, `a mapping`. */
export function nameType(type: ValueType): string {
  return type === 'text' || type === 'null' ? type : `a ${type}`;
}

/** Says what a value is without showing it: `text, 8 characters`, `mapping, 3 keys`. */
export function describeValue(value: Value): string {
  if (typeof value === 'string') return describeText(value);
  if (Array.isArray(value)) return `list, ${count(value.length, 'item')}`;
  if (typeof value !== 'object' || value === null) return typeOfValue(value);
  return `mapping, ${count(Object.keys(value).length, 'key')}`;
}

function describeText(text: string): string {
  const size = `text, ${count([...text].length, 'character')}`;
  const lines = text.replace(/\n$/u, '').split('\n').length;
  if (lines > 1) return `${size} in ${lines} lines${text.includes('\r\n') ? ' with CRLF' : ''}`;
  if (text.endsWith('\n')) return `${size}, ends with a line break`;
  return text === text.trim() ? size : `${size}, with a blank at an end`;
}

function count(amount: number, thing: string): string {
  return `${amount} ${thing}${amount === 1 ? '' : 's'}`;
}

/** Points out a scalar that is stored otherwise than it was written. For a secret, it shows neither form. */
export function describeRespelling({ written, value }: Respelling, isSecret: boolean): string {
  const what = isSecret
    ? `an unquoted value becomes ${nameType(typeOfValue(value))} that is spelled differently`
    : `${written} becomes ${orderedText(value)}`;
  return `${what}; to keep it as text, quote it`;
}
