import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startCall } from '@colonnade/contracts';
import type { OutsideServiceRecord } from '@colonnade/estate-store';
import { assertOptionsHonored } from './jetstream-options.ts';
import { checkServiceEvent, type IncomingEvent, publishServiceEvent } from './publish.ts';

test('the refusal of an undeclared type names it, and the types that are declared', async () => {
  const service = { id: 'shop', types: [{ type: 'order.placed' }] } as unknown as OutsideServiceRecord;
  const incoming = { event: { id: '1', type: 'order.created' }, dataJson: 'null' } as IncomingEvent;
  await assert.rejects(
    checkServiceEvent({ findViolations: () => assert.fail() }, 'shop', service, incoming),
    {
      code: 'forbidden',
      reason: 'event_type_refused',
      message: /^type: "order\.created" is not declared, .* Its types: order\.placed\. /u,
    },
  );
});

test('an ID whose first event has left the stream is refused, because it may be a different event', async () => {
  const deps = {
    bus: {
      readStream: async () => [],
      readStreamBounds: async () => ({ firstSeq: 8, lastSeq: 7, messages: 0 }),
    },
    streamCapacity: { store: async () => ({ seq: 7, duplicate: true }) },
  } as unknown as Parameters<typeof publishServiceEvent>[0];
  const incoming = { event: { id: '1', type: 'order.placed' }, dataJson: 'null' } as IncomingEvent;
  await assert.rejects(
    publishServiceEvent(deps, { service: 'shop', enrolment: 'e' }, incoming, startCall(60_000)),
    { code: 'conflict', reason: 'event_id_reused', deadLetter: 'id_reused' },
  );
});

test('a JetStream option is refused by name, unless it holds anyway', () => {
  assertOptionsHonored({ 'nats-msg-id': 'a', 'nats-expected-stream': 'EVENTS_EXTERNAL', 'ce-id': 'a' }, 'a');
  for (const field of ['Nats-Msg-Id', 'Nats-Expected-Stream', 'Nats-Expected-Last-Sequence'])
    assert.throws(() => assertOptionsHonored({ [field.toLowerCase()]: '1' }, 'a'), {
      deadLetter: 'option_refused',
      field,
    });
});
