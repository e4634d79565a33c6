import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { z } from 'zod';
import { ColonnadeError } from '../errors.ts';
import { decode, encodeOrdered, encodeText, int, zValue } from './codec.ts';

const schema = z.strictObject({
  n: int({ min: 0, max: 10 }),
  v: zValue,
  o: z.string().optional(),
  i: z.strictObject({ b: z.boolean() }).optional(),
});

test('a round trip preserves integers, value types and absent fields', () => {
  const text = '{"n":3,"v":{"big":9223372036854775807,"float":1.0,"int":1}}';
  const message = decode(schema, text);
  assert.equal(message.n, 3);
  assert.equal(encodeText(schema, message), text);
  assert.equal(encodeText(schema, { n: 3, v: null, o: undefined }), '{"n":3,"v":null}');
});

test('ordered encoding preserves the key order of values', () => {
  const text = '{"n":3,"v":{"zeta":1,"22":2,"alpha":{"b":1,"10":{},"a":[{"d":1,"c":2}]}},"o":"x"}';
  assert.equal(encodeOrdered(schema, decode(schema, text)), text);
});

describe('rejects invalid input and says where the problem is', () => {
  const table: readonly [string, string, RegExp][] = [
    ['a float for an integer', '{"n":1.0,"v":1}', /^n: must be an integer$/u],
    ['out of bounds', '{"n":11,"v":1}', /^n: must be from 0 to 10$/u],
    ['below its bounds', '{"n":-1,"v":1}', /^n: must be from 0 to 10$/u],
    ['an unknown field', '{"n":1,"v":1,"x":1}', /unknown field "x"/u],
    ['a missing field', '{"n":1}', /^v: is missing$/u],
    ['several faults at once', '{"n":99}', /^n: must be from 0 to 10; v: is missing$/u],
    ['another kind than text', '{"n":1,"v":1,"o":1}', /^o: must be text$/u],
    ['another kind than an object', '{"n":1,"v":1,"i":7}', /^i: must be an object$/u],
    ['a missing field of an inner object', '{"n":1,"v":1,"i":{}}', /^i\.b: is missing$/u],
    ['null is not missing', '{"n":1,"v":1,"i":{"b":null}}', /^i\.b: must be true or false$/u],
    ['a duplicate key', '{"n":1,"n":2,"v":1}', /duplicate key \(line 1, column 8\)/u],
    ['not an object', '[]', /^must be an object$/u],
  ];
  for (const [name, text, message] of table) {
    test(name, () => {
      assert.throws(
        () => decode(schema, text),
        (error) =>
          error instanceof ColonnadeError && error.code === 'bad_request' && message.test(error.message),
      );
    });
  }
  test('reports the field, even an unknown one', () => {
    const getErrorField = (text: string) => {
      try {
        return decode(schema, text);
      } catch (error) {
        return (error as ColonnadeError).field;
      }
    };
    assert.equal(getErrorField('{"n":1,"v":1,"x":1}'), 'x');
    assert.equal(getErrorField('{"n":1,"v":1,"i":{"b":true,"x":1}}'), 'i.x');
    assert.equal(getErrorField('{"n":11,"v":1}'), 'n');
    assert.equal(getErrorField('[]'), undefined);
  });
  test('a body over its limit is too_large', () => {
    assert.throws(() => decode(schema, '{"n":1,"v":"xxxxxxxxxxxxxxxxx"}', { maxBytes: 10 }), {
      code: 'too_large',
    });
  });
  test('an outgoing message that violates its schema is an internal error', () => {
    assert.throws(() => encodeText(schema, { n: 99, v: null }), { code: 'internal' });
  });
});
