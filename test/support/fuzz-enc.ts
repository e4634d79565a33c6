import { arbitraryJson, arbitraryMutants, arbitraryTextMutation, TRICKY_STRINGS } from './fuzz.ts';
import { fc } from './property.ts';

/** The eight fields of an encrypted value, as they appear in JSON. */
export type EncFields = Readonly<Record<string, string | number>>;

/** An ordered list of names and raw JSON values. A name may repeat, and a value may be invalid JSON. */
type Members = readonly (readonly [string, string])[];
type Mutation = (members: Members) => Members;

const BYTE_FIELDS = ['nonce_b64', 'ct_b64', 'dek_wrap_nonce_b64', 'dek_wrapped_b64'];
const FIELDS = ['v', 'alg', 'kid', 'dek_wrap_alg', ...BYTE_FIELDS];
const NUMBERS = [
  '1.0',
  '1e0',
  '-0',
  '0',
  '2',
  '01',
  '+1',
  '1n',
  '9223372036854775808',
  '-9223372036854775809',
  '0x1',
];
/** Larger than any valid value, but within the message size limit. */
const HUGE = 'A'.repeat(400_000);

/**
 * Generates encrypted values as JSON with one or two mutations to a field, between fields, to a type or to the
 * structure. Some results are not valid JSON, and some happen to be genuine.
 */
export function arbitraryEncMutants(genuine: readonly EncFields[]): fc.Arbitrary<string> {
  const change = arbitraryMemberMutation(genuine);
  const fieldMutants = fc
    .tuple(fc.constantFrom(...genuine), fc.array(change, { minLength: 1, maxLength: 2 }), arbitraryWrapper)
    .map(([fields, changes, wrap]) =>
      wrap(formatMembers(changes.reduce((members, mutate) => mutate(members), toMembers(fields)))),
    );
  const textMutants = arbitraryMutants(genuine.map((fields) => formatMembers(toMembers(fields))));
  return fc.oneof({ weight: 5, arbitrary: fieldMutants }, { weight: 1, arbitrary: textMutants });
}

export function formatEncValue(fields: EncFields): string {
  return formatMembers(toMembers(fields));
}

/** Generates the wrapper around the eight fields, which is usually the correct one. */
const arbitraryWrapper = fc.oneof(
  { weight: 9, arbitrary: fc.constant((text: string) => text) },
  {
    weight: 1,
    arbitrary: fc.constantFrom<((text: string) => string)[]>(
      (text) => `[${text}]`,
      (text) => `{"$enc":${text}}`,
      (text) => `${text.slice(0, -1)},"x":1}`,
      (text) => `${text.slice(0, -1)},"__proto__":{}}`,
      (text) => `${text.slice(0, -1)},${text.slice(1)}`,
      (text) => JSON.stringify(text),
      (text) => text + text,
      (text) => text.slice(0, -1),
      (text) => ` ${text} `,
      (text) => `\ufeff${text}`,
      (text) => text.replace('$enc', '$ENC'),
      (text) => text.replace('$enc', '\\u0024enc'),
    ),
  },
);

function arbitraryMemberMutation(genuine: readonly EncFields[]): fc.Arbitrary<Mutation> {
  const field = fc.constantFrom(...FIELDS);
  const other = fc.constantFrom(...genuine);
  const texts = genuine.flatMap((fields) => Object.values(fields).map(String));
  const json = fc.oneof(
    arbitraryJson().map((value) => JSON.stringify(value)),
    fc.constantFrom(...NUMBERS, JSON.stringify(HUGE)),
  );
  const oddName = fc.constantFrom(...TRICKY_STRINGS, 'extra', '$enc', 'V', 'v ', 'kid\u0000', 'ct_b64\u200b');
  return fc.oneof(
    fc
      .tuple(field, arbitraryTextMutation(texts))
      .map(([name, change]) => mutateMember(name, (text) => mutateText(text, change))),
    fc
      .tuple(fc.constantFrom(...BYTE_FIELDS), arbitraryByteMutation())
      .map(([name, mutate]) => mutateMember(name, (text) => mutateBytes(text, mutate))),
    fc
      .tuple(field, field, other)
      .map(([to, from, fields]) => mutateMember(to, () => JSON.stringify(fields[from]))),
    fc.tuple(field, json).map(([name, text]) => mutateMember(name, () => text)),
    field.map(
      (name): Mutation =>
        (members) =>
          members.filter(([key]) => key !== name),
    ),
    fc.tuple(oddName, json).map(
      ([name, text]): Mutation =>
        (members) => [...members, [name, text]],
    ),
    fc.tuple(field, other).map(([name, fields]): Mutation => {
      return (members) => [...members, [name, JSON.stringify(fields[name])]];
    }),
    fc.tuple(field, oddName).map(([name, next]): Mutation => {
      return (members) => members.map(([key, text]) => [key === name ? next : key, text]);
    }),
    fc.shuffledSubarray(FIELDS, { minLength: FIELDS.length }).map((order): Mutation => {
      return (members) => members.toSorted(([a], [b]) => order.indexOf(a) - order.indexOf(b));
    }),
  );
}

function arbitraryByteMutation(): fc.Arbitrary<(bytes: Buffer) => Uint8Array> {
  return fc.oneof(
    fc.tuple(fc.nat(), fc.nat(7)).map(([position, bit]) => (bytes: Buffer) => {
      const index = position % Math.max(1, bytes.length);
      return bytes.map((byte, i) => (i === index ? byte ^ (1 << bit) : byte));
    }),
    fc.nat(20).map((count) => (bytes: Buffer) => bytes.subarray(0, Math.max(0, bytes.length - count))),
    fc.nat(20).map((count) => (bytes: Buffer) => bytes.subarray(count)),
    fc
      .uint8Array({ minLength: 1, maxLength: 20 })
      .map((extraBytes) => (bytes: Buffer) => Buffer.concat([bytes, extraBytes])),
    fc.constantFrom<((bytes: Buffer) => Uint8Array)[]>(
      (bytes) => Buffer.concat([bytes, bytes]),
      (bytes) => bytes.toReversed(),
      (bytes) => Buffer.alloc(bytes.length),
    ),
    fc.uint8Array({ maxLength: 60 }).map((bytes) => () => bytes),
  );
}

function toMembers(fields: EncFields): Members {
  return Object.entries(fields).map(([name, value]) => [name, JSON.stringify(value)]);
}

function formatMembers(members: Members): string {
  return `{"$enc":{${members.map(([name, text]) => `${JSON.stringify(name)}:${text}`).join(',')}}}`;
}

function mutateMember(name: string, mutate: (text: string) => string): Mutation {
  return (members) => members.map(([key, text]) => [key, key === name ? mutate(text) : text]);
}

/** Applies `change` to the contents of a JSON string, or to the raw JSON if it is not a string. */
function mutateText(json: string, change: (text: string) => string): string {
  return json.startsWith('"') ? JSON.stringify(change(unquote(json))) : change(json);
}

function mutateBytes(json: string, mutate: (bytes: Buffer) => Uint8Array): string {
  return JSON.stringify(Buffer.from(mutate(Buffer.from(unquote(json), 'base64'))).toString('base64'));
}

function unquote(json: string): string {
  try {
    return String(JSON.parse(json));
  } catch {
    return json;
  }
}
