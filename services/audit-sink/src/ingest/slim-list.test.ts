import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createListSlimmer } from './slim-list.ts';

type Event = { auditID: string; requestObject?: unknown; responseObject?: unknown; user?: unknown };

const encodeEventList = (items: readonly Event[]) =>
  Buffer.from(JSON.stringify({ kind: 'EventList', metadata: { requestObject: 'x' }, items }));

function slim(text: Buffer, maxBytes: number, chunkBytes: number) {
  const slimmer = createListSlimmer(maxBytes);
  for (let offset = 0; offset < text.length; offset += chunkBytes)
    slimmer.write(text.subarray(offset, offset + chunkBytes));
  const { text: kept, slimmed } = slimmer.end();
  return { kept, slimmed: [...slimmed], items: (JSON.parse(kept.toString()) as { items: Event[] }).items };
}

const tricky = { a: ['}', '"', '\\', { requestObject: [1, { b: ',' }] }], 'é"': '\\"}' };
const events: Event[] = [
  { auditID: 'small', requestObject: tricky, user: { requestObject: 'not a body' } },
  { auditID: 'large', requestObject: { data: '"}],{'.repeat(300) }, responseObject: tricky },
  { auditID: 'text', responseObject: 'x'.repeat(900) },
  { auditID: 'none' },
];

test('drops the largest bodies and keeps every event, however the input is chunked', () => {
  const text = encodeEventList(events);
  for (const chunkBytes of [1, 2, 7, 64, text.length]) {
    const { kept, slimmed, items } = slim(text, 1700, chunkBytes);
    assert.ok(kept.length <= 1700);
    assert.deepEqual(slimmed, [1]);
    assert.deepEqual(items, [events[0], { ...events[1], requestObject: null }, events[2], events[3]]);
  }
});

test('leaves a list that fits unchanged', () => {
  const text = encodeEventList(events);
  const { kept, slimmed } = slim(text, text.length, 10);
  assert.deepEqual([kept.equals(text), slimmed], [true, []]);
});

test('rejects a list that is too large even without its bodies', () => {
  assert.throws(() => slim(encodeEventList(events), 200, 10), { code: 'too_large' });
  assert.throws(() => slim(Buffer.from(`"${'x'.repeat(300)}"`), 200, 10), { code: 'too_large' });
});
