import assert from 'node:assert/strict';
import { readFile, rename, rm } from 'node:fs/promises';
import path from 'node:path';
import { describe, test } from 'node:test';
import { type ServiceProcess, startService } from '@colonnade/embedded';
import { type PreparedRunner, prepareRunner } from '@colonnade/test-support/hook-runner/harness';
import { isRunning } from '@colonnade/test-support/hook-runner/hook-folder';
import { soakTest } from '@colonnade/test-support/soak-test';
import { waitFor } from '@colonnade/test-support/wait-for';
import { openRunStore } from '../src/store/run-store.ts';

async function startProcess(prepared: PreparedRunner, name = 'runner'): Promise<ServiceProcess> {
  return await startService({
    name: 'hook-runner',
    portVariable: 'OPS_PORT',
    logFile: path.join(prepared.dir, `${name}.log`),
    env: prepared.env,
  });
}

function readHistory(prepared: PreparedRunner) {
  using store = openRunStore(path.join(prepared.dir, 'state', 'hooks.sqlite'));
  return store.history(1000);
}

function waitUntilAllAcknowledged(prepared: PreparedRunner) {
  return waitFor(
    'the last events to be acknowledged',
    async () => {
      const observer = await prepared.bus.connectObserver();
      const info = await observer.request('$JS.API.CONSUMER.INFO.EVENTS.hook-runner');
      await observer.close();
      const { num_pending, num_ack_pending } = info.json<{
        num_pending: number;
        num_ack_pending: number;
      }>();
      return num_pending + num_ack_pending === 0;
    },
    { limitMs: 60_000 },
  );
}

describe('a runner that is killed', () => {
  test('repeats no finished hook, terminates the orphaned one, marks it as unknown, and continues', async () => {
    await using prepared = await prepareRunner();
    await prepared.addHook('pillar-changed', '10', 'echo ten >> $OUT');
    await prepared.addHook('pillar-changed', '20', 'echo "twenty $$" >> $OUT; sleep 600');
    await prepared.addHook('pillar-changed', '30', 'echo thirty >> $OUT');
    await using service = await startProcess(prepared);
    await prepared.publish('pillar.updated', '/pillars/p1', { pid: 'p1' });
    const line = await waitFor('the second hook', async () =>
      (await prepared.readOutput()).find((entry) => entry.startsWith('twenty')),
    );
    const pid = Number(line.split(' ')[1]);
    // The runner starts a hook and stores its pid in the same event loop turn, so a response means that both are done.
    await fetch(`${service.url}/healthz`);
    await service.kill('SIGKILL');
    assert.ok(await isRunning(pid), 'the hook has outlived its runner');
    await service.restart();
    await waitFor('the third hook', async () => (await prepared.readOutput()).includes('thirty'), {
      limitMs: 30_000,
    });
    assert.deepEqual(await prepared.readOutput(), ['ten', line, 'thirty']);
    assert.equal(await isRunning(pid), false);
    await waitUntilAllAcknowledged(prepared);
    await service[Symbol.asyncDispose]();
    const [run] = await waitFor('the history', () => {
      const runs = readHistory(prepared);
      return runs[0]?.status === undefined ? undefined : runs;
    });
    assert.equal(run?.status, 'warning');
    assert.deepEqual(
      run.results.map(({ hook, status }) => `${hook} ${status}`),
      ['10 ok', '20 unknown', '30 ok'],
    );
  });

  soakTest(
    'repeatedly, at random moments, never runs a hook twice for an event or skips one silently',
    async () => {
      await using prepared = await prepareRunner();
      for (const hook of ['10', '20', '30']) {
        await prepared.addHook('pillar-changed', hook, `echo "$COLONNADE_EVENT_CLOCK ${hook}" >> $OUT`);
      }
      await using service = await startProcess(prepared);
      const clocks: string[] = [];
      for (let round = 0; round < 3; round++) {
        const targetLineCount = (await prepared.readOutput()).length + 3 + 5 * round;
        for (let i = 0; i < 10; i++) {
          const subject = `/pillars/p${i % 3}`;
          clocks.push((await prepared.publish('pillar.updated', subject, { pid: 'p' })).clock);
        }
        await waitFor('some hooks', async () => (await prepared.readOutput()).length >= targetLineCount, {
          everyMs: 1,
        });
        await service.kill('SIGKILL');
        await service.restart();
      }
      const readFinishedRuns = () => {
        const runs = readHistory(prepared);
        const count = runs.filter(({ status }) => status !== undefined).length;
        return count === clocks.length ? runs : undefined;
      };
      await waitFor(
        'every event',
        async () => {
          const text = await (await fetch(`${service.url}/metrics`)).text();
          return (
            /hook_runner_leads\{[^}]*\} 1/u.test(text) &&
            (await prepared.readOutput()).length >= 3 * clocks.length - 12
          );
        },
        { limitMs: 60_000 },
      );
      await service[Symbol.asyncDispose]();
      await using last = await startProcess(prepared, 'last');
      assert.ok(last.url);
      await waitUntilAllAcknowledged(prepared);
      await last[Symbol.asyncDispose]();
      const runs = await waitFor('the history', readFinishedRuns);
      const lines = await prepared.readOutput();
      assert.equal(new Set(lines).size, lines.length, 'a hook has run twice');
      const ran = new Set(lines);
      for (const { results, status } of runs) {
        assert.equal(results.length, 3);
        const unknownCount = results.filter((result) => result.status === 'unknown').length;
        assert.equal(status, unknownCount === 0 ? 'ok' : 'warning');
      }
      const unknownCount = runs
        .flatMap(({ results }) => results)
        .filter(({ status }) => status === 'unknown').length;
      assert.ok(ran.size >= 3 * clocks.length - unknownCount, `${ran.size} ran, ${unknownCount} unknown`);
      // Each kill interrupts at most as many hooks as can run at once.
      assert.ok(unknownCount <= 3 * 4, `${unknownCount} unknown`);
    },
  );
});

