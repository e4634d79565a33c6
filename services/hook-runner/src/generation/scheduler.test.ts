import assert from 'node:assert/strict';
import { readdir, rm } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import {
  type AffectedTarget,
  ColonnadeError,
  estateListAffectedMinions,
  estateTotals,
} from '@colonnade/contracts';
import { createLogger, createMetrics } from '@colonnade/service-kit';
import { tempDir } from '@colonnade/test-support/temp';
import { fromPlain } from '@colonnade/value';
import { readHookRunnerConfig } from '../config.ts';
import type { GenerationStore } from '../store/generation-store.ts';
import { openRunStore } from '../store/run-store.ts';
import { createTelemetry } from '../telemetry.ts';
import type { GenerationDeps } from './generate.ts';
import { getPolicyFolders } from './policy-folders.ts';
import { createScheduler } from './scheduler.ts';

type CompileStub = (minion: string) => unknown;

/** Sets up a scheduler with a real store and a clock that the test controls. */
async function startWorld(
  compile: CompileStub,
  getVetoReason?: () => string | undefined,
  wrapStore: (store: GenerationStore) => GenerationStore = (store) => store,
) {
  const resources = new AsyncDisposableStack();
  const dir = resources.use(await tempDir('loop')).path;
  const config = readHookRunnerConfig({
    HOOKS_DIR: path.join(dir, 'hooks.d'),
    HOOKS_STATE_DIR: dir,
    GENERATION_DEBOUNCE_MS: '1',
    NATS_NKEY_SEED: 'unused',
  });
  let nowMs = Date.now();
  const file = path.join(dir, 'hooks.sqlite');
  let tickMs = 0;
  const readClock = (): number => {
    nowMs += tickMs;
    return nowMs - tickMs;
  };
  const store = wrapStore(resources.use(openRunStore(file, { nowMs: readClock })).generations);
  const estate = { nodes: 1, counted: 0, logged: [] as unknown[], whileDebouncing() {} };
  const compiled: string[] = [];
  const request = (async (
    endpoint: unknown,
    message: { touched?: AffectedTarget; minions?: { minion_id: string }[] },
  ) => {
    if (endpoint === estateTotals) {
      estate.counted += 1;
      const totals = { nodes: estate.nodes };
      estate.whileDebouncing();
      return totals;
    }
    if (endpoint === estateListAffectedMinions) {
      const id = message.touched?.kind === 'minion' ? message.touched.id : 'a';
      return { minions: [{ master: 'east', id, hostname: id, agent_type: 'salt', roles: [] }] };
    }
    const ids = (message.minions ?? []).map(({ minion_id }) => minion_id);
    compiled.push(...ids);
    return { clock: 1, items: ids.map(compile) };
  }) as unknown as GenerationDeps['bus']['request'];
  const runner: GenerationDeps['runner'] = {
    hasHooks: async () => false,
    async run({ event }) {
      const reason = event === 'policy-generation-started' ? getVetoReason?.() : undefined;
      const fault = reason === undefined ? undefined : new ColonnadeError('unavailable', reason);
      return { status: fault === undefined ? 'ok' : 'error', results: [], notRun: [], fault };
    },
  };
  const silent = createLogger({ service: 'hook-runner', level: 'fatal', destination: { write() {} } });
  const telemetry = createTelemetry(silent, createMetrics('hook-runner'));
  telemetry.generationStarted = (_id, _touched, _causes, totals) => void estate.logged.push(totals);
  const neverAborted = new AbortController().signal;
  const scheduler = createScheduler(config, { bus: { request }, store, runner, telemetry }, () => nowMs);
  /**
   * Advances the clock and runs rounds the way the job does.
   * @returns the delay before the next round
   */
  const run = async (afterMs = 0): Promise<number> => {
    nowMs += afterMs;
    for (;;) {
      const next = await scheduler.generateIfDue({ intake: neverAborted, hooks: neverAborted });
      if (next !== 'more') return next?.pauseMs ?? assert.fail('a round names its pause');
    }
  };
  return {
    run,
    /** From now on, the clock advances by a millisecond each time the store reads it. */
    letClockRun() {
      tickMs = 1;
    },
    touch(id?: string, options: { gone?: boolean } = {}) {
      store.touch([id === undefined ? { kind: 'all' } : { kind: 'minion', master: 'east', id }], options);
      scheduler.recordChange();
    },
    policies: (id: string) => getPolicyFolders(dir, 'east', id).current,
    compiled,
    estate,
    left: () => store.readPending()?.touched,
    dueInMs: store.dueInMs,
    count: () => store.history(50).length,
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}

const succeed = () => ({ ok: true, result: { pillar: fromPlain({ a: 1 }), secrets: [] } });
const failUnavailable = () => ({ ok: false, error: { code: 'unavailable', message: 'nobody is there' } });
const assertBetween = (ms: number, min: number, max: number) =>
  assert.ok(ms >= min && ms <= max, `${ms} is not from ${min} to ${max}`);

test('after a successful generation, waits for the next change and checks again in a minute', async () => {
  await using world = await startWorld(succeed);
  assert.equal(await world.run(), 60_000);
  world.touch();
  assert.equal(await world.run(), 60_000);
  assert.deepEqual([world.count(), world.left()], [1, undefined]);
  world.touch();
  await world.run();
  assert.equal(world.count(), 2);
});

test('retries a minion that no merger could compile after five seconds, then ten, and so on', async () => {
  let compileStub: CompileStub = failUnavailable;
  await using world = await startWorld((id) => compileStub(id));
  world.touch();
  let pauseMs = 0;
  for (const [round, ms] of [5000, 10_000, 20_000, 40_000].entries()) {
    pauseMs = await world.run(pauseMs);
    assertBetween(pauseMs, ms, ms * 1.2 + 1);
    assert.deepEqual([world.count(), world.left()], [round + 1, undefined]);
  }
  compileStub = succeed;
  assert.equal(await world.run(pauseMs), 60_000);
  assert.deepEqual([world.count(), world.left(), world.dueInMs()], [5, undefined, undefined]);
});

test('a retry is not missed when the timer fires a millisecond early', async () => {
  await using world = await startWorld(failUnavailable);
  world.touch();
  const pauseMs = await world.run();
  world.letClockRun();
  await world.run(pauseMs - 1);
  assert.equal(world.count(), 2);
});

test('a change to another minion neither waits for a failing minion nor retries it early', async () => {
  await using world = await startWorld((id) => (id === 'a' ? failUnavailable() : succeed()));
  world.touch('a');
  let pauseMs = 0;
  while (world.count() < 4) pauseMs = await world.run(pauseMs);
  world.compiled.splice(0);
  for (const id of ['b', 'c', 'd']) {
    world.touch(id);
    assertBetween(await world.run(), 40_000, 48_001);
  }
  assert.deepEqual(world.compiled, ['b', 'c', 'd']);
  // A change to the failing minion does trigger one retry, and the delay keeps growing.
  world.touch('a');
  assert.equal(await world.run(), 60_000, 'it looks once a minute anyway');
  assertBetween(world.dueInMs() ?? 0, 80_000, 96_001);
  assert.deepEqual(world.compiled, ['b', 'c', 'd', 'a']);
});

test('a change triggers a generation immediately after the first veto, but waits for the minimum delay after the second', async () => {
  await using world = await startWorld(succeed, () => 'not now');
  world.touch();
  await world.run();
  world.touch();
  assertBetween(await world.run(), 120_000, 144_000);
  world.touch();
  assert.equal(await world.run(), 5000);
  assert.equal(world.count(), 2);
  await world.run(5000);
  assert.equal(world.count(), 3);
});

test('retries a vetoed generation after a minute, and resets the delay when the reason changes', async () => {
  let reason: string | undefined = 'not now';
  await using world = await startWorld(succeed, () => reason);
  world.touch();
  assertBetween(await world.run(), 60_000, 72_000);
  assert.deepEqual(world.left(), [{ kind: 'all' }]);
  reason = 'not today';
  assertBetween(await world.run(72_000), 60_000, 72_000);
  reason = undefined;
  await world.run(72_000);
  assert.deepEqual([world.count(), world.left()], [3, undefined]);
});

test('a change during a generation triggers another one', async () => {
  let whileCompiling = () => {};
  await using world = await startWorld(() => {
    whileCompiling();
    whileCompiling = () => {};
    return succeed();
  });
  whileCompiling = world.touch;
  world.touch();
  await world.run();
  assert.equal(world.count(), 2);
});

test('if the store cannot be read, the round fails and the next one starts over', async () => {
  let reads = 0;
  const wrapStore = (store: GenerationStore): GenerationStore => ({
    ...store,
    history(limit) {
      reads += 1;
      if (reads === 1) throw new Error('disk I/O error');
      return store.history(limit);
    },
  });
  await using world = await startWorld(succeed, undefined, wrapStore);
  world.touch();
  await assert.rejects(world.run(), /disk I\/O error/u);
  await world.run();
  assert.equal(world.count(), 1);
});

test('a recreated minion gets its policies even if a deletion hook removed its folder', async () => {
  await using world = await startWorld(succeed);
  world.touch('a');
  await world.run();
  await rm(world.policies('a'), { recursive: true });
  world.touch('a');
  await world.run();
  world.touch('a', { gone: true });
  await world.run();
  assert.deepEqual(await readdir(world.policies('a')), ['pillar.json']);
});

test('counts the totals for the log during the debounce, and recounts if another change arrives', async () => {
  await using world = await startWorld(succeed);
  const { estate } = world;
  world.touch('a');
  await world.run();
  assert.equal(estate.counted, 1);
  estate.whileDebouncing = () => {
    estate.whileDebouncing = () => {};
    estate.nodes = 2;
    world.touch('b');
  };
  world.touch('a');
  await world.run();
  assert.deepEqual(estate.logged, [{ nodes: 1 }, { nodes: 2 }]);
});
