import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Bus, Delivery, MessageTask, MessageVerdict } from '@colonnade/bus';
import {
  type AffectedTarget,
  cloudEventType,
  type EstateEventType,
  eventSubject,
  hooksConsumer,
} from '@colonnade/contracts';
import { createLogger, createMetrics } from '@colonnade/service-kit';
import { consumeEvents, recordMinionsTouchedByEvents } from './consume-events.ts';
import { findHookEventForSubject, planRun } from './plan-run.ts';
import type { Runner } from './runner.ts';
import type { MinionName } from './store/touched-targets.ts';
import { createTelemetry } from './telemetry.ts';

function buildDelivery([type, data]: SentEvent, i: number): Delivery {
  const attributes = { id: `i.${i}.0`, source: 'urn:colonnade:estate', subject: `/${i}`, clock: '1' };
  const event = {
    specversion: '1.0',
    type: cloudEventType(type),
    time: '2026-01-31T12:00:00.000Z',
    ...attributes,
  };
  const payload = JSON.stringify({ ...event, datacontenttype: 'application/json', incarnation: 'i', data });
  const metadata = { subject: eventSubject(type), tries: 1, storedAtNs: 0n };
  return { ...metadata, seq: i + 1, payload: Buffer.from(payload) };
}
type SentEvent = readonly [EstateEventType, object];

async function runTask({ ordered, finish }: MessageTask): Promise<MessageVerdict> {
  try {
    await ordered?.run();
    await finish?.();
    return { kind: 'done' };
  } catch (error) {
    return { kind: 'retry', error };
  }
}

/** A fake bus that delivers one batch and records the verdicts. */
function fakeBus(sent: readonly SentEvent[]) {
  let pendingVerdicts: Promise<readonly MessageVerdict[]> | undefined;
  const bus: Pick<Bus, 'consume' | 'consumeWindow'> = {
    async consumeWindow(_, { plan }) {
      pendingVerdicts = plan(sent.map(buildDelivery)).then((tasks) => Array.fromAsync(tasks, runTask));
    },
    async consume(_, { handle }) {
      pendingVerdicts = handle(sent.map(buildDelivery), undefined as never) as Promise<
        readonly MessageVerdict[]
      >;
    },
  };
  return { bus, kinds: async () => (await pendingVerdicts)?.map(({ kind }) => kind) };
}

const silent = createLogger({ service: 'hook-runner', level: 'fatal', destination: { write() {} } });
const telemetry = createTelemetry(silent, createMetrics('hook-runner'));
const never = new AbortController().signal;

/** Starts a batch whose hooks keep running until the test releases them. */
function startBatch(sent: readonly SentEvent[], onMinionRemoved: (minion: MinionName) => void) {
  const release = Promise.withResolvers<void>();
  const { bus, kinds } = fakeBus(sent);
  const runner: Runner = {
    findFinished: () => undefined,
    waitUntilCopied: async () => {},
    readFilter: () => assert.fail(),
    hasHooks: async () => true,
    async run() {
      await release.promise;
      return { status: 'ok', results: [], notRun: [], fault: undefined };
    },
  };
  const source = { consumer: hooksConsumer, plan: planRun, onMinionRemoved };
  void consumeEvents(bus, source, runner, () => 2, telemetry, { intake: never, hooks: never });
  return async () => {
    release.resolve();
    return await kinds();
  };
}

const east = (id: string) => ({ master: 'east', id });
const allMinions = { kind: 'all' };
const broken = () => {
  throw new Error('disk I/O error');
};

/** The minions that a batch touches, and the batch's verdicts. */
async function collectTouches(sent: readonly SentEvent[], check?: () => void) {
  const recorded: (readonly AffectedTarget[])[] = [];
  const { bus, kinds } = fakeBus(sent);
  await recordMinionsTouchedByEvents(bus, check, (touched) => recorded.push(touched), telemetry, never);
  return { noted: recorded, kinds: await kinds() };
}

