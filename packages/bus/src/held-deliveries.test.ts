import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createHeldDeliveries, MAX_HELD_BYTES } from './held-deliveries.ts';
import type { Delivery } from './pull.ts';

const buildDelivery = (seq: number, storedAtNs = seq, payload = Buffer.alloc(1)): Delivery => ({
  seq,
  storedAtNs: BigInt(storedAtNs),
  tries: 1,
  subject: 's',
  payload,
});
const listSeqs = (deliveries: readonly Delivery[]) => deliveries.map(({ seq }) => seq);

test('held messages join the next batch in order, and a redelivery replaces its copy', () => {
  const held = createHeldDeliveries(Infinity);
  held.keep([buildDelivery(3), buildDelivery(4)], false);
  const { batch, obsolete } = held.mergeInto([5, 1, 4].map((seq) => buildDelivery(seq)));
  assert.deepEqual([listSeqs(batch), listSeqs(obsolete), held.isEmpty()], [[1, 3, 4, 5], [4], true]);
});

test('the latest messages are returned if they exceed the limit', () => {
  const held = createHeldDeliveries(Infinity);
  const half = Buffer.alloc(MAX_HELD_BYTES / 2);
  const deliveries = [2, 3, 4, 5].map((seq) => buildDelivery(seq, seq, half));
  assert.deepEqual(listSeqs(held.keep(deliveries, false)), [4, 5]);
  assert.deepEqual(listSeqs(held.mergeInto([]).batch), [2, 3]);
});

test('a held message does not survive the loss of its stream', () => {
  const held = createHeldDeliveries(Infinity);
  held.keep([buildDelivery(2)], false);
  assert.deepEqual(listSeqs(held.mergeInto([buildDelivery(1, 900)]).batch), [1]);
});

test('messages that have waited too long are returned', () => {
  const held = createHeldDeliveries(-1);
  assert.deepEqual([listSeqs(held.keep([buildDelivery(2)], false)), held.isEmpty()], [[2], true]);
});
