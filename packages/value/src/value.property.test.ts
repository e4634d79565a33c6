import assert from 'node:assert/strict';
import { test } from 'node:test';
import { arbitraryValue } from '@colonnade/test-support/arbitrary-value';
import { fc } from '@colonnade/test-support/property';
import { stringifyCanonical, toCanonicalBytes } from './canonical.ts';
import { ValueError } from './errors.ts';
import { parseValue } from './parse.ts';
import { isValue, type Value, valuesEqual } from './value.ts';
import { valueFromYaml } from './yaml-read.ts';
import { valueToYaml } from './yaml-write.ts';

const RUNS = { numRuns: 1000 };

test('every generated value is valid', async () => {
  await fc.assert(
    fc.property(arbitraryValue(), (value) => isValue(value)),
    RUNS,
  );
});

test('parse(canonical(v)) is v, from text and from bytes', async () => {
  await fc.assert(
    fc.property(arbitraryValue(), (value) => {
      assert.ok(valuesEqual(parseValue(stringifyCanonical(value)), value));
      assert.ok(valuesEqual(parseValue(toCanonicalBytes(value)), value));
    }),
    RUNS,
  );
});

test('canonical(parse(canonical(v))) is canonical(v)', async () => {
  await fc.assert(
    fc.property(arbitraryValue(), (value) => {
      const text = stringifyCanonical(value);
      assert.equal(stringifyCanonical(parseValue(text)), text);
    }),
    RUNS,
  );
});

test('two values are equal exactly when their canonical texts are', async () => {
  await fc.assert(
    fc.property(arbitraryValue(1), arbitraryValue(1), (a, b) => {
      assert.equal(valuesEqual(a, b), stringifyCanonical(a) === stringifyCanonical(b));
    }),
    { numRuns: 3000 },
  );
});

test('every value round-trips through YAML', async () => {
  await fc.assert(
    fc.property(arbitraryValue(), (value) => {
      assert.ok(valuesEqual(valueFromYaml(valueToYaml(value)), value));
    }),
    RUNS,
  );
});

test('corrupted input either parses or is rejected with a position inside it', async () => {
  const corruptedJson = fc
    .tuple(
      arbitraryValue().map(stringifyCanonical),
      fc.nat(),
      fc.nat({ max: 3 }),
      fc.string({ unit: 'binary', maxLength: 2 }),
    )
    .map(([text, position, deleteCount, insertion]) => {
      const start = position % (text.length + 1);
      return text.slice(0, start) + insertion + text.slice(start + deleteCount);
    });
  await fc.assert(
    fc.property(corruptedJson, (text) => checkRefusalOrValue(text)),
    { numRuns: 5000 },
  );
});

// JSON.parse is the reference for what counts as JSON. We may be stricter, but never more lenient.
function checkRefusalOrValue(text: string): void {
  let value: Value;
  try {
    value = parseValue(text);
  } catch (error) {
    assert.ok(error instanceof ValueError);
    assert.ok(error.offset !== undefined && error.offset >= 0 && error.offset <= text.length);
    if (error.code === 'syntax') assert.throws(() => JSON.parse(text), SyntaxError);
    return;
  }
  assert.doesNotThrow(() => JSON.parse(text));
  assert.equal(stringifyCanonical(parseValue(stringifyCanonical(value))), stringifyCanonical(value));
}
