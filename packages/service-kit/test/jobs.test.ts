import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { ColonnadeError } from '@colonnade/contracts';
import {
  holdLease,
  type Job,
  type LeaseStore,
  logUnlessOutage,
  runJobsTogether,
  startJob,
  startJobs,
} from '../src/jobs/index.ts';
import { waitForAbort } from '../src/scheduling.ts';
import { createMetrics } from '../src/telemetry.ts';

/**
 * Freezes the clock.
 * @returns a function that advances it in 10 ms steps, letting jobs run after each
 */
function useFakeClock(t: TestContext): (ms: number) => Promise<void> {
  t.mock.timers.enable({ apis: ['setTimeout', 'Date'] });
  t.mock.method(performance, 'now', () => Date.now());
  return async (ms) => {
    await nextTurn();
    for (let elapsedMs = 0; elapsedMs < ms; elapsedMs += 10) {
      t.mock.timers.tick(10);
      await nextTurn();
    }
  };
}

/** Starts a job, and records when its rounds start and its failures are logged. */
function startObservedJob(job: Partial<Job>) {
  const rounds: number[] = [];
  const logged: number[] = [];
  const running = startJob({
    logFailure: () => logged.push(Date.now()),
    ...job,
    run(round) {
      rounds.push(Date.now());
      return job.run?.(round);
    },
  });
  return { ...running, rounds, logged };
}

function fail(): never {
  throw new Error('broken');
}

const hang = (): Promise<never> => new Promise(() => {});

