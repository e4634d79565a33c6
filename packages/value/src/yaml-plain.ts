import { ValueError } from './errors.ts';
import { requireFiniteFloat, requireInt64 } from './value.ts';

/** Marks a plain (unquoted) scalar that YAML 1.1 and YAML 1.2 read differently. */
export const AMBIGUOUS = Symbol('ambiguous');

const NULL = /^(?:~|null|Null|NULL)?$/;
const TRUE = /^(?:true|True|TRUE)$/;
const FALSE = /^(?:false|False|FALSE)$/;
// Numbers that both versions read the same way. PyYAML, and therefore Salt, requires a float to have a decimal point,
// and its exponent to have a sign.
const INTEGER = /^(?:[-+]?(?:0|[1-9][0-9]*)|0x[0-9a-fA-F]+)$/;
const FLOAT = /^(?:[-+]?[0-9]+\.[0-9]*|\.[0-9]+)(?:[eE][-+][0-9]+)?$/;
const NOT_FINITE = /^(?:[-+]?\.(?:inf|Inf|INF)|\.(?:nan|NaN|NAN))$/;

/**
 * Scalars that at least one version reads as something other than a string. These are tested after the patterns above.
 */
const AMBIGUOUS_PATTERNS = [
  /^(?:yes|Yes|YES|no|No|NO|on|On|ON|off|Off|OFF)$/,
  /^[-+]?(?:0b[01_]+|[0-9][0-9_]*|0x[0-9a-fA-F_]+|0o[0-7]+)$/,
  /^[-+]?(?:\.[0-9][0-9_]*|[0-9][0-9_]*(?:\.[0-9_]*)?)(?:[eE][-+]?[0-9]+)?$/,
  /^[-+]?[0-9][0-9_]*(?::[0-5]?[0-9])+(?:\.[0-9_]*)?$/,
  /^[0-9]{4}-[0-9]{1,2}-[0-9]{1,2}(?:(?:[Tt]|[ \t]+)[0-9]{1,2}:[0-9]{2}:[0-9]{2}(?:\.[0-9]*)?(?:[ \t]*(?:Z|[-+][0-9]{1,2}(?::[0-9]{2})?))?)?$/,
  /^(?:<<|=)$/,
];

/**
 * Returns the value of a plain scalar if YAML 1.2's core schema and Salt's YAML 1.1 (PyYAML) agree on it, and {@link
 * AMBIGUOUS} otherwise. Throws `number_range` for infinities, NaN and integers beyond 64 bits.
 */
export function resolvePlainScalar(
  text: string,
): null | boolean | bigint | number | string | typeof AMBIGUOUS {
  if (NULL.test(text)) return null;
  if (TRUE.test(text)) return true;
  if (FALSE.test(text)) return false;
  if (INTEGER.test(text)) return requireInt64(BigInt(text));
  if (FLOAT.test(text)) return requireFiniteFloat(Number(text));
  if (NOT_FINITE.test(text)) return requireFiniteFloat(Number.NaN);
  return AMBIGUOUS_PATTERNS.some((pattern) => pattern.test(text)) ? AMBIGUOUS : text;
}

const SAFE_TEXT = /^[A-Za-z_/][A-Za-z0-9_./@+-]*(?: [A-Za-z0-9_./@+-]+)*$/;
const RESERVED_WORD = /^(?:y|n|yes|no|on|off|true|false|null)$/i;

/** Whether every parser would still read a string as a string without quotes. When in doubt, returns false. */
export function isPlainSafe(text: string): boolean {
  return SAFE_TEXT.test(text) && !RESERVED_WORD.test(text);
}

/** The plain scalars `<<` and `=`. As keys, `<<` merges and `=` is a string. Salt rejects both anywhere else. */
export const MERGE_KEY = Symbol('<<');
export const DEFAULT_VALUE_KEY = Symbol('=');

/*
 * The implicit resolvers of PyYAML 6, in the order it tries them. Python's `\s` and `$` do not matter here, because a
 * plain scalar never begins or ends with whitespace or a line break.
 */
