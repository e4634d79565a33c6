import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { decodeAuditMessage, encode, LIMITS, TRUNCATED_ANNOTATION, zAuditEvent } from '@colonnade/contracts';
import { fc } from '@colonnade/test-support/property';
import { buildEvent, encodeEvent, MAX_EVENT_BYTES } from './build-event.ts';
import type { AuditOutcome, AuditRequest } from './request.ts';

const facts = {
  level: 'RequestResponse',
  auditID: 'a',
  stage: 'ResponseComplete',
  receivedAt: 'now',
} as const;
const text = fc.oneof(fc.string({ unit: 'binary' }), fc.constantFrom('\n', '\u2028', '\ud800', '\0', '"\\'));
const longText = fc.oneof(
  text,
  fc.integer({ min: 0, max: 3_000_000 }).map((length) => '\u2028'.repeat(length)),
);
const texts = fc.array(text, { maxLength: 200 });

const anyRequest: fc.Arbitrary<AuditRequest> = fc.record({
  verb: text,
  requestURI: longText,
  user: fc.record({ username: longText, groups: texts }),
  sourceIPs: texts,
  userAgent: longText,
  objectRef: fc.record({ resource: text, namespace: longText, name: text, subresource: text, uid: text }),
});
const anyOutcome: fc.Arbitrary<AuditOutcome> = fc.record({
  code: fc.integer({ min: 100, max: 599 }),
  reason: text,
  message: longText,
  annotations: fc.dictionary(text, longText),
  requestObject: fc.oneof(fc.constant('x'.repeat(4_200_000)), fc.constant(null)),
});

describe('an event', () => {
  test('fits in a message and can be decoded, whatever the client sends', async () => {
    await fc.assert(
      fc.property(anyRequest, anyOutcome, (request, outcome) => {
        const bytes = encodeEvent(buildEvent(request, { ...facts, outcome }));
        assert.ok(bytes.length <= MAX_EVENT_BYTES && bytes.length < LIMITS.natsPayloadBytes);
        assert.ok(!Buffer.from(bytes).includes('\n'), 'one line');
        const [event, ...others] = decodeAuditMessage(bytes);
        assert.equal(others.length, 0);
        const isTruncated = event?.annotations?.[TRUNCATED_ANNOTATION] === 'true';
        assert.equal(isTruncated, typeof outcome.requestObject === 'string');
        assert.equal(event?.requestObject, isTruncated ? undefined : null);
      }),
      { numRuns: 60 },
    );
  });

  test('hides tokens that a client put in the wrong place', () => {
    const secret = 'S'.repeat(43);
    const token = `col_0123456789abcdef_${secret}`;
    const enrollmentToken = `cole_01234567-89ab-cdef_${secret}`;
    const jwt = `eyJ${'a'.repeat(20)}.${'b'.repeat(20)}.${secret}`;
    for (const [input, masked] of [
      [token, 'col_0123456789abcdef_*******'],
      [enrollmentToken, 'cole_01234567-89ab-cdef_*******'],
      [jwt, '*******'],
    ] as const) {
      const request = {
        verb: 'delete',
        requestURI: `/tokens/${input}?token=${input}`,
        userAgent: `curl ${input}`,
        user: { username: 'alice', groups: [] },
        objectRef: { resource: 'tokens', name: input, uid: input },
      };
      const event = buildEvent(request, { ...facts, outcome: { code: 404, message: `no ${input}` } });
      assert.ok(!JSON.stringify(event).includes(secret));
      assert.equal(event.requestURI, `/tokens/${masked}?token=${masked}`);
      assert.equal(event.objectRef?.name, masked);
    }
    // A token stays hidden even where the string is truncated.
    const longEvent = buildEvent(
      { verb: 'get', requestURI: `/${'x'.repeat(2000)}${token}`, user: { username: 'a', groups: [] } },
      { ...facts, outcome: undefined },
    );
    assert.ok(!longEvent.requestURI.includes('SS'));
  });

  test('without bodies is encoded exactly as its schema would encode it', async () => {
    await fc.assert(
      fc.property(
        anyRequest,
        anyOutcome,
        fc.boolean(),
        (request, { requestObject: _, ...outcome }, hasEnded) => {
          const event = buildEvent(request, { ...facts, outcome: hasEnded ? outcome : undefined });
          assert.deepEqual(Buffer.from(encodeEvent(event)), Buffer.from(encode(zAuditEvent, event)));
        },
      ),
      { numRuns: 60 },
    );
    const minimalEvent = buildEvent(
      { verb: 'get', requestURI: '/', user: { username: 'a', groups: [] } },
      {
        ...facts,
        outcome: { code: 200, annotations: { 10: 'a', 9: 'b', ['__proto__']: 'c' } },
      },
    );
    assert.deepEqual(Buffer.from(encodeEvent(minimalEvent)), Buffer.from(encode(zAuditEvent, minimalEvent)));
    const [decoded] = decodeAuditMessage(encodeEvent(minimalEvent));
    assert.ok(Object.hasOwn(decoded?.annotations ?? {}, '__proto__'), 'a name that every object has is kept');
  });

  test('without bodies stays far below the message size limit', () => {
    const long = '\u2028'.repeat(10_000);
    const longStrings = Array(1000).fill(long);
    const request = {
      verb: long,
      requestURI: long,
      user: { username: long, groups: longStrings },
      sourceIPs: longStrings,
      userAgent: long,
      objectRef: {
        resource: long,
        namespace: long,
        name: long,
        uid: long,
        subresource: long,
        apiGroup: long,
      },
    };
    const annotations = Object.fromEntries(longStrings.map((value, i) => [`${i}${long}`, value]));
    const outcome = { code: 500, reason: long, message: long, annotations };
    const bytes = encodeEvent(buildEvent(request, { ...facts, outcome }));
    assert.ok(bytes.length < MAX_EVENT_BYTES / 2, `${bytes.length}`);
  });

  test('has no bodies if it is not about a resource', () => {
    const request = { verb: 'get', requestURI: '/metrics', user: { username: 'a', groups: [] } };
    const event = buildEvent(request, {
      ...facts,
      outcome: { code: 200, requestObject: 1n, responseObject: 2n },
    });
    assert.deepEqual(
      [event.requestObject, event.responseObject, event.objectRef],
      [undefined, undefined, undefined],
    );
  });
});
