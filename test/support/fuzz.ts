import assert from 'node:assert/strict';
import { ColonnadeError } from '@colonnade/contracts';
import { getCaseCount } from './generated-cases.ts';
import { fc } from './property.ts';

/** Returns property options that run `total` cases in the soak run, and a sample in other runs. */
export function getFuzzOptions(total: number): { numRuns: number } {
  return { numRuns: getCaseCount(total, 50) };
}

/** Property names that every object has, and strings that tend to trip up parsers. */
export const TRICKY_STRINGS = [
  '__proto__',
  'constructor',
  'toString',
  'hasOwnProperty',
  'null',
  'undefined',
  'NaN',
  '{}',
  '[]',
  '""',
  '',
  ' ',
  '\n',
  '\r\n',
  '\t',
  '\u0000',
  '\ufeff',
  '\u202e',
  '\ud800',
  'İ',
  'ﬀ',
  '𐀀',
  'é',
  '\u0301',
  '=',
  '==',
  '+',
  '/',
  '-',
  '_',
  '.',
  '..',
  '../',
  '%00',
  '%2e',
  '\\',
  '"',
  "'",
  ';',
  ':',
  'e30',
  'AAAA',
];

type Mutation = (text: string) => string;
const BASE64URL_ALPHABET = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_';
const BASE64_ALPHABET = BASE64URL_ALPHABET.replace('-_', '+/');

/**
 * Generates malicious or accidental changes to a string's bits, characters, parts, length or encoding.
 * @param others strings whose parts may be spliced in
 */
export function arbitraryTextMutation(others: readonly string[]): fc.Arbitrary<Mutation> {
  const anyPosition = fc.nat();
  const trickyString = fc.constantFrom(...TRICKY_STRINGS);
  const insert = fc.oneof(
    trickyString,
    fc.string({ unit: 'binary', maxLength: 6 }),
    fc.base64String({ maxLength: 8 }),
  );
  const length = fc.constantFrom(1, 2, 3, 4, 1000, 60_000);
  return fc.oneof(
    fc
      .tuple(anyPosition, fc.nat(7))
      .map(([position, bit]) => changeAt(position, (code) => code ^ (1 << bit))),
    fc.tuple(anyPosition, fc.nat(12), insert).map(([position, drop, text]) => splice(position, drop, text)),
    anyPosition.map(
      (position): Mutation =>
        (text) =>
          text.slice(0, position % (text.length + 1)),
    ),
    anyPosition.map(
      (position): Mutation =>
        (text) =>
          text.slice(position % (text.length + 1)),
    ),
    fc.constantFrom('', '.', ',', ' ', '\n').map(
      (separator): Mutation =>
        (text) =>
          text + separator + text,
    ),
    fc.tuple(fc.constantFrom('A', '=', '.', '\u0000', '𐀀'), length).map(
      ([character, count]) =>
        (text: string) =>
          text + character.repeat(count),
    ),
    fc
      .tuple(fc.constantFrom(...others), anyPosition, anyPosition)
      .map(([other, i, j]) => swapPart(other, i, j)),
    fc.tuple(trickyString, anyPosition).map(([text, i]) => swapPart(text, i, 0)),
    anyPosition.map((i) => changePart(i, (part) => reencodeBase64(part, i))),
    fc.constantFrom<Mutation[]>(
      (text) => text.toUpperCase(),
      (text) => text.toLowerCase(),
      (text) => encodeURIComponent(text.toWellFormed()),
      (text) => JSON.stringify(text),
      (text) => text.split('.').toReversed().join('.'),
      (text) => text.replaceAll('-', '+').replaceAll('_', '/'),
      (text) => text.replaceAll('+', '-').replaceAll('/', '_'),
      (text) => text.replaceAll('=', ''),
      (text) => text.replace(/(.{20})/gu, '$1\n'),
      (text) => Buffer.from(text).toString('base64'),
      () => '',
    ),
  );
}

