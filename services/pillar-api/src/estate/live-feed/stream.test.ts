import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { createEventStream } from './stream.ts';

test('writes events in the standard format, and line breaks cannot forge an event', () => {
  const stream = createEventStream(1000);
  stream.send({ name: 'changed', id: 'a.1', data: { key: 'x\n\nevent: end' } });
  stream.sendHeartbeat();
  assert.equal(stream.drain(), 'id: a.1\nevent: changed\ndata: {"key":"x\\n\\nevent: end"}\n\n: beat\n\n');
});

test('ends the stream of a slow client with a reason, and stops buffering for it', async () => {
  const stream = createEventStream(400);
  for (let i = 0; i < 1000; i += 1) stream.send({ name: 'changed', id: `a.${i}`, data: {} });
  assert.ok(stream.body.readableLength < 500);
  const text = stream.drain();
  assert.match(text, /event: end\ndata: \{"code":"overloaded"\}\n\n$/u);
  assert.equal(text.match(/event: end/gu)?.length, 1);
  stream.body.resume();
  await once(stream.body, 'close');
});

test('disconnects a client that never reads', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const stream = createEventStream(1000);
  stream.end('unavailable');
  t.mock.timers.tick(5001);
  assert.ok(stream.body.destroyed);
});