describe('a job', () => {
  test('counts as failing between rare rounds, until one succeeds or the job stops', async (t) => {
    const advance = useFakeClock(t);
    const metrics = createMetrics('test');
    let isBroken = true;
    const hourly = { everyMs: 3_600_000, run: () => (isBroken ? fail() : undefined) };
    await using jobs = startJobs({ kept: hourly, stopped: hourly }, metrics);
    const getFailuresAfter = async (ms: number) => {
      await advance(0);
      t.mock.timers.tick(ms);
      await advance(0);
      return metrics.readFlows().map(({ about, failures }) => `${about} ${failures?.count}`);
    };
    await getFailuresAfter(hourly.everyMs);
    await getFailuresAfter(hourly.everyMs);
    assert.deepEqual(await getFailuresAfter(hourly.everyMs - 1), ['kept 3', 'stopped 3']);
    await jobs.stopped.stop();
    assert.deepEqual(await getFailuresAfter(0), ['kept 3']);
    isBroken = false;
    assert.deepEqual(await getFailuresAfter(1), []);
  });

  test('runs immediately and after each pause, or starts with a pause', async (t) => {
    const advance = useFakeClock(t);
    await using eager = startObservedJob({ everyMs: 100 });
    await using late = startObservedJob({ everyMs: 100, waitsFirst: true });
    await using rare = startObservedJob({ everyMs: 2 ** 32 });
    await advance(250);
    assert.deepEqual([eager.rounds, late.rounds, rare.rounds], [[0, 100, 200], [100, 200], [0]]);
  });

  test('jobs that start at different times come to wake up together, and never pause for longer', async (t) => {
    const advance = useFakeClock(t);
    await advance(130);
    await using frequentJob = startObservedJob({ everyMs: 500 });
    await advance(750);
    await using infrequentJob = startObservedJob({ everyMs: 2000 });
    await using exact = startObservedJob({ everyMs: 1000, run: () => ({ pauseMs: 2000 }) });
    await advance(5200);
    assert.deepEqual(frequentJob.rounds.slice(0, 4), [130, 500, 1000, 1500]);
    assert.deepEqual(infrequentJob.rounds, [880, 2380, 4000, 6000]);
    assert.deepEqual(exact.rounds, [880, 2880, 4880]);
  });

  test('continues immediately when there is more work, and can choose its next pause', async (t) => {
    const advance = useFakeClock(t);
    const results = ['more', 'more', { pauseMs: 30 }] as const;
    let round = 0;
    await using job = startObservedJob({ everyMs: 100, run: () => results[round++] });
    await job.idle();
    await advance(130);
    assert.deepEqual(job.rounds, [0, 0, 0, 30, 100]);
  });

  test('yields to the event loop even if it never pauses', async () => {
    await using job = startObservedJob({ run: () => 'more' });
    await nextTurn();
    assert.ok(job.rounds.length > 0);
  });

  test('skips rounds while its condition is false', async (t) => {
    const advance = useFakeClock(t);
    await using job = startObservedJob({ everyMs: 100, when: () => Date.now() >= 200 });
    await advance(300);
    assert.deepEqual(job.rounds, [200, 300]);
  });

  test('runs one more round if it is woken during a round', async () => {
    const first = Promise.withResolvers<void>();
    await using job = startObservedJob({ run: () => first.promise });
    await nextTurn();
    job.wake();
    job.wake();
    assert.equal(job.rounds.length, 1);
    first.resolve();
    await job.idle();
    assert.equal(job.rounds.length, 2);
    job.wake();
    await job.idle();
    assert.equal(job.rounds.length, 3);
  });

  test('backs off after an error even when woken, and resets after a success', async (t) => {
    const advance = useFakeClock(t);
    const backoff = { firstMs: 100, maxMs: 400 };
    await using job = startObservedJob({
      everyMs: 10,
      backoff,
      run: () => (Date.now() === 1100 ? undefined : fail()),
    });
    await advance(50);
    job.wake();
    await advance(1200);
    assert.deepEqual(job.rounds, [0, 100, 300, 700, 1100, 1110, 1210]);
  });

  test('counts every failure, and logs five and then two a minute', async (t) => {
    const advance = useFakeClock(t);
    const countFailure = t.mock.fn();
    await using job = startObservedJob({ everyMs: 1000, run: fail, countFailure });
    await advance(65_000);
    assert.equal(countFailure.mock.callCount(), 66);
    assert.deepEqual(job.logged.slice(0, 5), [0, 1000, 2000, 3000, 4000]);
    assert.equal(job.logged.length, 7);
  });

  test('can log each outage once, even right after a long one', async (t) => {
    const advance = useFakeClock(t);
    await using job = startObservedJob({
      everyMs: 100,
      logsOnce: true,
      run: () => (Date.now() === 1000 ? undefined : fail()),
    });
    await advance(2000);
    assert.deepEqual(job.logged, [0, 1100]);
  });

  test('survives errors in its condition, logger and finish step', async (t) => {
    const advance = useFakeClock(t);
    const job = startObservedJob({
      everyMs: 100,
      when: () => Date.now() > 0 || fail(),
      logFailure: fail,
      finish: fail,
    });
    await advance(100);
    await job.stop();
    assert.deepEqual(job.rounds, [100]);
  });

  test('aborts the round when stopped, then finishes once', async () => {
    const steps: string[] = [];
    const job = startObservedJob({
      async run({ signal }) {
        await waitForAbort(signal);
        await nextTurn();
        steps.push('round');
        signal.throwIfAborted();
      },
      finish: async () => void steps.push('finish'),
    });
    await nextTurn();
    await Promise.all([job.stop(), job.stop()]);
    job.wake();
    await job.idle();
    assert.deepEqual([steps, job.rounds.length, job.logged], [['round', 'finish'], 1, []]);
  });
});