/** Generates genuine strings with one to three of these changes. Some results may still be genuine. */
export function arbitraryMutants(genuine: readonly string[]): fc.Arbitrary<string> {
  return fc
    .tuple(
      fc.constantFrom(...genuine),
      fc.array(arbitraryTextMutation(genuine), { minLength: 1, maxLength: 3 }),
    )
    .map(([text, changes]) => changes.reduce((current, change) => change(current), text));
}

/** Generates arbitrary JSON, including values that programs tend to confuse. */
export function arbitraryJson(): fc.Arbitrary<unknown> {
  return fc.oneof(
    fc.jsonValue(),
    fc.constantFrom<unknown>(...TRICKY_STRINGS, 0, -1, 1, 2 ** 53, 1e308, true, null, [], {}),
  );
}

/**
 * Asserts that a request made with a mutant is refused with one of the given codes, and that the message contains no
 * secret.
 */
export async function assertRefused(
  send: () => unknown,
  { codes, secrets }: { codes: readonly string[]; secrets: readonly string[] },
): Promise<void> {
  const outcome: unknown = await Promise.resolve()
    .then(send)
    .then(
      () => 'it was let through',
      (error: unknown) => error,
    );
  assert.ok(outcome instanceof ColonnadeError, String(outcome));
  assert.ok(
    codes.includes(outcome.code),
    `${outcome.code}: ${outcome.message} ${String(outcome.cause ?? '')}`,
  );
  assertNoSecretIn(outcome.message, secrets);
}

/**
 * Asserts that no token can be forged from genuine ones without the key: every mutant is `unauthorized`, regardless of
 * what was accepted before.
 * @param genuine valid tokens. A mutant that equals one of them is skipped.
 */
export function assertMutantsRefused(
  genuine: readonly string[],
  use: (token: string) => Promise<unknown>,
  runs = 2500,
): Promise<void> {
  const refusal = { codes: ['unauthorized'], secrets: genuine };
  const property = fc.property(arbitraryMutants(genuine), async (token) => {
    if (!genuine.includes(token)) await assertRefused(() => use(token), refusal);
  });
  return fc.assert(property, getFuzzOptions(runs));
}

/** Asserts that `text` contains no part of any secret. */
export function assertNoSecretIn(text: string, secrets: readonly string[]): void {
  for (const part of secrets.flatMap((secret) => secret.split('.')))
    assert.ok(part.length < 8 || !text.includes(part), 'the answer holds a part of what is secret');
}

function changeAt(position: number, mutate: (code: number) => number): Mutation {
  return (text) => {
    const index = position % Math.max(1, text.length);
    return (
      text.slice(0, index) + String.fromCharCode(mutate(text.charCodeAt(index) || 0)) + text.slice(index + 1)
    );
  };
}

function splice(position: number, drop: number, insert: string): Mutation {
  return (text) => {
    const index = position % (text.length + 1);
    return text.slice(0, index) + insert + text.slice(index + drop);
  };
}

/** Changes one part of a string. Parts are separated by dots, or by underscores if there is no dot. */
function changePart(position: number, mutate: (part: string) => string): Mutation {
  return (text) => {
    const separator = text.includes('.') ? '.' : '_';
    const parts = text.split(separator);
    const index = position % parts.length;
    return parts.map((part, i) => (i === index ? mutate(part) : part)).join(separator);
  };
}

function swapPart(other: string, position: number, from: number): Mutation {
  const parts = other.split(other.includes('.') ? '.' : '_');
  return changePart(position, () => parts[from % parts.length] ?? '');
}

/** Returns different base64 for the same bytes, using stray trailing bits, padding or spaces. */
function reencodeBase64(part: string, position: number): string {
  const last = part.at(-1) ?? '';
  const alphabet = BASE64URL_ALPHABET.includes(last) ? BASE64URL_ALPHABET : BASE64_ALPHABET;
  const stray = alphabet[alphabet.indexOf(last) ^ ((position % 3) + 1)] ?? last;
  const spellings = [
    `${part.slice(0, -1)}${stray}`,
    `${part}=`,
    `${part}==`,
    `${part.slice(0, 4)}\n${part.slice(4)}`,
  ];
  return spellings[position % spellings.length] as string;
}