const SALT_BOOL = /^(?:yes|Yes|YES|no|No|NO|true|True|TRUE|false|False|FALSE|on|On|ON|off|Off|OFF)$/;
const SALT_FLOAT =
  /^(?:[-+]?[0-9][0-9_]*\.[0-9_]*(?:[eE][-+][0-9]+)?|\.[0-9][0-9_]*(?:[eE][-+][0-9]+)?|[-+]?[0-9][0-9_]*(?::[0-5]?[0-9])+\.[0-9_]*|[-+]?\.(?:inf|Inf|INF)|\.(?:nan|NaN|NAN))$/;
const SALT_INT =
  /^(?:[-+]?0b[0-1_]+|[-+]?0[0-7_]+|[-+]?(?:0|[1-9][0-9_]*)|[-+]?0x[0-9a-fA-F_]+|[-+]?[1-9][0-9_]*(?::[0-5]?[0-9])+)$/;
const SALT_NULL = /^(?:~|null|Null|NULL|)$/;

/**
 * Resolves a plain scalar as Salt's loader (`salt.utils.yaml`) does. That is PyYAML's resolver with two changes: `0644`
 * is decimal 644 (although `-0644` stays octal), and dates are strings.
 * @throws ValueError `number_range` for infinities, NaN and integers beyond 64 bits; `syntax` for input that Salt fails
 * on (`0_`, `0x_`)
 */
export function resolveSaltPlainScalar(
  text: string,
): null | boolean | bigint | number | string | typeof MERGE_KEY | typeof DEFAULT_VALUE_KEY {
  if (SALT_BOOL.test(text)) return /^(?:y|t|on$)/i.test(text);
  if (SALT_FLOAT.test(text))
    return requireFiniteFloat(parseYamlFloat(text.replaceAll('_', '').toLowerCase()));
  if (SALT_INT.test(text)) return requireInt64(parseYamlInteger(text));
  if (text === '<<') return MERGE_KEY;
  if (SALT_NULL.test(text)) return null;
  return text === '=' ? DEFAULT_VALUE_KEY : text;
}

/** Returns the integer, of any size, that Salt reads from a plain scalar, or undefined if Salt reads another type. */
export function resolveSaltInteger(text: string): bigint | undefined {
  return SALT_INT.test(text) ? parseYamlInteger(text) : undefined;
}

function parseYamlFloat(text: string): number {
  const [sign, digits] = splitSign(text);
  if (/^\.(?:inf|nan)$/.test(digits)) return Number.NaN;
  return Number(sign) * (digits.includes(':') ? parseSexagesimalFloat(digits) : Number(digits));
}

/** Adds the parts from last to first, as PyYAML does, because floating-point sums depend on the order. */
function parseSexagesimalFloat(text: string): number {
  let base = 1n;
  let sum = 0;
  for (const part of text.split(':').reverse()) {
    sum += Number(part) * Number(base);
    base *= 60n;
  }
  return sum;
}

function parseYamlInteger(text: string): bigint {
  const [sign, digits] = splitSign(stripLeadingZeros(text).replaceAll('_', ''));
  if (digits === '' || digits === '0b' || digits === '0x') throw createEmptyIntegerError();
  return sign * parseMagnitude(digits);
}

function parseMagnitude(digits: string): bigint {
  if (digits.startsWith('0b') || digits.startsWith('0x')) return BigInt(digits);
  if (digits.startsWith('0') && digits !== '0') return BigInt(`0o${digits}`);
  if (!digits.includes(':')) return BigInt(digits);
  return digits.split(':').reduce((sum, part) => sum * 60n + BigInt(part), 0n);
}

/** Salt strips leading zeros from an unsigned integer, so `0644` is not octal. */
function stripLeadingZeros(text: string): string {
  if (!text.startsWith('0') || /^0[bx]/.test(text)) return text;
  return text.replace(/^0+/, '') || '0';
}

function splitSign(text: string): [1n | -1n, string] {
  const digits = /^[-+]/.test(text) ? text.slice(1) : text;
  return [text.startsWith('-') ? -1n : 1n, digits];
}

function createEmptyIntegerError(): ValueError {
  return new ValueError('syntax', 'an integer without digits, which Salt cannot read: quote it');
}
