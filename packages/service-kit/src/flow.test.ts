import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ColonnadeError, decode, encodeOrdered, zFlowState } from '@colonnade/contracts';
import { createFlowHealthRegistry } from './flow.ts';
import { createMetrics } from './telemetry.ts';

function createFlowsWithClock() {
  const clock = { ms: 0.5 };
  const metric = { inc() {}, set() {} } as never;
  return {
    clock,
    ...createFlowHealthRegistry({ counter: () => metric, gauge: () => metric }, () => clock.ms),
  };
}

test('a run of failures ends without any traffic, and the next one starts from nothing', () => {
  const { clock, flow, readFlows } = createFlowsWithClock();
  for (const error of ['first', 'second', 'last']) {
    clock.ms += 15_000;
    flow('merges', 'salt').recordFailure(error);
  }
  const failures = { count: 3, span_ms: 30_000, error: 'last' };
  assert.deepEqual(readFlows(), [{ name: 'merges', about: 'salt', failures }]);
  clock.ms += 20_000;
  assert.deepEqual(readFlows(), []);
  flow('merges', 'salt').recordFailure('again');
  assert.deepEqual(readFlows()[0]?.failures, { count: 1, span_ms: 0, error: 'again' });
});

test('the failures of retried work last through its pauses, and end when it succeeds', () => {
  const { clock, flow, readFlows } = createFlowsWithClock();
  flow('audit_backend', 'webhook').recordFailure('HTTP 503', 300_000);
  clock.ms += 300_000;
  assert.equal(readFlows()[0]?.failures?.count, 1);
  flow('audit_backend', 'webhook').recordRecovery();
  assert.deepEqual(readFlows(), []);
});

test('a queue is dated by its oldest item, even while it shrinks', () => {
  const { clock, flow, readFlows } = createFlowsWithClock();
  const waits = [1, 5, 5, 4, 3, 6, 3, 0, 2].map((count) => {
    flow('audit').setQueueLength(count);
    clock.ms += 1000;
    return readFlows()[0]?.waiting_ms;
  });
  assert.deepEqual(waits, [1000, 2000, 3000, 3000, 4000, 5000, 2000, undefined, 1000]);
});

test('drops add up until an hour passes without one', () => {
  const { clock, flow, readFlows } = createFlowsWithClock();
  flow('publish', 'shop').recordDrops(0, 'nothing');
  assert.deepEqual(readFlows(), []);
  for (const count of [2, 3]) {
    flow('publish', 'shop').recordDrops(count, 'too many');
    clock.ms += 3_599_000;
  }
  assert.deepEqual(readFlows()[0]?.drops, { count: 5, cause: 'too many' });
  clock.ms += 1000;
  assert.deepEqual(readFlows(), []);
});

test("an error shows neither a library's message nor anything in a URL but its origin", () => {
  const { flow, readFlows } = createFlowsWithClock();
  const diskFullError = Object.assign(new Error('cannot write hunter2'), { code: 'ENOSPC' });
  const messages = [
    diskFullError,
    new ColonnadeError('unavailable', 'cannot use the database', { cause: diskFullError }),
    new ColonnadeError('unavailable', 'https://me:hunter2@siem.example:8443/hunter2?key=hunter2 is down'),
    'mongodb+srv://me:hun/ter@2@db.example/estate is down',
  ].map((error) => {
    flow('http').recordFailure(error);
    return readFlows()[0]?.failures?.error;
  });
  assert.deepEqual(messages, [
    'an unexpected fault; the service log has the details (ENOSPC)',
    'cannot use the database (ENOSPC)',
    'https://siem.example:8443 is down',
    'mongodb+srv://db.example is down',
  ]);
});

test('any number of subjects fits into one message, and no drop goes uncounted', () => {
  const { flow, readFlows } = createFlowsWithClock();
  for (let i = 0; i < 5000; i++) flow('publish', `service-${i}`).recordDrops(1, 'x'.repeat(5000));
  const payloads = readFlows().map((state) => Buffer.from(encodeOrdered(zFlowState, state)));
  assert.ok(Buffer.concat(payloads).length < 256 * 1024);
  assert.equal(
    payloads.reduce((sum, payload) => sum + (decode(zFlowState, payload).drops?.count ?? 0), 0),
    5000,
  );
});

test('flows feed the metrics', async () => {
  const metrics = createMetrics('test');
  metrics.flow('publish', 'shop').recordDrops(78, 'too many');
  metrics.flow('http').recordFailure('down');
  metrics.flow('audit').setQueueLength(4);
  const text = await metrics.render();
  assert.match(text, /^colonnade_flow_dropped_total\{flow="publish",about="shop",service="test"\} 78$/mu);
  assert.match(text, /^colonnade_flow_failures_total\{flow="http",about="",service="test"\} 1$/mu);
  assert.match(text, /^colonnade_flow_waiting\{flow="audit",about="",service="test"\} 4$/mu);
});
