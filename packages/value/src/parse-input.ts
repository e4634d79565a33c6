import { stringifyOrdered } from './canonical.ts';
import { ValueError } from './errors.ts';
import { parseValue } from './parse.ts';
import { decodeInput } from './text.ts';
import type { Value, ValueLimits } from './value.ts';

/**
 * A scalar that is stored differently from how it was written, such as `1.10` becoming `1.1`. Its fields may contain a
 * secret.
 */
export type NormalizedScalar = {
  /** Starts at 1. */
  line: number;
  /** Starts at 1 and counts UTF-16 units. */
  column: number;
  written: string;
  value: Value;
  /** The keys and list positions that lead to the scalar. Set only for YAML. */
  path?: readonly (string | number)[];
};

/** A place where YAML may have mistaken part of a password for syntax. */
export type YamlOmission = Pick<NormalizedScalar, 'line' | 'path'> & {
  kind: 'empty' | 'comment' | 'anchor' | 'comma';
};

/** The result of parsing user input. */
export type ParsedInput = {
  value: Value;
  respellings: readonly NormalizedScalar[];
  /** Set only for YAML. Omissions are normal in a plain value, so only those in a secret matter. */
  omissions?: readonly YamlOmission[];
  /** True if the input is only whitespace or YAML comments. */
  isEmpty: boolean;
};

/** A parser for input. Formats are functions so that the browser bundle includes only those it uses. */
export type InputParser = (text: string, limits?: ValueLimits) => ParsedInput;

/**
 * Parses a value that a user supplied in an option, pipe, file, cell or form field.
 * @throws ValueError with the position of the error
 */
export function parseUserInput(
  input: string | Uint8Array,
  format: InputParser,
  limits?: ValueLimits,
): ParsedInput {
  return format(decodeInput(input, limits), limits);
}

/** Reads the input as a string, byte for byte. */
export const asExactText: InputParser = (text) => ({
  value: text,
  respellings: [],
  isEmpty: text.trim() === '',
});

/**
 * Reads the input as a string. Multiline input is kept byte for byte, but a single line loses the line ending that
 * editors and `echo` add.
 */
export const asText: InputParser = (text) =>
  asExactText(/\n./su.test(text) ? text : text.replace(/\r?\n$/u, ''));

const STRING_NUMBER_OR_LINE_END = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*|\r\n?|\n/gu;

export const asJson: InputParser = (text, limits) => {
  const value = parseValue(text, limits);
  const respellings: NormalizedScalar[] = [];
  let line = 1;
  let lineStart = 0;
  for (const { 0: written, index } of text.matchAll(STRING_NUMBER_OR_LINE_END)) {
    if (written.startsWith('"')) continue;
    if (written.trim() === '') {
      line += 1;
      lineStart = index + written.length;
    } else if (!/^(?:0|-?[1-9]\d*)$/u.test(written)) {
      const number = parseValue(written);
      if (stringifyOrdered(number) !== written)
        respellings.push({ line, column: index - lineStart + 1, written, value: number });
    }
  }
  return { value, respellings, isEmpty: false };
};

/** Reads the input as JSON, or as a string if it is clearly not JSON. */
export const asJsonOrText: InputParser = (text, limits) =>
  (isClearlyNotJson(text) ? asText : asJson)(text, limits);

/**
 * Whether the input is clearly not meant as JSON. Input that starts like a JSON object, list or string counts as JSON
 * even if it is malformed.
 */
export function isClearlyNotJson(text: string): boolean {
  if (/^\s*[{["]/u.test(text)) return false;
  try {
    parseValue(text);
    return false;
  } catch (error) {
    return error instanceof ValueError && error.code === 'syntax';
  }
}

/** Parses JSON, returning undefined if it is invalid. */
export function tryParseJson(text: string): ParsedInput | undefined {
  try {
    return asJson(text);
  } catch (error) {
    if (error instanceof ValueError) return undefined;
    throw error;
  }
}