describe('a lease', () => {
  /** A store with a single lease. Tests can override how it responds to an acquire request. */
  function createStore() {
    const state = { holder: '', untilMs: 0, fault: undefined as (() => Promise<never>) | undefined };
    const store: LeaseStore = {
      async acquireLease(_name, holder, ttlMs) {
        await state.fault?.();
        if (state.holder !== holder && state.untilMs > Date.now()) return undefined;
        return Object.assign(state, { holder, untilMs: Date.now() + ttlMs });
      },
      async releaseLease(_name, holder) {
        await state.fault?.();
        if (state.holder === holder) state.untilMs = 0;
      },
    };
    return { state, lease: { store, name: 'work', ttlMs: 400 } };
  }

  test('stays with one job for many TTLs, and passes to the next as soon as that job stops', async (t) => {
    const advance = useFakeClock(t);
    const { lease } = createStore();
    const job: Partial<Job> = { everyMs: 100, lease, run: ({ signal }) => waitForAbort(signal) };
    await using first = startObservedJob(job);
    await using second = startObservedJob(job);
    await advance(2000);
    await first.stop();
    await advance(100);
    assert.deepEqual([first.rounds, second.rounds], [[0], [2100]]);
  });

  for (const [label, fault] of Object.entries({ hangs: hang, throws: fail })) {
    test(`aborts the round when it expires because the store ${label}`, async (t) => {
      const advance = useFakeClock(t);
      const { lease, state } = createStore();
      const aborted: number[] = [];
      await using job = startObservedJob({
        everyMs: 100,
        lease,
        run: ({ signal }) => waitForAbort(signal).then(() => void aborted.push(Date.now())),
      });
      await advance(150);
      state.fault = fault;
      await advance(400);
      assert.deepEqual(aborted, [500]);
      state.fault = undefined;
      await advance(100);
      assert.deepEqual(job.rounds, [0, 600]);
    });
  }

  test('survives a short outage, and is lost when the store reports another holder', async (t) => {
    const advance = useFakeClock(t);
    const { lease, state } = createStore();
    await using heldLease = await holdLease(lease);
    state.fault = fail;
    await advance(250);
    state.fault = undefined;
    await advance(1000);
    assert.equal(heldLease?.lost.aborted, false);
    state.holder = 'another';
    await advance(100);
    assert.equal(heldLease?.lost.aborted, true);
  });

  test('fails its check after a stall, before any timer has fired', async (t) => {
    useFakeClock(t);
    await using heldLease = await holdLease(createStore().lease);
    heldLease?.check();
    t.mock.timers.setTime(400);
    assert.throws(() => heldLease?.check(), { code: 'conflict' });
  });

  test('waits for a hanging release only until it expires', async (t) => {
    const advance = useFakeClock(t);
    const { lease, state } = createStore();
    const heldLease = await holdLease(lease);
    state.fault = hang;
    const disposed = heldLease?.[Symbol.asyncDispose]().then(() => Date.now());
    await advance(500);
    assert.equal(await disposed, 400);
  });
});

describe('a table', () => {
  function createRecordingJob(steps: string[], name: string): Job {
    return {
      async run({ signal }) {
        await waitForAbort(signal);
        steps.push(`${name} aborted`);
        await nextTurn();
        steps.push(`${name} ended`);
      },
    };
  }

  test('stops its jobs together, followed by those marked stopsLast', async () => {
    const steps: string[] = [];
    {
      await using jobs = startJobs({
        last: { ...createRecordingJob(steps, 'last'), stopsLast: true },
        a: createRecordingJob(steps, 'a'),
        b: createRecordingJob(steps, 'b'),
        broken: { run: fail },
      });
      await jobs.broken.idle();
      assert.equal(steps.length, 0);
    }
    assert.deepEqual(steps, ['a aborted', 'b aborted', 'a ended', 'b ended', 'last aborted', 'last ended']);
  });

  test('under runJobsTogether throws the first failure after all jobs have stopped', async () => {
    const steps: string[] = [];
    const table = { a: createRecordingJob(steps, 'a'), broken: { run: fail } };
    await assert.rejects(runJobsTogether(table, new AbortController().signal), /broken/u);
    assert.deepEqual(steps, ['a aborted', 'a ended']);
    await runJobsTogether({ a: table.a }, AbortSignal.abort());
  });
});

test('logUnlessOutage logs a bug in the job, but not an unreachable server', async () => {
  const lines: unknown[] = [];
  const logger = { warn: (fields: unknown) => void lines.push(fields) };
  const logFailure = (error: unknown) => logUnlessOutage(logger, 'measure', error);
  const bug = new TypeError('rows is not iterable');
  for (const error of [new ColonnadeError('unavailable', 'the store is away'), bug]) {
    await using job = startJob({ run: () => Promise.reject(error), logFailure });
    await job.idle();
  }
  assert.deepEqual(lines, [{ job: 'measure', err: bug }]);
});

test('rounds that take half a minute to fail are one run of failures, without a break', async (t) => {
  const advance = useFakeClock(t);
  const flows = createMetrics('test');
  const job = startJob({
    run: () => new Promise((_resolve, reject) => setTimeout(reject, 30_000, 'no answer')),
    flow: flows.flow('job', 'hangs'),
  });
  await advance(120_000);
  assert.equal(flows.readFlows()[0]?.failures?.count, 3);
  const stopped = job.stop();
  await advance(5000);
  await stopped;
});