test('a minion is marked as gone once its deletion hooks finish, or when it moves', async () => {
  const gone: MinionName[] = [];
  const web = { tgt_type: 'collection', tgt_id: 'web', pillarenv: 'collection:web;user:ann' };
  const moved = { master: 'west', id: 'web-1', from_master: 'east' };
  const end = startBatch(
    [
      ['minion.deleted', east('gone')],
      ['pillar.updated', web],
      ['minion.moved', moved],
    ],
    (minion) => gone.push(minion),
  );
  await nextTurn();
  assert.deepEqual(gone, []);
  assert.deepEqual(await end(), ['done', 'done', 'done']);
  assert.deepEqual(gone, [east('gone'), east('web-1')]);
});

test('events without hooks list their folder once and run nothing, but still mark a deleted minion as gone', async () => {
  // This event has no data, so parsing it would report it as unreadable.
  const pillar: SentEvent = ['pillar.updated', undefined as never];
  const { bus, kinds } = fakeBus([pillar, ['minion.deleted', east('gone')], pillar]);
  const listed: string[] = [];
  const gone: MinionName[] = [];
  const runner: Runner = {
    findFinished: () => undefined,
    readFilter: () => assert.fail(),
    hasHooks: async (event) => listed.push(event) === 0,
    waitUntilCopied: () => assert.fail(),
    run: () => assert.fail(),
  };
  const onMinionRemoved = (minion: MinionName) => gone.push(minion);
  const source = {
    consumer: hooksConsumer,
    plan: planRun,
    findHookEvent: findHookEventForSubject,
    onMinionRemoved,
  };
  await consumeEvents(
    bus,
    source,
    runner,
    () => 2,
    { ...telemetry, eventUnreadable: () => assert.fail() },
    { intake: never, hooks: never },
  );
  assert.deepEqual(await kinds(), ['done', 'done', 'done']);
  assert.deepEqual([listed, gone], [['pillar-changed', 'node-post-deletion'], [east('gone')]]);
});

test('an invalid deletion event marks no minion as gone', async () => {
  const end = startBatch([['minion.deleted', { id: 7 }]], () => assert.fail());
  assert.deepEqual(await end(), ['done']);
});

test('retries a deletion if the minion cannot be marked as gone', async () => {
  const end = startBatch([['minion.deleted', east('gone')]], broken);
  assert.deepEqual(await end(), ['retry']);
});

test('records the touches of a whole batch at once, regardless of hooks, and an unreadable event touches all minions', async () => {
  const actual = await collectTouches([
    ['minion.deleted', east('gone')],
    ['pillar.updated', { tgt_type: 'collection', tgt_id: 'web', pillarenv: 'collection:web;user:ann' }],
    ['minion.registered', { id: 7 }],
    ['pillar.updated', undefined as never],
  ]);
  const expected = [
    { kind: 'minion', ...east('gone'), cause: 'minion.deleted /0 at clock 1' },
    { kind: 'collection', id: 'web', cause: 'pillar.updated /1 at clock 1' },
    { ...allMinions, cause: 'minion.registered /2 at clock 1' },
    allMinions,
  ];
  assert.deepEqual(actual, { noted: [expected], kinds: ['done', 'done', 'done', 'done'] });
});

test('an event that its publisher is not allowed to send touches no minions', async () => {
  const refuse = () => {
    throw new Error('not told on its own subject');
  };
  assert.deepEqual(await collectTouches([['minion.registered', east('new')]], refuse), {
    noted: [],
    kinds: ['done'],
  });
});

test('retries an event if its touches cannot be recorded', async () => {
  const { bus, kinds } = fakeBus([['minion.registered', east('new')]]);
  await recordMinionsTouchedByEvents(bus, undefined, broken, telemetry, never);
  assert.deepEqual(await kinds(), ['retry']);
});

test('an event is not acknowledged before its touches are recorded', async () => {
  const { bus, kinds } = fakeBus([['minion.registered', east('new')]]);
  await recordMinionsTouchedByEvents(bus, undefined, () => nextTurn().then(broken), telemetry, never);
  assert.deepEqual(await kinds(), ['retry']);
});
