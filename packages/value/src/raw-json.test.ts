import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  attachRawJson,
  joinJsonMembers,
  splitJsonMembers,
  stringifyCanonical,
  stringifyOrdered,
} from './index.ts';

test('splitting and rejoining JSON preserves its numbers, key order and strings', () => {
  const json = String.raw` { "2": 1.10, "\u0061:,": [ 1E5, {"b": "\"]} \\"}, [] ], "1": -0, "": {} } `;
  assert.equal(
    joinJsonMembers(splitJsonMembers(json)),
    String.raw`{"2":1.10,"a:,":[1E5,{"b":"\"]} \\"},[]],"1":-0,"":{}}`,
  );
  assert.deepEqual(Object.fromEntries(splitJsonMembers('[0.10, [1, 2], ""]')), {
    0: '0.10',
    1: '[1,2]',
    2: '""',
  });
  for (const empty of ['{}', '[]', '1.10', '"a"']) assert.equal(splitJsonMembers(empty).size, 0);
});

test('kept JSON replaces its object in ordered text, but not in a copy or in canonical text', () => {
  const withRawJson = attachRawJson({ a: 1.1 }, '{"a":1.10}');
  assert.equal(stringifyOrdered([withRawJson, { ...withRawJson }]), '[{"a":1.10},{"a":1.1}]');
  assert.equal(stringifyCanonical(withRawJson), '{"a":1.1}');
});
