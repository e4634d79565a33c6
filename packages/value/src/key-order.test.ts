import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fc } from '@colonnade/test-support/property';
import { stringifyCanonical, stringifyOrdered } from './canonical.ts';
import {
  isIndexKey,
  orderedEntries,
  orderedKeys,
  toOrderedObject,
  valuesEqualWithKeyOrder,
} from './key-order.ts';
import { parseValue } from './parse.ts';
import { fromPlain } from './plain.ts';
import { type ValueObject, valuesEqual } from './value.ts';
import { valueFromSaltYaml, valueFromYaml } from './yaml-read.ts';
import { valueToYaml } from './yaml-write.ts';

const TEXT = '{"zeta":1,"22":2,"*":3,"alpha":{"b":1,"10":[{"9":1,"8":{}}],"a":2}}';
const SORTED = '{"*":3,"22":2,"alpha":{"10":[{"8":{},"9":1}],"a":2,"b":1},"zeta":1}';

test('keys keep their order at every depth, but are sorted in the canonical text', () => {
  const value = parseValue(TEXT);
  assert.equal(stringifyOrdered(value), TEXT);
  assert.equal(stringifyOrdered(fromPlain(value)), TEXT);
  assert.equal(stringifyOrdered(valueFromYaml(valueToYaml(value))), TEXT);
  assert.equal(stringifyOrdered(valueFromSaltYaml(valueToYaml(value))), TEXT);
  assert.equal(stringifyCanonical(value), SORTED);
  assert.equal(stringifyOrdered(parseValue(SORTED)), SORTED);
});

test('preserves any order of arbitrary keys', async () => {
  const key = fc.oneof(
    fc.nat(30).map(String),
    fc.constantFrom('4294967294', '4294967295', '01', ''),
    fc.string(),
  );
  await fc.assert(
    fc.property(fc.uniqueArray(key), (keys) => {
      const text = `{${keys.map((name) => `${JSON.stringify(name)}:0`).join(',')}}`;
      const value = parseValue(text) as ValueObject;
      assert.deepEqual([...orderedKeys(value)], keys);
      assert.equal(stringifyOrdered(value), text);
      assert.deepEqual(orderedEntries(toOrderedObject(orderedEntries(value))), orderedEntries(value));
      assert.deepEqual([...orderedKeys(toOrderedObject([...keys, ...keys].map((name) => [name, 0n])))], keys);
      for (const name of keys)
        assert.equal(isIndexKey(name), Object.keys({ '-': 0, [name]: 0 })[0] === name && name !== '-');
    }),
  );
});

test('a modified object keeps the order of its remaining keys and appends new ones', () => {
  const value = parseValue('{"b":1,"2":1,"1":1}') as ValueObject;
  delete value[2];
  value[0] = 1n;
  assert.equal(stringifyOrdered(value), '{"b":1,"1":1,"0":1}');
});

test('values that differ only in key order are equal but not identical', () => {
  const a = parseValue('{"x":{"b":1,"2":1}}');
  const b = parseValue('{"x":{"2":1,"b":1}}');
  assert.ok(
    valuesEqual(a, b) &&
      !valuesEqualWithKeyOrder(a, b) &&
      valuesEqualWithKeyOrder(a, parseValue(stringifyOrdered(a))),
  );
});
