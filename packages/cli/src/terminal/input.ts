import { isUtf8 } from 'node:buffer';
import { readFile } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';
import { ColonnadeError, LIMITS } from '@colonnade/contracts';
import { parseValue, type Value, ValueError, valueFromSaltYaml } from '@colonnade/value';
import type { OptionSpec } from '../command.ts';
import { refuseFile, usageError } from '../errors.ts';
import { readPrivate } from '../host/profiles.ts';
import { ask, askHiddenTwice, canAsk } from './prompt.ts';

const FORMATS = ['json', 'yaml', 'text'] as const;
type Format = (typeof FORMATS)[number];

/** Where a value comes from; for a secret never the command line. */
export const VALUE_OPTIONS = {
  'value-file': { value: 'FILE', help: 'read the value from a file; "-": from standard input' },
  as: {
    value: 'FORMAT',
    choices: FORMATS,
    help: 'format of the input (default: by the file’s ending; else text for a secret, and JSON or text for a plain pillar)',
  },
} satisfies Record<string, OptionSpec>;

export const PLAIN_VALUE_OPTION = {
  value: {
    value: 'VALUE',
    orArgument: true,
    help: 'the value itself, JSON or text; not for secrets, since others see a command line',
  },
} satisfies Record<string, OptionSpec>;

export const VALUE_DETAILS =
  'The value comes from --value, --value-file or standard input. Otherwise a terminal asks for it, and hides a secret. One trailing newline is removed from text.';

type ValueOptions = { value?: string | undefined; 'value-file': string | undefined; as: string | undefined };

/** @throws ColonnadeError `misconfigured` (nowhere to read from) | `value_invalid` with the place of the fault */
export async function readValue(options: ValueOptions, secret: boolean): Promise<Value> {
  const { value, 'value-file': file } = options;
  const parse = (input: string | Buffer, where: string) => {
    const isNamed = options.as !== undefined || formatOfFile(file ?? '') !== undefined;
    if (!isNamed && !secret && isPlainText(input)) return parseLimited(input, 'text', where);
    return parseLimited(input, formatOf(options, secret), where);
  };
  if (value !== undefined) {
    if (secret) {
      throw usageError(
        'a secret does not belong on a command line, where others see it: use --value-file or standard input',
      );
    }
    if (file !== undefined) throw usageError('give --value or --value-file, not both');
    return parse(value, '--value');
  }
  if (file !== undefined && file !== '-') {
    const bytes = await readInput(file);
    if (bytes.length <= LIMITS.httpBodyBytes) return parse(bytes, file);
    throw new ColonnadeError('too_large', `${file} is over ${LIMITS.httpBodyBytes} bytes`);
  }
  if (process.stdin.isTTY !== true || file === '-') return parse(await readInput('-'), 'standard input');
  if (!canAsk()) throw usageError('there is no value: give --value-file, or standard input');
  return parse(await (secret ? askHiddenTwice('Secret') : ask('Value (JSON or text): ')), 'what was typed');
}

function formatOf({ as, 'value-file': file = '' }: ValueOptions, secret: boolean): Format {
  return (as as Format | undefined) ?? formatOfFile(file) ?? (secret ? 'text' : 'json');
}

/** The format that the ending of a file's name says, in any letter case. Undefined: it says none. */
export function formatOfFile(file: string): Format | undefined {
  if (/\.(?:json|jsonl|ndjson)$/iu.test(file)) return 'json';
  if (/\.ya?ml$/iu.test(file)) return 'yaml';
  return /\.txt$/iu.test(file) ? 'text' : undefined;
}

/**
 * Why the new value of a secret may have another type than the one before, whose type nobody knows without revealing it.
 * Undefined: there is no sign of that.
 */
