import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { fc } from '@colonnade/test-support/property';
import { type Value, valuesEqual } from '@colonnade/value';
import { decode, encodeText } from '../bus/codec.ts';
import { GET_PILLAR_EVENT, zBridgeReply, zBridgeRequest } from './bridge.ts';
import { decodeBridgeReply, decodeBridgeRequest, encodeBridgeRequest } from './wire.ts';

const text = fc.string({ unit: 'grapheme', minLength: 1, maxLength: 40 });
const request = fc
  .record(
    {
      v: fc.constant(1 as const),
      event: fc.constant(GET_PILLAR_EVENT),
      master: fc.constantFrom('m1', 'a.b-c_D'),
      minion_id: fc.constantFrom('web-1', 'ä"\\.example'),
      pillarenv: fc.constantFrom('auto', 'base,prod'),
      register: fc.boolean(),
      sent_at_ms: fc.maxSafeNat(),
      token: text,
      ttl_ms: fc.integer({ min: 100, max: 20_000 }),
      traceparent: text,
    },
    { requiredKeys: ['v', 'event', 'master', 'minion_id', 'pillarenv', 'token', 'ttl_ms'] },
  )
  .filter(({ minion_id }) => !minion_id.includes('\\'));
const validRequest = {
  v: 1,
  event: GET_PILLAR_EVENT,
  master: 'm1',
  minion_id: 'web-1',
  pillarenv: 'auto',
  token: 't',
  ttl_ms: 1000,
};

describe('the handwritten codec for bridge messages', () => {
  test('writes and reads a request exactly as the schema does', async () => {
    await fc.assert(
      fc.property(request, (bridgeRequest) => {
        const json = encodeBridgeRequest(bridgeRequest);
        assert.equal(json, encodeText(zBridgeRequest, bridgeRequest));
        const bytes = Buffer.from(json);
        assert.deepEqual({ ...decodeBridgeRequest(bytes) }, { ...decode(zBridgeRequest, bytes) });
      }),
    );
  });

  const invalidOverrides: object[] = [
    { v: 2 },
    { v: 1.5 },
    { event: 'other' },
    { master: 'a:b' },
    { minion_id: 'a/b' },
    { token: '' },
    { token: 7 },
    { ttl_ms: 99 },
    { ttl_ms: 0.5 },
    { ttl_ms: '1000' },
    { ttl_ms: 2 ** 60 },
    { traceparent: 'x'.repeat(65) },
    { traceparent: 1 },
    { register: 0 },
    { sent_at_ms: -1 },
    { sent_at_ms: '1' },
    { more: 1 },
    { token: undefined },
    { token: undefined, more: 1 },
    { pillarenv: 'a\nb' },
    { pillarenv: 'x'.repeat(4097) },
    { pillarenv: '' },
  ];
  for (const change of invalidOverrides) {
    test(`rejects a request with ${JSON.stringify(change).slice(0, 40)} as the schema does`, () => {
      const bytes = Buffer.from(JSON.stringify({ ...validRequest, ...change }));
      const captureError = (work: () => unknown) => {
        try {
          return work();
        } catch (error) {
          return (error as Error).message;
        }
      };
      const expected = captureError(() => decode(zBridgeRequest, bytes));
      assert.equal(typeof expected, 'string');
      assert.equal(
        captureError(() => decodeBridgeRequest(bytes)),
        expected,
      );
    });
  }

  const replies = [
    '{"clock":7,"id":"1-2","ok":true,"pillar":{"a":1,"b":1.0},"v":1}',
    '{"clock":7,"collections":["web"],"id":"1-2","ok":true,"pillar":null,"v":1}',
    '{"error":{"code":"expired","message":"x"},"id":"1-2","ok":false,"v":1}',
  ];
  for (const reply of replies) {
    test(`reads ${reply} as the schema does`, () => {
      const actual = decodeBridgeReply(reply);
      const expected = decode(zBridgeReply, reply);
      assert.equal(actual.ok, expected.ok);
      if (actual.ok && expected.ok) {
        assert.deepEqual(
          [actual.v, actual.id, actual.clock, actual.collections],
          [expected.v, expected.id, expected.clock, expected.collections],
        );
        assert.ok(valuesEqual(actual.pillar, expected.pillar as Value));
      } else assert.deepEqual({ ...actual }, { ...expected });
    });
  }

  for (const reply of [
    '{"clock":7,"id":"1-2","ok":true,"v":1}',
    '{"clock":7,"id":"1-2","ok":true,"pillar":1,"v":1,"more":1}',
    '{"clock":7.5,"id":"1-2","ok":true,"pillar":1,"v":1}',
    '{"clock":7,"id":1,"ok":true,"pillar":1,"v":1}',
    '{"clock":7,"id":"1-2","ok":true,"pillar":1,"v":2}',
    '[]',
  ]) {
    test(`rejects ${reply}`, () => {
      assert.throws(() => decodeBridgeReply(reply), { code: 'bad_request' });
    });
  }
});
