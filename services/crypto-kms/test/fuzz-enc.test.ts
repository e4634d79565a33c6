import assert from 'node:assert/strict';
import { createSecretKey, randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { type Enc, encodeTree, zEnc } from '@colonnade/contracts';
import { type Kek, type KekProvider, openValue, resealValue, rewrapDek, sealValue } from '@colonnade/keyring';
import {
  arbitraryMutants,
  arbitraryTextMutation,
  assertRefused,
  getFuzzOptions,
} from '@colonnade/test-support/fuzz';
import { arbitraryEncMutants } from '@colonnade/test-support/fuzz-enc';
import { fc } from '@colonnade/test-support/property';
import { parseValue, toPlain, type Value, ValueError, valuesEqual } from '@colonnade/value';

const keks: Kek[] = ['pillars-v1', 'pillars-v2'].map((kid) => ({
  kid,
  key: createSecretKey(randomBytes(32)),
}));
const fakeKeys = (active: number): KekProvider => ({
  active: () => keks[active] as Kek,
  find: (kid) => keks.find((kek) => kek.kid === kid),
  prepare: async () => {},
});
const KEYS = fakeKeys(0);
const AAD = 'minion:web1:minion_id:web1;master:m1:db.password';
const OTHER = 'minion:web2:minion_id:web2;master:m1:db.password';
const SECRET = 'correct horse battery staple';

const seal = (keys: KekProvider, aad: string, value: string): Value =>
  encodeTree(zEnc, sealValue(keys, aad, value));
/** The values that decrypt here, with their plaintext. The one value left out was encrypted for a different context. */
const validValues = [
  { sealed: seal(KEYS, AAD, SECRET), plain: SECRET },
  { sealed: seal(KEYS, AAD, 'another'), plain: 'another' },
  { sealed: seal(fakeKeys(1), AAD, `${SECRET}!`), plain: `${SECRET}!` },
];
const getEncFields = (sealed: Value) => (toPlain(sealed) as { $enc: Record<string, string | number> }).$enc;
const genuine = [...validValues.map(({ sealed }) => sealed), seal(KEYS, OTHER, SECRET)].map(getEncFields);
const refusal = {
  codes: ['value_invalid', 'kid_unknown', 'decrypt_failed'],
  secrets: [
    SECRET,
    ...genuine.flatMap(({ ct_b64, dek_wrapped_b64 }) => [String(ct_b64), String(dek_wrapped_b64)]),
  ],
};

/** Returns undefined if no message could carry this text, which also counts as a refusal. */
function parse(text: string): Value | undefined {
  try {
    return parseValue(Buffer.from(text));
  } catch (error) {
    assert.ok(error instanceof ValueError, String(error));
    return undefined;
  }
}

test('a mutated value decrypts only if it is equivalent to one that was encrypted here', async () => {
  const runs = getFuzzOptions(4000);
  let opened = 0;
  let read = 0;
  await fc.assert(
    fc.property(arbitraryEncMutants(genuine), async (text) => {
      const value = parse(text);
      if (value === undefined) return;
      read += 1;
      const match = validValues.find(({ sealed }) => valuesEqual(sealed, value));
      if (match === undefined) {
        await assertRefused(() => openValue(KEYS, AAD, value), refusal);
        await assertRefused(() => resealValue(KEYS, { from: AAD, to: OTHER }, value), refusal);
      } else {
        opened += 1;
        assert.equal(openValue(KEYS, AAD, value), match.plain);
        const moved = encodeTree(zEnc, resealValue(KEYS, { from: AAD, to: OTHER }, value));
        assert.equal(openValue(KEYS, OTHER, moved), match.plain);
      }
    }),
    runs,
  );
  // Make sure that the mutations aren't too coarse to find anything.
  assert.ok(read > runs.numRuns / 8 && opened > runs.numRuns / 800, `${read} read, ${opened} genuine`);
});

test('a mutated wrapping is rewrapped only if it is equivalent to one that was created here', async () => {
  type Wrapping = Pick<Enc['$enc'], 'kid' | 'dek_wrap_nonce_b64' | 'dek_wrapped_b64'>;
  const names = ['kid', 'dek_wrap_nonce_b64', 'dek_wrapped_b64'] as const;
  const pick = (fields: Record<string, unknown>) =>
    Object.fromEntries(names.map((name) => [name, fields[name]])) as Wrapping;
  const validWrappings = validValues.map(({ sealed }) => pick(getEncFields(sealed)));
  const texts = genuine.flatMap((fields) => names.map((name) => String(fields[name])));
  const changed = fc.tuple(fc.constantFrom(...genuine), fc.constantFrom(...genuine), fc.subarray([...names]));
  await fc.assert(
    fc.property(
      changed,
      fc.constantFrom(...names),
      arbitraryTextMutation(texts),
      fc.boolean(),
      async (...args) => {
        const [[base, other, swapped], name, change, isChanged] = args;
        const mixed = pick({ ...base, ...Object.fromEntries(swapped.map((field) => [field, other[field]])) });
        const wrapping = isChanged ? { ...mixed, [name]: change(mixed[name]) } : mixed;
        if (validWrappings.some((valid) => names.every((field) => valid[field] === wrapping[field]))) {
          assert.equal(rewrapDek(fakeKeys(1), AAD, wrapping).kid, 'pillars-v2');
          return;
        }
        await assertRefused(() => rewrapDek(fakeKeys(1), AAD, wrapping), refusal);
      },
    ),
    getFuzzOptions(1500),
  );
});

test('nothing decrypts in a context that differs in any way', async () => {
  await fc.assert(
    fc.property(arbitraryMutants([AAD, OTHER]), fc.constantFrom(...validValues), async (aad, { sealed }) => {
      if (Buffer.from(aad).equals(Buffer.from(AAD))) return;
      await assertRefused(() => openValue(KEYS, aad, sealed), refusal);
    }),
    getFuzzOptions(1000),
  );
});
