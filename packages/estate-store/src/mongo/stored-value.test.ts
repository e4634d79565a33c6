import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ColonnadeError } from '@colonnade/contracts';
import { arbitraryValue } from '@colonnade/test-support/arbitrary-value';
import { fc } from '@colonnade/test-support/property';
import { parseValue, stringifyCanonical } from '@colonnade/value';
import { BSON, Decimal128, Int32, Long, ObjectId, Timestamp } from 'mongodb';
import { packStoredValue, readStoredValue } from './stored-value.ts';

const roundTripBson = (document: object) =>
  BSON.deserialize(BSON.serialize(document), { promoteValues: false });

const roundTrip = (text: string) => {
  const stored = packStoredValue(parseValue(text, { maxDepth: 512 }));
  return { stored, text: stringifyCanonical(readStoredValue(roundTripBson(stored))) };
};

test('stores integers, floats and strings as ordinary BSON and preserves their types', () => {
  const texts = [
    'null',
    'true',
    '""',
    '"\\u0000"',
    '0',
    '-0.0',
    '1',
    '1.0',
    '[1,1.0,[],{}]',
    '{"":{"a.b":1}}',
  ];
  const edges = ['2147483647', '2147483648', '-2147483649', '9223372036854775807', '-9223372036854775808'];
  for (const text of [...texts, ...edges]) {
    const { stored, text: roundTripped } = roundTrip(text);
    assert.equal(roundTripped, text);
    assert.ok('value' in stored, text);
  }
  const small = packStoredValue(7n) as { value: unknown };
  const large = packStoredValue(2n ** 40n) as { value: unknown };
  assert.ok(small.value instanceof Int32 && large.value instanceof Long);
});

test('keys that are special to MongoDB, its driver or JavaScript are treated as ordinary keys', () => {
  const keys = [
    '$enc',
    '$set',
    'a.b',
    '$a.b',
    '__proto__',
    'constructor',
    'toJSON',
    'toBSON',
    '_bsontype',
    '_id',
  ];
  for (const key of keys) {
    const text = `{${JSON.stringify(key)}:{${JSON.stringify(key)}:"ObjectId"}}`;
    const { stored, text: roundTripped } = roundTrip(text);
    assert.equal(roundTripped, text);
    assert.ok('value' in stored, key);
  }
});

test('a value that BSON would alter is stored as text, without a value field', () => {
  const deep = `${'['.repeat(120)}1${']'.repeat(120)}`;
  for (const text of ['{"a\\u0000b":1}', '{"$id":1,"$ref":"a.b"}', '[{"$db":1}]', deep]) {
    const { stored, text: roundTripped } = roundTrip(text);
    assert.equal(roundTripped, text);
    assert.deepEqual(Object.keys(stored), ['value_json'], text);
  }
});

test('every value survives a round trip', async () => {
  await fc.assert(
    fc.property(arbitraryValue(), (value) => {
      assert.equal(roundTrip(stringifyCanonical(value)).text, stringifyCanonical(value));
    }),
    { numRuns: 1000 },
  );
});

test("reads another program's Timestamp as an integer", () => {
  assert.equal(readStoredValue(roundTripBson({ value: new Timestamp({ t: 1, i: 3 }) })), 2n ** 32n + 3n);
});

test('rejects non-JSON types and NaN', () => {
  const foreign = [new ObjectId(), new Date(0), Decimal128.fromString('1'), Number.NaN, /a/u, undefined];
  for (const value of foreign) {
    const read = () => readStoredValue(roundTripBson({ value }));
    // BSON has no undefined. The driver writes it as null only inside a list.
    if (value === undefined) assert.throws(() => readStoredValue({}), ColonnadeError);
    else assert.throws(read, { code: 'internal' }, String(value));
  }
});