export function typeWarning(value: Value, { as, 'value-file': file }: ValueOptions): string | undefined {
  if (as !== undefined) return undefined;
  const type = (one: Value) =>
    Array.isArray(one) ? 'a list' : typeof one === 'object' ? 'a mapping' : 'no text';
  if (typeof value !== 'string')
    return `the new value is ${type(value)}, as the name of ${file} says; if the old one was text, give --as text`;
  const read = /^\s*[[{]/u.test(value) ? tryJson(value) : undefined;
  if (read === undefined) return undefined;
  return `the new value is text that reads as JSON; if the old one was ${type(read)}, give --as json`;
}

function tryJson(text: string): Value | undefined {
  try {
    return parseValue(text);
  } catch {
    return undefined;
  }
}

/**
 * Whether input is plainly not meant as JSON. Input that begins like a JSON object, list or string is broken JSON, and
 * empty input is no value.
 */
export function isPlainText(input: string | Buffer): boolean {
  const start = input.toString('utf8', 0, 256).trimStart();
  if (start === '' || /^[{["]/u.test(start)) return false;
  try {
    parseValue(input);
    return false;
  } catch (thrown) {
    return thrown instanceof ValueError && thrown.code === 'syntax';
  }
}

/** @throws ColonnadeError `value_invalid` */
function parseLimited(input: string | Buffer, format: Format, where: string): Value {
  const limits = { maxBytes: LIMITS.httpBodyBytes, maxDepth: LIMITS.valueDepth };
  try {
    if (format === 'yaml') return valueFromSaltYaml(input, limits);
    if (format === 'json') return parseValue(input, limits);
    const text = typeof input === 'string' ? input : new TextDecoder('utf-8', { fatal: true }).decode(input);
    return text.replace(/\r?\n$/u, '');
  } catch (thrown) {
    if (thrown instanceof TypeError) throw new ColonnadeError('value_invalid', `${where} is not UTF-8`);
    const isPlain = format === 'json' && thrown instanceof ValueError && thrown.code === 'syntax';
    throw asInvalid(thrown, where, isPlain ? ' (for plain text: --as text)' : '');
  }
}

/** Pillars by name, plain and secret; the secret ones come from a file that only its owner can read. */
export const NAMED_VALUES_OPTIONS = {
  values: {
    value: 'FILE',
    help: 'plain values: an object of name to value, YAML or JSON; "-": standard input',
  },
  secrets: { value: 'FILE', help: 'secret values, the same way, from a file of mode 0600' },
} as const;

/** @throws ColonnadeError `misconfigured` | `value_invalid` with the place of the fault */
export async function readNamedValues(options: {
  values: string | undefined;
  secrets: string | undefined;
}): Promise<{ name: string; value: Value; is_secret: boolean }[]> {
  const { values, secrets } = options;
  const rows = (file: string, text: string | Buffer, is_secret: boolean) => {
    const found = parseDocument(file, text);
    if (typeof found !== 'object' || found === null || Array.isArray(found))
      throw new ColonnadeError('value_invalid', `${file} must hold a mapping of names to values`);
    return Object.entries(found).map(([name, value]) => ({ name, value, is_secret }));
  };
  const plain = values === undefined ? [] : rows(values, await readInput(values), false);
  if (secrets === undefined) return plain;
  const text = readPrivate(secrets, 'the file of secrets');
  if (text === undefined) throw usageError(`${secrets} does not exist`);
  return [...plain, ...rows(secrets, text, true)];
}

/** A document from a file or standard input: JSON if its name says so, else YAML, read as Salt and an import read it. */
export async function readDocument(file: string): Promise<Value> {
  return parseDocument(file, await readInput(file));
}

function parseDocument(file: string, text: string | Buffer): Value {
  try {
    return formatOfFile(file) === 'json' ? parseValue(text) : valueFromSaltYaml(text);
  } catch (thrown) {
    throw asInvalid(thrown, file);
  }
}

function asInvalid(thrown: unknown, where: string, hint = ''): unknown {
  if (!(thrown instanceof ValueError)) return thrown;
  return new ColonnadeError('value_invalid', `${where}: ${thrown.message}${hint}`, { cause: thrown });
}

/** @param file `-`: standard input */
async function readInput(file: string): Promise<Buffer> {
  if (file === '-') return await buffer(process.stdin);
  return await readFile(file).catch(refuseFile(file));
}

const MAX_TEXT_BYTES = 64 * 1024 * 1024;

/**
 * Reads text in UTF-8, or in UTF-16 with a byte order mark.
 * @param file `-`: standard input
 * @throws ColonnadeError `misconfigured` | `too_large`
 */
export async function readTextFile(file: string): Promise<string> {
  const bytes = await readInput(file);
  const name = file === '-' ? 'standard input' : file;
  if (bytes.length > MAX_TEXT_BYTES) throw new ColonnadeError('too_large', `${name} is larger than 64 MiB`);
  const encoding = { fffe: 'utf-16le', feff: 'utf-16be' }[bytes.toString('hex', 0, 2)];
  if (encoding === undefined && (!isUtf8(bytes) || bytes.includes(0)))
    throw usageError(`${name} is not UTF-8; save it as UTF-8 (in a spreadsheet: "CSV UTF-8")`);
  return new TextDecoder(encoding).decode(bytes);
}
