import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ColonnadeError, LIMITS } from '@colonnade/contracts';
import { fromPlain, parseValue, type Value } from '@colonnade/value';
import { checkPlainValue, isSealedValue } from './pillar-value.ts';

const buildNestedList = (levels: number) =>
  parseValue('['.repeat(levels) + ']'.repeat(levels), { maxDepth: 100 });
const isInvalidValueError = (error: unknown) =>
  error instanceof ColonnadeError && error.code === 'value_invalid' && error.field === 'value';
const buildSealedValue = (overrides: object = {}): Value =>
  fromPlain({
    $enc: {
      v: 1,
      alg: 'A256GCM',
      kid: 'k',
      nonce_b64: 'AAAA',
      ct_b64: 'AAAA',
      dek_wrap_alg: 'A256GCM',
      dek_wrap_nonce_b64: 'AAAA',
      dek_wrapped_b64: 'AAAA',
      ...overrides,
    },
  });

test('allows depth and size up to the limit, but not beyond', () => {
  checkPlainValue(buildNestedList(LIMITS.valueDepth));
  assert.throws(() => checkPlainValue(buildNestedList(LIMITS.valueDepth + 1)), isInvalidValueError);
  // Size is measured in canonical UTF-8 bytes, including the quotes.
  checkPlainValue('x'.repeat(LIMITS.valueBytes - 2));
  assert.throws(() => checkPlainValue('x'.repeat(LIMITS.valueBytes - 1)), isInvalidValueError);
  checkPlainValue('ж'.repeat(LIMITS.valueBytes / 2 - 1));
  assert.throws(() => checkPlainValue('ж'.repeat(LIMITS.valueBytes / 2)), isInvalidValueError);
});

test('rejects the key $enc anywhere in a plain value', () => {
  for (const text of ['{"$enc":1}', '{"a":{"$enc":1}}', '[[{"$enc":{}}]]', '{"a":1,"$enc":null}']) {
    assert.throws(() => checkPlainValue(parseValue(text)), isInvalidValueError, text);
  }
  checkPlainValue(parseValue('{"a":"$enc","$Enc":1,"enc":{"$ enc":1}}'));
});

test('recognizes an encrypted value by its key, and requires it to be complete', () => {
  assert.ok(isSealedValue(buildSealedValue()));
  assert.ok(!isSealedValue('text') && !isSealedValue(parseValue('{"a":{"$enc":1}}')));
  for (const overrides of [
    { v: 2 },
    { v: 1.5 },
    { alg: 'none' },
    { kid: '' },
    { ct_b64: 'AAA' },
    { ct_b64: 'A A=' },
    { more: 1 },
  ]) {
    assert.throws(
      () => isSealedValue(buildSealedValue(overrides)),
      isInvalidValueError,
      JSON.stringify(overrides),
    );
  }
  const extra = Object.assign(Object.create(null), buildSealedValue() as object, { more: 1n }) as Value;
  assert.throws(() => isSealedValue(extra), isInvalidValueError);
});

test('an encrypted value has the same size limit as a plain one', () => {
  const buildSealedWithSize = (bytes: number) =>
    buildSealedValue({ ct_b64: Buffer.alloc(bytes + 16).toString('base64') });
  assert.ok(isSealedValue(buildSealedWithSize(LIMITS.valueBytes)));
  assert.throws(() => isSealedValue(buildSealedWithSize(LIMITS.valueBytes + 1)), isInvalidValueError);
});
