import assert from 'node:assert/strict';
import { test } from 'node:test';
import { zCloudEventPublish } from '../http/services.ts';
import { buildServiceEvent } from './service-events.ts';

test("a received event can be published again, and gets its new sender's clock and incarnation", () => {
  const event = {
    id: 'one',
    type: 'order.billed',
    subject: '/orders/7',
    time: '2026-01-02T03:04:05Z',
    data: null,
  };
  const received = {
    ...event,
    specversion: '1.0',
    source: 'urn:colonnade',
    clock: '41',
    incarnation: 'earlier',
  };
  const republished = zCloudEventPublish.parse(received);
  const { clock, incarnation } = buildServiceEvent(
    { service: 'billing', enrolment: 'host' },
    { ...republished, ...event },
  );
  assert.deepEqual([clock, incarnation], ['0', 'host']);
});