describe('two runners on one folder', () => {
  soakTest('one runs hooks, and the other takes over when it is killed', async () => {
    await using prepared = await prepareRunner();
    await prepared.addHook(
      'pillar-changed',
      '10',
      `exec 9> ${prepared.dir}/lock; flock -n 9 || echo overlap >> $OUT
      [ -s $OUT ] || { echo holds >> $OUT; exec sleep 600; }
      sleep 0.02; echo ran >> $OUT`,
    );
    prepared.env.HOOKS_CONCURRENCY = '1';
    const first = await startProcess(prepared, 'one');
    const isLeader = async ({ url }: ServiceProcess) =>
      /hook_runner_leads\{[^}]*\} 1/u.test(await (await fetch(`${url}/metrics`)).text());
    await waitFor('one to lead', () => isLeader(first));
    await using second = await startProcess(prepared, 'two');
    assert.equal(await isLeader(second), false);
    for (let i = 0; i < 10; i++) await prepared.publish('pillar.updated', `/pillars/${i}`, { pid: 'p' });
    await waitFor('a first hook', async () => (await prepared.readOutput()).length > 0, { everyMs: 1 });
    // The runner answers only after it has stored the hook's pid.
    await fetch(`${first.url}/healthz`);
    await first.kill('SIGKILL');
    await waitFor('the other to lead', () => isLeader(second));
    await waitFor('the rest', async () => (await prepared.readOutput()).length >= 10, { limitMs: 30_000 });
    assert.ok(!(await prepared.readOutput()).includes('overlap'));
    await first[Symbol.asyncDispose]();
  });

  /** Ways to tamper with the state folder of a running leader. */
  const tamperCases: readonly (readonly [string, (state: string) => Promise<void>])[] = [
    ['whose lock was removed', (state) => rm(path.join(state, 'leader.lock'))],
    [
      'whose store was moved away',
      (state) => rename(path.join(state, 'hooks.sqlite'), path.join(state, 'old')),
    ],
    ['whose whole folder was moved away', (state) => rename(state, `${state}.old`)],
  ];
  for (const [label, tamper] of tamperCases) {
    // The same check detects all three cases, so two of them run only as soak tests.
    const defineTest = label.includes('lock') ? test : soakTest;
    void defineTest(`a leader ${label} steps down, and one of the two continues`, async () => {
      await using prepared = await prepareRunner();
      await prepared.addHook('pillar-changed', '10', 'echo "$COLONNADE_EVENT_SUBJECT" >> $OUT');
      await using first = await startProcess(prepared, 'one');
      await using second = await startProcess(prepared, 'two');
      const isLeader = async ({ url }: ServiceProcess) =>
        /hook_runner_leads\{[^}]*\} 1/u.test(await (await fetch(`${url}/metrics`)).text());
      const hasLostLeadership = async (name: string) =>
        (await readFile(path.join(prepared.dir, `${name}.log`), 'utf8')).includes('no longer the leader');
      await waitFor('a leader', async () => (await isLeader(first)) || (await isLeader(second)));
      const name = (await isLeader(first)) ? 'one' : 'two';
      await prepared.publish('pillar.updated', '/pillars/before', { pid: 'p' });
      await waitFor('its hook', async () => (await prepared.readOutput()).includes('/pillars/before'));
      // Losing the store also loses the record of what has run, so an unacknowledged event would run its hooks again.
      await waitUntilAllAcknowledged(prepared);
      await tamper(path.join(prepared.dir, 'state'));
      await waitFor('it to step down', () => hasLostLeadership(name));
      await waitFor('one leader', async () => {
        const leaderFlags = await Promise.all([isLeader(first), isLeader(second)]);
        return leaderFlags.filter(Boolean).length === 1;
      });
      await prepared.publish('pillar.updated', '/pillars/after', { pid: 'p' });
      await waitFor('a hook after it', async () => (await prepared.readOutput()).includes('/pillars/after'));
      assert.deepEqual(await prepared.readOutput(), ['/pillars/before', '/pillars/after']);
    });
  }

  test('a former leader can no longer write', async () => {
    await using prepared = await prepareRunner();
    const file = path.join(prepared.dir, 'hooks.sqlite');
    using old = openRunStore(file);
    const run = { id: 'r', event: 'pillar-changed', subject: 's' };
    const ledger = old.ledger(run);
    await ledger.recordBegin('10');
    using _current = openRunStore(file);
    assert.throws(() => ledger.recordBegin('20'), { code: 'conflict' });
    assert.throws(() => old.end(run, { status: 'ok', notRun: [], fault: undefined }), { code: 'conflict' });
    assert.throws(() => old.pruneBefore(Date.now() + 1000), { code: 'conflict' });
    assert.equal(old.history(10).length, 1);
  });
});
