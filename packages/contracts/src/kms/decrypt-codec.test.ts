import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { fc } from '@colonnade/test-support/property';
import { type Value, valuesEqual } from '@colonnade/value';
import { decode, encode } from '../bus/codec.ts';
import { decryptForMergerCodec as wire } from './decrypt-codec.ts';
import { kmsDecryptForMerger } from './kms.ts';

const enc = { $enc: { v: 1n, ct_b64: 'AA==', alg: 'A256GCM' } };
const context = { tgt_type: 'minion', tgt_id: 'a', pillarenv: 'minion_id:a;master:m1', name: 'p' } as const;
const request = { token: 't', master: 'm1', minion_id: 'web-1', items: [{ context, enc }] };
const text = fc.string({ unit: 'grapheme', minLength: 1, maxLength: 40 });
const value: fc.Arbitrary<Value> = fc.oneof(
  fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }),
  fc.boolean(),
  fc.constant(null),
  text,
  fc.double({ noDefaultInfinity: true, noNaN: true }),
  fc.array(text),
  fc.dictionary(text, text),
);
const item = fc.record({
  context: fc.record({
    tgt_type: fc.constantFrom('root', 'collection', 'minion', 'task', 'task_tpl'),
    tgt_id: text,
    pillarenv: text,
    name: text,
  }),
  enc: value,
});
const anyRequest = fc.record({
  token: text,
  master: fc.constantFrom('m1', 'a.b-c_D'),
  minion_id: fc.constantFrom('web-1', 'ä.example'),
  items: fc.array(item, { minLength: 1, maxLength: 5 }),
});
const result = fc.oneof(
  fc.record({ ok: fc.constant(true as const), result: value }),
  fc.constant({ ok: false as const, error: { code: 'decrypt_failed' as const, message: 'no "x"' } }),
);

describe('the handwritten codec for decryption requests', () => {
  test('writes and reads exactly as the schema does', async () => {
    await fc.assert(
      fc.property(anyRequest, fc.array(result, { maxLength: 5 }), (message, items) => {
        const bytes = Buffer.from(encode(kmsDecryptForMerger.request, message));
        for (const _ of ['first', 'with its texts at hand']) {
          assert.deepEqual(Buffer.from(wire.writeRequest(message)), bytes);
        }
        const decodedRequest = wire.readRequest(bytes) as Value | undefined;
        assert.ok(
          decodedRequest !== undefined &&
            valuesEqual(decodedRequest, decode(kmsDecryptForMerger.request, bytes) as Value),
        );
        const reply = Buffer.from(encode(kmsDecryptForMerger.response, { items }));
        assert.deepEqual(Buffer.from(wire.writeResponse({ items })), reply);
        const decodedReply = wire.readResponse(reply) as Value | undefined;
        assert.equal(
          decodedReply !== undefined,
          items.every(({ ok }) => ok),
        );
        if (decodedReply !== undefined)
          assert.ok(valuesEqual(decodedReply, decode(kmsDecryptForMerger.response, reply) as Value));
      }),
    );
  });

  const invalidCases: [what: string, change: object][] = [
    ['an unknown field', { more: 1 }],
    ['no token', { token: undefined }],
    ['an empty token', { token: '' }],
    ['a token too long', { token: 'x'.repeat(8193) }],
    ['a token that is no text', { token: 7 }],
    ['a master that is none', { master: 'a:b' }],
    ['a minion that is none', { minion_id: 'a/b' }],
    ['no items', { items: [] }],
    ['items that are not a list', { items: { length: 1 } }],
    ['too many items', { items: Array(501).fill({ context, enc: 1 }) }],
    ['an item that is none', { items: [null] }],
    ['an item with an unknown field', { items: [{ context, enc: 1, more: 1 }] }],
    ['an item without its value', { items: [{ context, more: 1 }] }],
    ['a context that is none', { items: [{ context: [1, 2, 3, 4], enc: 1 }] }],
    ['a context with an unknown field', { items: [{ context: { ...context, more: 1 }, enc: 1 }] }],
    ['an unknown target', { items: [{ context: { ...context, tgt_type: 'toString' }, enc: 1 }] }],
    ['a scope too long', { items: [{ context: { ...context, pillarenv: 'x'.repeat(1025) }, enc: 1 }] }],
    ['no name', { items: [{ context: { ...context, name: '' }, enc: 1 }] }],
  ];
  for (const [label, change] of invalidCases) {
    test(`leaves a request with ${label} to the schema, which rejects it`, () => {
      const bytes = Buffer.from(JSON.stringify({ ...request, items: [{ context, enc: 1 }], ...change }));
      assert.equal(wire.readRequest(bytes), undefined);
      assert.throws(() => decode(kmsDecryptForMerger.request, bytes), { code: 'bad_request' });
    });
  }

  for (const reply of [
    '{}',
    '[]',
    '{"items":{}}',
    '{"items":[{"ok":true}]}',
    '{"items":[{"ok":1,"result":1}]}',
  ]) {
    test(`leaves the response ${reply} to the schema, which rejects it`, () => {
      assert.equal(wire.readResponse(Buffer.from(reply)), undefined);
      assert.throws(() => decode(kmsDecryptForMerger.response, reply), { code: 'bad_request' });
    });
  }
});
