import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fromPlain } from '@colonnade/value';
import { decode, encode, encodeOrdered } from '../bus/codec.ts';
import { mergerCompileCodec } from './compile-codec.ts';
import { mergerCompile } from './merger.ts';

const reply = {
  clock: 7,
  items: [
    { ok: true, result: { pillar: fromPlain({ b: 1, a: ['é😀', null], '"': {} }), secrets: ['b'] } },
    { ok: false, error: { code: 'too_large', message: 'x' } },
  ],
} satisfies Parameters<typeof mergerCompileCodec.writeResponse>[0];

test('writes and reads a response exactly as the schema does', () => {
  const bytes = mergerCompileCodec.writeResponse(reply);
  assert.deepEqual(Buffer.from(bytes), Buffer.from(encodeOrdered(mergerCompile.response, reply)));
  const decoded = mergerCompileCodec.readResponse(bytes);
  assert.ok(decoded !== undefined);
  assert.deepEqual(
    encode(mergerCompile.response, decoded),
    encode(mergerCompile.response, decode(mergerCompile.response, bytes)),
  );
});

test('leaves anything that is not clearly valid to the schema', () => {
  const validJson = Buffer.from(mergerCompileCodec.writeResponse(reply)).toString();
  for (const [from, to] of [
    ['"clock":7', '"clock":7.0'],
    ['"clock":7', '"clock":9007199254740993'],
    ['"clock":7', '"clock":7,"more":1'],
    ['"ok":true', '"ok":false'],
    ['"secrets":["b"]', '"secrets":[1]'],
    ['"secrets":["b"]', '"secrets":[],"more":1'],
    ['"message":"x"', '"message":1'],
    ['"pillar":', '"pillars":'],
  ] as const) {
    assert.ok(validJson.includes(from));
    const bytes = Buffer.from(validJson.replace(from, to));
    assert.equal(mergerCompileCodec.readResponse(bytes), undefined, to);
    assert.throws(() => decode(mergerCompile.response, bytes), { code: 'bad_request' }, to);
  }
});

test('leaves an unknown error code to the schema, which reads it as internal', () => {
  const validJson = Buffer.from(mergerCompileCodec.writeResponse(reply)).toString();
  const bytes = Buffer.from(validJson.replace('"too_large"', '"no_such_code"'));
  assert.equal(mergerCompileCodec.readResponse(bytes), undefined);
  assert.deepEqual(decode(mergerCompile.response, bytes).items[1], {
    ok: false,
    error: { code: 'internal', message: 'x' },
  });
});
