import { orderedText } from './canonical.ts';
import { ValueError } from './errors.ts';
import { parseValue } from './parse.ts';
import { readText } from './text.ts';
import type { Limits, Value } from './value.ts';

/** A scalar that is stored otherwise than it was written, as `1.10` becomes `1.1`. Its fields may hold a secret. */
export type Respelling = {
  /** From 1. */
  line: number;
  /** From 1, in UTF-16 units. */
  column: number;
  written: string;
  value: Value;
  /** The keys and positions that lead to it. Only YAML has them. */
  path?: readonly (string | number)[];
};

/** A place where YAML may have taken a part of a password for its own syntax. */
export type Omission = Pick<Respelling, 'line' | 'path'> & { kind: 'empty' | 'comment' | 'anchor' };

/** What a person's input means. */
export type Typed = {
  value: Value;
  respellings: readonly Respelling[];
  /** Only YAML has them. They are ordinary in a plain value, so only those of a secret get a warning. */
  omissions?: readonly Omission[];
  /** The input holds no value: only blanks, or only comments of YAML. */
  isEmpty: boolean;
};

/** A way to read input. The formats are functions, so that a browser loads only those that it uses. */
export type Format = (text: string, limits?: Limits) => Typed;

/**
 * Reads what a person gave as a value: an option, a pipe, a file, a cell or a field.
 * @throws ValueError that says where
 */
export function readTyped(input: string | Uint8Array, format: Format, limits?: Limits): Typed {
  return format(readText(input, limits), limits);
}

/** Text, byte for byte. */
export const asExactText: Format = (text) => ({ value: text, respellings: [], isEmpty: text.trim() === '' });

/** Text. Several lines stay byte for byte. A single line loses what editors and `echo` add: its line end and a byte order mark. */
export const asText: Format = (text) =>
  asExactText(/\n./su.test(text) ? text : text.replace(/^\ufeff|\r?\n$/gu, ''));

const STRING_NUMBER_OR_LINE_END = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*|\r\n?|\n/gu;

export const asJson: Format = (text, limits) => {
  const value = parseValue(text, limits);
  const respellings: Respelling[] = [];
  let line = 1;
  let lineStart = 0;
  for (const { 0: written, index } of text.matchAll(STRING_NUMBER_OR_LINE_END)) {
    if (written.startsWith('"')) continue;
    if (written.trim() === '') {
      line += 1;
      lineStart = index + written.length;
    } else if (!/^(?:0|-?[1-9]\d*)$/u.test(written)) {
      const number = parseValue(written);
      if (orderedText(number) !== written)
        respellings.push({ line, column: index - lineStart + 1, written, value: number });
    }
  }
  return { value, respellings, isEmpty: false };
};

/** JSON, or text if it is plainly no JSON. */
export const asJsonOrText: Format = (text, limits) => (isPlainText(text) ? asText : asJson)(text, limits);

/** Whether input is plainly not meant as JSON. Input that begins like a JSON object, list or string is broken JSON. */
export function isPlainText(text: string): boolean {
  if (/^\s*[{["]/u.test(text)) return false;
  try {
    parseValue(text);
    return false;
  } catch (thrown) {
    return thrown instanceof ValueError && thrown.code === 'syntax';
  }
}

/** The value that a text spells in JSON. Undefined: it is no JSON. */
export function tryJson(text: string): Typed | undefined {
  try {
    return asJson(text);
  } catch (thrown) {
    if (thrown instanceof ValueError) return undefined;
    throw thrown;
  }
}
