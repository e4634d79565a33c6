import assert from 'node:assert/strict';
import { ColonnadeError } from '@colonnade/contracts';
import { generatedCases } from './generated-cases.ts';
import { fc } from './property.ts';

/** Returns property options that run `all` cases in the soak run, and a sample in other runs. */
export function fuzzRuns(all: number): { numRuns: number } {
  return { numRuns: generatedCases(all, 50) };
}

/** Property names that every object has, and strings that tend to trip up parsers. */
export const ODD_TEXTS = [
  ...['__proto__', 'constructor', 'toString', 'hasOwnProperty', 'null', 'undefined', 'NaN', '{}', '[]', '""'],
  ...['', ' ', '\n', '\r\n', '\t', '\u0000', '\ufeff', '\u202e', '\ud800', 'İ', 'ﬀ', '𐀀', 'é', '\u0301'],
  ...['=', '==', '+', '/', '-', '_', '.', '..', '../', '%00', '%2e', '\\', '"', "'", ';', ':', 'e30', 'AAAA'],
];

type Change = (text: string) => string;
const ALPHABET = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_';
const STANDARD = ALPHABET.replace('-_', '+/');

/**
 * Generates malicious or accidental changes to a string's bits, characters, parts, length or encoding.
 * @param others strings whose parts may be spliced in
 */
export function textChanges(others: readonly string[]): fc.Arbitrary<Change> {
  const place = fc.nat();
  const odd = fc.constantFrom(...ODD_TEXTS);
  const insert = fc.oneof(
    odd,
    fc.string({ unit: 'binary', maxLength: 6 }),
    fc.base64String({ maxLength: 8 }),
  );
  const length = fc.constantFrom(1, 2, 3, 4, 1000, 60_000);
  return fc.oneof(
    fc.tuple(place, fc.nat(7)).map(([p, bit]) => changeAt(p, (c) => c ^ (1 << bit))),
    fc.tuple(place, fc.nat(12), insert).map(([p, drop, text]) => splice(p, drop, text)),
    place.map(
      (p): Change =>
        (text) =>
          text.slice(0, p % (text.length + 1)),
    ),
    place.map(
      (p): Change =>
        (text) =>
          text.slice(p % (text.length + 1)),
    ),
    fc.constantFrom('', '.', ',', ' ', '\n').map(
      (between): Change =>
        (text) =>
          text + between + text,
    ),
    fc.tuple(fc.constantFrom('A', '=', '.', '\u0000', '𐀀'), length).map(
      ([c, n]) =>
        (text: string) =>
          text + c.repeat(n),
    ),
    fc.tuple(fc.constantFrom(...others), place, place).map(([other, i, j]) => swapPart(other, i, j)),
    fc.tuple(odd, place).map(([text, i]) => swapPart(text, i, 0)),
    place.map((i) => changePart(i, (part) => reencodeBase64(part, i))),
    fc.constantFrom<Change[]>(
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
export function mutantsOf(genuine: readonly string[]): fc.Arbitrary<string> {
  return fc
    .tuple(fc.constantFrom(...genuine), fc.array(textChanges(genuine), { minLength: 1, maxLength: 3 }))
    .map(([text, changes]) => changes.reduce((now, change) => change(now), text));
}

/** Generates arbitrary JSON, including values that programs tend to confuse. */
export function anyJson(): fc.Arbitrary<unknown> {
  return fc.oneof(
    fc.jsonValue(),
    fc.constantFrom<unknown>(...ODD_TEXTS, 0, -1, 1, 2 ** 53, 1e308, true, null, [], {}),
  );
}

/**
 * Asserts that a request made with a mutant is refused with one of the given codes, and that the message contains no
 * secret.
 */
export async function assertRefused(
  ask: () => unknown,
  { codes, secrets }: { codes: readonly string[]; secrets: readonly string[] },
): Promise<void> {
  const outcome: unknown = await Promise.resolve()
    .then(ask)
    .then(
      () => 'it was let through',
      (thrown: unknown) => thrown,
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
  const property = fc.asyncProperty(mutantsOf(genuine), async (token) => {
    if (!genuine.includes(token)) await assertRefused(() => use(token), refusal);
  });
  return fc.assert(property, fuzzRuns(runs));
}

/** Asserts that `text` contains no part of any secret. */
export function assertNoSecretIn(text: string, secrets: readonly string[]): void {
  for (const part of secrets.flatMap((secret) => secret.split('.')))
    assert.ok(part.length < 8 || !text.includes(part), 'the answer holds a part of what is secret');
}

function changeAt(place: number, how: (code: number) => number): Change {
  return (text) => {
    const at = place % Math.max(1, text.length);
    return text.slice(0, at) + String.fromCharCode(how(text.charCodeAt(at) || 0)) + text.slice(at + 1);
  };
}

function splice(place: number, drop: number, insert: string): Change {
  return (text) => {
    const at = place % (text.length + 1);
    return text.slice(0, at) + insert + text.slice(at + drop);
  };
}

/** Changes one part of a string. Parts are separated by dots, or by underscores if there is no dot. */
function changePart(place: number, how: (part: string) => string): Change {
  return (text) => {
    const between = text.includes('.') ? '.' : '_';
    const parts = text.split(between);
    const at = place % parts.length;
    return parts.map((part, i) => (i === at ? how(part) : part)).join(between);
  };
}

function swapPart(other: string, place: number, from: number): Change {
  const parts = other.split(other.includes('.') ? '.' : '_');
  return changePart(place, () => parts[from % parts.length] ?? '');
}

/** Returns different base64 for the same bytes, using stray trailing bits, padding or spaces. */
function reencodeBase64(part: string, place: number): string {
  const last = part.at(-1) ?? '';
  const alphabet = ALPHABET.includes(last) ? ALPHABET : STANDARD;
  const stray = alphabet[alphabet.indexOf(last) ^ ((place % 3) + 1)] ?? last;
  const spellings = [
    `${part.slice(0, -1)}${stray}`,
    `${part}=`,
    `${part}==`,
    `${part.slice(0, 4)}\n${part.slice(4)}`,
  ];
  return spellings[place % spellings.length] as string;
}
