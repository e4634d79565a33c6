import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createListSlimmer } from './slim-list.ts';

type Event = { auditID: string; requestObject?: unknown; responseObject?: unknown; user?: unknown };

const listOf = (items: readonly Event[]) =>
  Buffer.from(JSON.stringify({ kind: 'EventList', metadata: { requestObject: 'x' }, items }));

function slim(text: Buffer, maxBytes: number, partBytes: number) {
  const slimmer = createListSlimmer(maxBytes);
  for (let at = 0; at < text.length; at += partBytes) slimmer.write(text.subarray(at, at + partBytes));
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
  const text = listOf(events);
  for (const partBytes of [1, 2, 7, 64, text.length]) {
    const { kept, slimmed, items } = slim(text, 1700, partBytes);
    assert.ok(kept.length <= 1700);
    assert.deepEqual(slimmed, [1]);
    assert.deepEqual(items, [events[0], { ...events[1], requestObject: null }, events[2], events[3]]);
  }
});

test('leaves a list that fits unchanged', () => {
  const text = listOf(events);
  const { kept, slimmed } = slim(text, text.length, 10);
  assert.deepEqual([kept.equals(text), slimmed], [true, []]);
});

test('rejects a list that is too large even without its bodies', () => {
  assert.throws(() => slim(listOf(events), 200, 10), { code: 'too_large' });
  assert.throws(() => slim(Buffer.from(`"${'x'.repeat(300)}"`), 200, 10), { code: 'too_large' });
});
