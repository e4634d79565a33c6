import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { affectedMinionsConsumer, ColonnadeError, EVENTS_STREAM, hooksConsumer } from '@colonnade/contracts';
import { eventually } from '@colonnade/test-support/eventually';
import { type PreparedRunner, prepareRunner } from '@colonnade/test-support/hook-runner/harness';
import { recordMinionsTouchedByEvents } from '../src/consume-events.ts';
import { watchExpiredEvents } from '../src/expired-events.ts';
import { watchMissedChanges } from '../src/missed-changes.ts';

const MESSAGE = 'events expired or were removed before their hooks ran';

async function prepareEvents(prepared: PreparedRunner) {
  const bus = await prepared.bus.connectAs('hook-runner');
  const publish = () => prepared.publish('estate.imported', '/import', { scopes: ['base'] });
  return {
    bus,
    publish,
    async publishAndWait(consumer = hooksConsumer): Promise<void> {
      const { clock } = await publish();
      await eventually(
        'the acknowledgement',
        async () => (await bus.readConsumerState(consumer)).ackedSeq === Number(clock),
      );
    },
    /** Has the same effect as a jump ahead of NATS's clock. */
    async expire(): Promise<void> {
      const observer = await prepared.bus.connectObserver();
      const request = (action: string, body?: object) =>
        observer.request(`$JS.API.STREAM.${action}.${EVENTS_STREAM}`, JSON.stringify(body));
      const { config } = (await request('INFO')).json<{ config: object }>();
      await request('UPDATE', { ...config, max_age: 100_000_000, duplicate_window: 100_000_000 });
      await eventually(
        'the expiry',
        async () => (await bus.readConsumerState(hooksConsumer)).stream.messages === 0,
      );
      await request('UPDATE', config);
      await observer.close();
    },
    listReportedCounts: () => prepared.findLogEntries(MESSAGE).map(({ count }) => count),
  };
}

test('reports the events that expired while hook-runner was stopped, but not those that it had handled', async () => {
  await using prepared = await prepareRunner();
  const events = await prepareEvents(prepared);
  for (let round = 0; round < 2; round += 1) {
    await events.expire();
    await using _runner = await prepared.start();
    await events.publishAndWait();
  }
  assert.deepEqual(events.listReportedCounts(), []);

  await events.publish();
  await events.expire();
  await using _runner = await prepared.start();
  await eventually('the report', () => events.listReportedCounts().length > 0);
  await events.publishAndWait();
  assert.equal(events.listReportedCounts().length, 1);
});

test("reports both the failure and the expired events if NATS doesn't answer at first", async (t) => {
  await using prepared = await prepareRunner();
  const events = await prepareEvents(prepared);
  {
    await using _runner = await prepared.start();
    await events.publishAndWait();
  }
  await events.publish();
  await events.expire();
  const readConsumerState = t.mock.fn(events.bus.readConsumerState);
  const outage = new ColonnadeError('bus_unavailable', 'no answer');
  readConsumerState.mock.mockImplementationOnce(() => Promise.reject(outage));
  const stop = new AbortController();
  const onExpired = t.mock.fn(() => stop.abort());
  const onFailure = t.mock.fn();
  const options = { plan: async () => [], getConcurrency: () => 1, spacingMs: () => 0, onFailure };
  const watched = watchExpiredEvents({ ...events.bus, readConsumerState }, hooksConsumer, onExpired);
  await watched.consumeWindow(hooksConsumer, options, AbortSignal.any([stop.signal, t.signal]));
  assert.equal(onExpired.mock.callCount(), 1);
  assert.deepEqual(onFailure.mock.calls[0]?.arguments, [outage, 1]);
});

test('reports the events that expired behind a slow hook', async () => {
  await using prepared = await prepareRunner();
  const events = await prepareEvents(prepared);
  const gate = path.join(prepared.dir, 'gate');
  await prepared.addHook(
    'pillar-changed',
    '10-slow',
    `echo began >> $OUT; until [ -e ${gate} ]; do sleep 0.1; done`,
  );
  await using _runner = await prepared.start();
  await events.publish();
  await eventually('the hook', async () => (await prepared.readOutput()).length > 0);
  for (let count = 0; count < hooksConsumer.maxAckPending + 10; count += 1) await events.publish();
  await events.expire();
  await writeFile(gate, '');
  await events.publish();
  await eventually('the report', () => events.listReportedCounts().length > 0);
});

test('does not report events that an earlier reader handled ahead of one that it left', async () => {
  await using prepared = await prepareRunner();
  const events = await prepareEvents(prepared);
  await events.publish();
  await events.publish();
  await events.publish();
  const stop = new AbortController();
  const leaveSecond = async (seq: number) => {
    if (seq === 3) stop.abort();
    if (seq === 2) throw new Error('left for the next reader');
  };
  await events.bus.consumeWindow(
    hooksConsumer,
    {
      plan: async (batch) => batch.map(({ seq }) => ({ finish: () => leaveSecond(seq) })),
      getConcurrency: () => 1,
      spacingMs: () => 0,
      onFailure() {},
    },
    stop.signal,
  );
  await using _runner = await prepared.start();
  await eventually(
    'the event that was left',
    async () => (await events.bus.readConsumerState(hooksConsumer)).waiting === 0,
  );
  await events.expire();
  await events.publishAndWait();
  assert.deepEqual(events.listReportedCounts(), []);
});

test('a running generator catches up on changes that expired before it read them', async (t) => {
  await using prepared = await prepareRunner();
  const events = await prepareEvents(prepared);
  const onMissed = t.mock.fn();
  const ignore = () => {};
  const watched = await watchMissedChanges(events.bus, prepared.dir, onMissed, t.signal);
  const readNextEvent = async () => {
    const stop = new AbortController();
    const reading = recordMinionsTouchedByEvents(
      watched,
      ignore,
      ignore,
      { eventFailed: ignore },
      stop.signal,
    );
    await events.publishAndWait(affectedMinionsConsumer).finally(() => stop.abort());
    await reading;
  };
  await readNextEvent();
  await events.expire();
  await readNextEvent();
  assert.equal(onMissed.mock.callCount(), 0);
  await events.publish();
  await events.expire();
  await readNextEvent();
  assert.equal(onMissed.mock.callCount(), 1);
});
