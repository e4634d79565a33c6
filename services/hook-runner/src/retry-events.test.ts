import assert from 'node:assert/strict';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';
import type { Auditor } from '@colonnade/audit';
import type { Bus } from '@colonnade/bus';
import {
  buildServiceEvent,
  DAY_MS,
  decode,
  encode,
  encodeText,
  eventMsgId,
  HEADER_HOOKS_SUCCEEDED,
  zCloudEvent,
  zDeadLetter,
} from '@colonnade/contracts';
import { createLogger, createMetrics } from '@colonnade/service-kit';
import { startJob } from '@colonnade/service-kit/jobs';
import { tempDir } from '@colonnade/test-support/temp';
import { fromPlain } from '@colonnade/value';
import { readHookRunnerConfig } from './config.ts';
import { type LeaderJobDeps, leaderJobs } from './jobs.ts';
import { planExternalEventRun } from './plan-run.ts';
import { requeueEvent } from './retry-events.ts';
import { createRunner } from './runner.ts';
import { openRunStore } from './store/run-store.ts';
import { createTelemetry } from './telemetry.ts';

const event = buildServiceEvent(
  { service: 'shop', enrolment: 'e' },
  {
    id: 'fw-1',
    type: 'order.placed',
    subject: '/1',
    time: '2026-01-31T12:00:00.000Z',
    data: fromPlain({ pin: 7 }),
  },
);

/**
 * Sets up an event whose hooks have failed once: 10 succeeded, 20 failed, and 30 has not run. The test controls the
 * clock.
 */
