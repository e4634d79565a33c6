import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { EventLevelFilter } from '@colonnade/audit-log';
import type { Delivery } from '@colonnade/bus';
import { createDuplicateDetector, findLostRange, findSequenceReset, planBatch } from './plan.ts';

const event = (id: string) =>
  JSON.stringify({
    kind: 'Event',
    apiVersion: 'audit.k8s.io/v1',
    auditID: id,
    stage: 'Panic',
    level: 'None',
  });
const buildDelivery = (seq: number, text = event(`e${seq}`), storedAtNs = BigInt(seq)): Delivery => ({
  seq,
  storedAtNs,
  tries: 1,
  subject: 's',
  payload: Buffer.from(text),
});
const point = { seq: 10, storedAtNs: 10n, head: '', stream: '' };
const json = { format: 'json' } as const;

test('skips messages that the file already has, and turns the rest into lines in order', () => {
  const plan = planBatch(
    [9, 10, 11, 12].map((seq) => buildDelivery(seq)),
    point,
    json,
  );
  assert.deepEqual(
    plan.entries.map(({ kind, seq, lines }) => [kind, seq, Buffer.concat([...lines]).toString()]),
    [
      ['e', 11, event('e11')],
      ['e', 12, event('e12')],
    ],
  );
  assert.deepEqual(plan.counts, { taken: 2, again: 2, filtered: 0 });
  assert.equal(plan.hole, undefined);
});

test('stops at a hole in the sequence', () => {
  const plan = planBatch(
    [11, 14, 15].map((seq) => buildDelivery(seq)),
    point,
    json,
  );
  assert.deepEqual(plan.hole, { from: 12, to: 13 });
  assert.deepEqual(
    plan.entries.map(({ seq }) => seq),
    [11],
  );
});

test('writes no line for a filtered or invalid event, but accounts for its sequence number', () => {
  const filter: EventLevelFilter = ({ auditID }) => (auditID === 'e11' ? 'None' : 'RequestResponse');
  const plan = planBatch([buildDelivery(11), buildDelivery(12, 'x'), buildDelivery(13)], point, {
    ...json,
    filter,
  });
  assert.deepEqual(
    plan.entries.map(({ kind, seq }) => [kind, seq]),
    [
      ['s', 11],
      ['s', 12],
      ['e', 13],
    ],
  );
  assert.deepEqual(
    plan.poison.map(({ reason }) => reason),
    ['not_json'],
  );
});

test('writes a line for each event in a list, and sets invalid items aside individually', () => {
  const list = `{"apiVersion":"audit.k8s.io/v1","items":[${event('a')},7,${event('b')}],"kind":"EventList"}`;
  const plan = planBatch([buildDelivery(11, list), buildDelivery(12)], point, json);
  assert.deepEqual(
    plan.entries.map(({ kind, seq, lines }) => [
      kind,
      seq,
      lines.map((line) => Buffer.from(line).toString()),
    ]),
    [
      ['e', 11, [event('a'), event('b')]],
      ['e', 12, [event('e12')]],
    ],
  );
  const [poison] = plan.poison;
  assert.deepEqual(
    [poison?.index, poison?.reason, Buffer.from(poison?.delivery.payload ?? '').toString()],
    [1, 'not_an_event', '7'],
  );
  assert.equal(plan.counts.taken, 3);
});

test('writes no line for a message stored again under a new number, but accounts for that number', () => {
  const seen = createDuplicateDetector();
  const deliveryWithId = (seq: number, msgId: string) => ({ ...buildDelivery(seq), msgId });
  const planKinds = (batch: Delivery[], from = 10) =>
    planBatch(batch, { seq: from }, { ...json, seen }).entries.map(({ kind, seq }) => `${kind}${seq}`);
  assert.deepEqual(planKinds([deliveryWithId(11, 'a'), deliveryWithId(12, 'b'), deliveryWithId(13, 'a')]), [
    'e11',
    'e12',
    's13',
  ]);
  assert.deepEqual(planKinds([deliveryWithId(14, 'b'), deliveryWithId(15, 'c')], 13), ['s14', 'e15']);
  // A batch that could not be written is redelivered with the same numbers.
  assert.deepEqual(planKinds([deliveryWithId(15, 'c')], 14), ['e15']);
  assert.deepEqual(planKinds([buildDelivery(16), buildDelivery(17)], 15), ['e16', 'e17']);
});

test('remembers only a limited number of recent IDs', () => {
  const seen = createDuplicateDetector(2);
  const isRepeated = (seq: number, msgId: string) => seen.isRepeated({ seq, msgId });
  assert.deepEqual([isRepeated(1, 'a'), isRepeated(2, 'b'), isRepeated(3, 'c')], [false, false, false]);
  assert.deepEqual([isRepeated(4, 'c'), isRepeated(5, 'b'), isRepeated(6, 'a')], [true, true, false]);
});

test('treats an old number with a newer time as a different message', () => {
  assert.equal(findSequenceReset([buildDelivery(9), buildDelivery(10)], point), undefined);
  assert.equal(findSequenceReset([buildDelivery(9), buildDelivery(3, '', 11n)], point)?.seq, 3);
});

test('the acknowledged or removed part of a hole is lost, but the rest may still arrive', () => {
  const stream = { created: '', firstSeq: 5, lastSeq: 20, messages: 16, bytes: 0, maxBytes: 1 };
  const findLost = (ackedSeq: number, firstSeq: number) =>
    findLostRange(
      { from: 11, to: 14 },
      { ackedSeq, deliveredSeq: ackedSeq, waiting: 0, stream: { ...stream, firstSeq } },
    );
  assert.equal(findLost(10, 5), undefined);
  assert.equal(findLost(0, 11), undefined);
  assert.deepEqual(findLost(12, 5), { from: 11, to: 12 });
  assert.deepEqual(findLost(0, 13), { from: 11, to: 12 });
  assert.deepEqual(findLost(19, 5), { from: 11, to: 14 });
});
