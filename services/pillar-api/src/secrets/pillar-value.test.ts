import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ColonnadeError, LIMITS } from '@colonnade/contracts';
import { fromPlain, parseValue, type Value } from '@colonnade/value';
import { checkPlainValue, isSealedValue } from './pillar-value.ts';

const nested = (levels: number) => parseValue('['.repeat(levels) + ']'.repeat(levels), { maxDepth: 100 });
const invalid = (thrown: unknown) =>
  thrown instanceof ColonnadeError && thrown.code === 'value_invalid' && thrown.field === 'value';
const sealed = (change: object = {}): Value =>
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
      ...change,
    },
  });

test('allows depth and size up to the limit, but not beyond', () => {
  checkPlainValue(nested(LIMITS.valueDepth));
  assert.throws(() => checkPlainValue(nested(LIMITS.valueDepth + 1)), invalid);
  // Size is measured in canonical UTF-8 bytes, including the quotes.
  checkPlainValue('x'.repeat(LIMITS.valueBytes - 2));
  assert.throws(() => checkPlainValue('x'.repeat(LIMITS.valueBytes - 1)), invalid);
  checkPlainValue('ж'.repeat(LIMITS.valueBytes / 2 - 1));
  assert.throws(() => checkPlainValue('ж'.repeat(LIMITS.valueBytes / 2)), invalid);
});

test('rejects the key $enc anywhere in a plain value', () => {
  for (const text of ['{"$enc":1}', '{"a":{"$enc":1}}', '[[{"$enc":{}}]]', '{"a":1,"$enc":null}']) {
    assert.throws(() => checkPlainValue(parseValue(text)), invalid, text);
  }
  checkPlainValue(parseValue('{"a":"$enc","$Enc":1,"enc":{"$ enc":1}}'));
});

test('recognizes an encrypted value by its key, and requires it to be complete', () => {
  assert.ok(isSealedValue(sealed()));
  assert.ok(!isSealedValue('text') && !isSealedValue(parseValue('{"a":{"$enc":1}}')));
  for (const change of [
    { v: 2 },
    { v: 1.5 },
    { alg: 'none' },
    { kid: '' },
    { ct_b64: 'AAA' },
    { ct_b64: 'A A=' },
    { more: 1 },
  ]) {
    assert.throws(() => isSealedValue(sealed(change)), invalid, JSON.stringify(change));
  }
  const extra = Object.assign(Object.create(null), sealed() as object, { more: 1n }) as Value;
  assert.throws(() => isSealedValue(extra), invalid);
});

test('an encrypted value has the same size limit as a plain one', () => {
  const ofBytes = (bytes: number) => sealed({ ct_b64: Buffer.alloc(bytes + 16).toString('base64') });
  assert.ok(isSealedValue(ofBytes(LIMITS.valueBytes)));
  assert.throws(() => isSealedValue(ofBytes(LIMITS.valueBytes + 1)), invalid);
});
