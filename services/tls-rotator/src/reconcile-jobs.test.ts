import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { ColonnadeError } from '@colonnade/contracts';
import { createReconcileScheduler } from './reconcile-jobs.ts';

type Pass = PromiseWithResolvers<number> & { name: string; stop: AbortSignal };

/** Creates jobs with a frozen clock and no jitter. The test finishes each pass itself. */
function setUp(t: TestContext) {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  t.mock.method(Math, 'random', () => 1);
  const passes: Pass[] = [];
  const deleted = new Set<string>();
  const telemetry = { passFailed: t.mock.fn(), passTimed: t.mock.fn() };
  const jobs = createReconcileScheduler({
    runPass(name, stop) {
      const pass = { ...Promise.withResolvers<number>(), name, stop };
      passes.push(pass);
      return pass.promise;
    },
    exists: (name) => !deleted.has(name),
    telemetry,
  });
  /** Advances the clock by `ms` and returns the names of all passes started so far. */
  const advanceAndListPasses = async (ms = 0): Promise<string> => {
    await nextTurn();
    t.mock.timers.tick(ms);
    await nextTurn();
    return passes.map(({ name }) => name).join('');
  };
  return { jobs, passes, deleted, telemetry, advanceAndListPasses };
}

test('runs four passes at once, and one more for changes made during a pass', async (t) => {
  const { jobs, passes, advanceAndListPasses } = setUp(t);
  for (const name of 'abcdea') jobs.wake(name);
  assert.equal(await advanceAndListPasses(), 'abcd');
  for (const name of 'aa') jobs.wake(name);
  passes[1]?.resolve(1000);
  passes[2]?.resolve(1000);
  assert.equal(await advanceAndListPasses(), 'abcde');
  passes[0]?.resolve(1000);
  assert.equal(await advanceAndListPasses(), 'abcdea');
  passes[5]?.resolve(5000);
  assert.equal(await advanceAndListPasses(999), 'abcdea');
  assert.equal(await advanceAndListPasses(1), 'abcdeabc');
});

test('backs off after each failure, retries at once on a change, and resets on success', async (t) => {
  const { jobs, passes, telemetry, advanceAndListPasses } = setUp(t);
  const expectPause = async (ms: number) => {
    const before = await advanceAndListPasses(0);
    assert.equal(await advanceAndListPasses(ms - 1), before);
    assert.equal(await advanceAndListPasses(1), `${before}a`);
  };
  const fail = (code: 'unavailable' | 'conflict') => passes.at(-1)?.reject(new ColonnadeError(code, 'no'));
  jobs.wake('a');
  await advanceAndListPasses();
  fail('unavailable');
  await expectPause(500);
  fail('unavailable');
  assert.equal(await advanceAndListPasses(), 'aa');
  jobs.wake('a');
  assert.equal(await advanceAndListPasses(), 'aaa');
  fail('unavailable');
  await expectPause(2000);
  passes.at(-1)?.resolve(7000);
  await expectPause(7000);
  fail('conflict');
  await expectPause(50);
  assert.equal(telemetry.passFailed.mock.callCount(), 3, 'a conflict is not reported');
  assert.equal(telemetry.passTimed.mock.callCount(), 5);
});

test('gives a deleted IngressTLS one last pass, unless it is recreated', async (t) => {
  const { jobs, passes, deleted, advanceAndListPasses } = setUp(t);
  jobs.wake('a');
  await advanceAndListPasses();
  deleted.add('a');
  jobs.wake('a');
  passes[0]?.resolve(1000);
  assert.equal(await advanceAndListPasses(), 'aa');
  deleted.delete('a');
  jobs.wake('a');
  assert.equal(await advanceAndListPasses(), 'aa');
  passes[1]?.resolve(1000);
  assert.equal(await advanceAndListPasses(), 'aaa');
  passes[2]?.resolve(1000);
  deleted.add('a');
  jobs.wake('a');
  assert.equal(await advanceAndListPasses(), 'aaaa');
  passes[3]?.resolve(1000);
  assert.equal(await advanceAndListPasses(60_000), 'aaaa');
  deleted.delete('a');
  jobs.wake('a');
  assert.equal(await advanceAndListPasses(), 'aaaaa');
});

test('waits for running passes when stopping, and starts no new ones', async (t) => {
  const { jobs, passes, advanceAndListPasses } = setUp(t);
  for (const name of 'abcde') jobs.wake(name);
  await advanceAndListPasses();
  const onStopped = t.mock.fn();
  const stopped = jobs[Symbol.asyncDispose]().then(onStopped);
  jobs.wake('f');
  await advanceAndListPasses();
  assert.ok(passes.every(({ stop }) => stop.aborted));
  assert.equal(onStopped.mock.callCount(), 0);
  for (const pass of passes) pass.resolve(1000);
  assert.equal(await advanceAndListPasses(60_000), 'abcd');
  await stopped;
});