async function startWorld() {
  const resources = new AsyncDisposableStack();
  const dir = resources.use(await tempDir('retries')).path;
  const config = readHookRunnerConfig({
    HOOKS_DIR: path.join(dir, 'hooks.d'),
    HOOKS_STATE_DIR: dir,
    NATS_NKEY_SEED: 'unused',
  });
  const folder = path.join(config.hooksDir, 'external-event');
  await mkdir(folder, { recursive: true });
  const writeHook = (name: string, script: string) =>
    writeFile(path.join(folder, name), `#!/bin/sh\necho ${name} >> ${dir}/out\n${script}\n`, { mode: 0o755 });
  await writeHook('10', 'exit 0');
  await writeHook('20', `[ -e ${dir}/up ] || { echo no database; exit 1; }`);
  await writeHook('30', 'exit 32');
  let nowMs = Date.now();
  const store = resources.use(openRunStore(path.join(dir, 'hooks.sqlite'), { nowMs: () => nowMs }));
  const errors: string[] = [];
  const destination = { write: (line: string) => errors.push(JSON.parse(line).msg) };
  const logger = createLogger({ service: 'hook-runner', level: 'error', destination });
  const telemetry = createTelemetry(logger, createMetrics('hook-runner'));
  const auditor = { begin: () => ({ completeBatched: async () => {} }) } as unknown as Auditor;
  const runner = createRunner(config, { store, auditor, telemetry, env: process.env });
  const payload = encode(zCloudEvent, event);
  const planned = planExternalEventRun(event, payload);
  const first = await runner.run(planned, false, new AbortController().signal);
  assert.equal(first.status, 'error');
  store.retries.add({ run: planned.id, subject: 'x', seq: 7, payload }, 5000);
  const letters: Parameters<Bus['publishDurable']>[0][] = [];
  const bus = { publishDurable: async (letter: (typeof letters)[number]) => void letters.push(letter) };
  const dateGuard = { trustedNowMs: Date.now };
  const deps = { config, dateGuard, bus, store, runner, telemetry, stopHooks: new AbortController().signal };
  const job = resources.use(startJob(leaderJobs(deps as unknown as LeaderJobDeps).retryEvents));
  return {
    letters,
    errors,
    /** Advances the clock and lets the job run any retries that are due. */
    async advanceClock(ms: number) {
      nowMs += ms;
      job.wake();
      await job.idle();
    },
    /** Makes the store reject all further writes, as it would on a full disk. */
    fillDisk() {
      using database = new DatabaseSync(path.join(dir, 'hooks.sqlite'), { timeout: 30_000 });
      const tables = database.prepare("SELECT name FROM sqlite_schema WHERE type = 'table'").all();
      for (const { name } of tables.filter((table) => !String(table.name).startsWith('sqlite_'))) {
        for (const write of ['INSERT', 'UPDATE', 'DELETE'])
          database.exec(`CREATE TRIGGER full_${write}_${name} BEFORE ${write} ON ${name}
            BEGIN SELECT RAISE(FAIL, 'database or disk is full'); END`);
      }
    },
    askAgain: () => requeueEvent(store.retries, { seq: 7 }),
    count: () => store.retries.count(),
    forget: () => store.retries.pruneBefore(nowMs),
    repair: () => writeFile(path.join(dir, 'up'), ''),
    out: async () => (await readFile(path.join(dir, 'out'), 'utf8')).trim().split('\n').join(' '),
    status: () => store.history(1)[0]?.status,
    isWaiting: () => store.retries.listDue(1).length > 0,
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}

test('retries a failed hook with growing delays, and never reruns one that succeeded', async () => {
  await using world = await startWorld();
  assert.equal(await world.out(), '10 20');
  await world.advanceClock(5000);
  assert.equal(await world.out(), '10 20 20');
  await world.repair();
  await world.advanceClock(9999);
  assert.equal(await world.out(), '10 20 20');
  await world.advanceClock(2002);
  assert.equal(await world.out(), '10 20 20 20 30');
  assert.equal(world.status(), 'warning');
  await world.advanceClock(DAY_MS);
  assert.equal(world.isWaiting(), false);
  assert.deepEqual(world.letters, []);
});

test('an event whose hook keeps failing for a day becomes a dead letter without its data', async () => {
  await using world = await startWorld();
  await world.advanceClock(DAY_MS);
  const [sent] = world.letters;
  assert.ok(sent);
  assert.deepEqual(
    [sent.subject, sent.msgId],
    ['colonnade.events-dead.v1.shop', `dead:event:${eventMsgId(event)}`],
  );
  const { reason, detail, seq, payload_b64 } = decode(zDeadLetter, sent.payload);
  assert.deepEqual([reason, detail, seq], ['hook_failed', '20: exit code 1: no database', 7]);
  const { id, type, subject, time } = event;
  assert.deepEqual(JSON.parse(Buffer.from(payload_b64, 'base64').toString()), { id, type, subject, time });
  assert.equal(world.isWaiting(), false);
});

test('the job still pauses when a full disk prevents it from postponing a retry', async () => {
  await using world = await startWorld();
  world.fillDisk();
  world.errors.length = 0;
  await world.advanceClock(5000);
  assert.equal(world.isWaiting(), true);
  assert.deepEqual(world.errors, ['cannot retry an event whose hooks failed']);
});

test('an admin can retry a dead letter that is no longer in the stream, and a new letter reports the success', async () => {
  await using world = await startWorld();
  assert.deepEqual(world.count(), { waiting: 1, given_up: 0 });
  await world.advanceClock(DAY_MS);
  assert.deepEqual(world.count(), { waiting: 0, given_up: 1 });
  await world.repair();
  world.askAgain();
  await world.advanceClock(1);
  assert.deepEqual(world.count(), { waiting: 0, given_up: 0 });
  const { seq, subject } = decode(zDeadLetter, world.letters[1]?.payload ?? '');
  assert.deepEqual([seq, subject], [7, 'x']);
  assert.deepEqual(
    world.letters.map(({ headers }) => headers),
    [{}, { [HEADER_HOOKS_SUCCEEDED]: 'true' }],
  );
  assert.throws(world.askAgain, { code: 'not_found' });
});

test('pruning the history removes the copy of a dead letter, but keeps an event that is waiting for a retry', async () => {
  await using world = await startWorld();
  await world.advanceClock(1);
  world.forget();
  await world.advanceClock(DAY_MS);
  assert.equal(world.letters.length, 1);
  world.forget();
  assert.throws(world.askAgain, { code: 'not_found' });
});

test('a hook receives the service name, and the data with sorted keys and exact numbers', () => {
  const stored = { ...event, source: `${event.source}#/eu`, data: 0n };
  const payload = encodeText(zCloudEvent, stored).replace(
    '"data":0',
    '"data":{"b":[1.10],"a":{"2":0,"10":1E5}}',
  );
  const { parameters } = planExternalEventRun(stored, Buffer.from(payload));
  assert.equal(parameters.COLONNADE_EVENT_SERVICE, 'shop');
  assert.equal(parameters.COLONNADE_EVENT_DATA, '{"a":{"10":1E5,"2":0},"b":[1.10]}');
  assert.equal(parameters.COLONNADE_EVENT_JSON, payload);
});
