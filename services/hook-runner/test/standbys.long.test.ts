import assert from 'node:assert/strict';
import { cp, rm, writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { hooksHistory, serviceEventHooksConsumer, startCall } from '@colonnade/contracts';
import { LONG_WAIT, prepareHosts } from '@colonnade/test-support/hook-runner/hosts';
import { openProxyLink } from '@colonnade/test-support/proxy-link';
import { soakTest } from '@colonnade/test-support/soak-test';
import { waitFor } from '@colonnade/test-support/wait-for';
import { readProcessStartTime } from '../src/run/process.ts';

const LONG = { timeout: 600_000 };

/** Sets up runners with a hook that notes where it starts, and then waits for as long as the test holds it. */
async function prepareRunners() {
  const hosts = await prepareHosts(new Map([['web', 'first']]));
  const holdFile = `${hosts.dir}/hold`;
  await hosts.addHook('policy-generation-started', '10', 'echo "generation $HOST" >> $OUT');
  await hosts.addHook(
    'external-event',
    '10',
    `echo "event $HOST $COLONNADE_EVENT_ID $COLONNADE_EVENT_SUBJECT $$" >> $OUT
while [ -e ${holdFile} ]; do sleep 0.2; done
[ $COLONNADE_EVENT_TYPE != bad ] || { echo "failed on $HOST"; exit 1; }`,
  );
  const readLines = async (kind: string) =>
    (await hosts.readOutput())
      .filter((line) => line.startsWith(kind))
      .map((line) => line.split(' ').slice(1));
  const readStarts = async () =>
    (await readLines('event')).map(([host, id = '', subject = '', pid]) => ({
      host,
      id,
      subject,
      pid: Number(pid),
    }));
  const sent: { id: string; subject: string }[] = [];
  const send = async (count: number, type = 'order') => {
    for (let i = 0; i < count; i += 1)
      sent.push(await hosts.publishServiceEvent('shop', type, {}, `/${i % 10}`));
  };
  const waitForLog = (host: string, text: string, count = 1) =>
    waitFor(text, async () => (await hosts.readLog(host)).split(text).length > count, LONG_WAIT);
  const readRuns = async () =>
    (await hosts.api.request(hooksHistory, { limit: 100, event: 'external-event' }, startCall(5000))).runs;
  return {
    ...hosts,
    readLines,
    readStarts,
    send,
    waitForLog,
    waitForStandbys: (count: number) => waitForLog('a', 'a standby offers to run hooks', count),
    startRunner: (HOST: string, overrides: Record<string, string> = {}) =>
      hosts.startProcess(HOST, {
        HOST,
        HOOKS_ENV: 'HOST',
        HOOKS_CONCURRENCY: '2',
        HOOKS_ON_STANDBYS: 'true',
        HOOKS_FAILOVER: HOST === 'a' ? 'first' : 'standby',
        ...overrides,
      }),
    /** Sends events, and returns once `running` of their hooks are being held. */
    async hold(count: number, running: number) {
      const before = (await readStarts()).length;
      await writeFile(holdFile, '');
      await send(count);
      await waitFor('held hooks', async () => (await readStarts()).length >= before + running, LONG_WAIT);
      return (await readStarts()).slice(before);
    },
    release: () => rm(holdFile),
    /** Checks that each event's hook started once and in order, and returns the results that are not `ok`. */
    async finish() {
      const isDone = async () => (await hosts.api.readConsumerState(serviceEventHooksConsumer)).waiting === 0;
      await waitFor('every event', isDone, LONG_WAIT);
      const bySubject = (events: typeof sent) =>
        events.toSorted((a, b) => a.subject.localeCompare(b.subject)).map(({ id }) => id);
      assert.deepEqual(bySubject(await readStarts()), bySubject(sent));
      const results = (await waitFor('the history', readRuns, LONG_WAIT)).flatMap((run) => run.results);
      assert.equal(results.length, sent.length);
      return results.map(({ status }) => status).filter((status) => status !== 'ok');
    },
  };
}

test(
  'three runners share hooks, and repeat or reorder none when a standby and the leader die',
  LONG,
  async () => {
    await using runners = await prepareRunners();
    const a = await runners.startRunner('a');
    const [b] = await Promise.all([runners.startRunner('b'), runners.startRunner('c')]);
    await runners.waitForRoles({ a: 'leader', b: 'standby', c: 'standby' });
    await runners.waitForStandbys(2);
    await runners.changePillars();

    const first = await runners.hold(30, 6);
    assert.deepEqual(first.map(({ host }) => host).sort(), [...'aabbcc']);
    process.kill(b.pid, 'SIGKILL');
    await runners.release();
    assert.deepEqual(await runners.finish(), ['unknown', 'unknown']);

    const onStandby = (await runners.hold(30, 4)).filter(({ host }) => host === 'c');
    assert.equal(onStandby.length, 2);
    assert.deepEqual(new Set((await runners.readLines('generation')).flat()), new Set('a'));
    process.kill(a.pid, 'SIGKILL');
    await runners.send(10);
    await waitFor(
      'its hooks to be ended',
      () => onStandby.every(({ pid }) => !readProcessStartTime(pid)),
      LONG_WAIT,
    );
    await runners.release();
    assert.deepEqual(await runners.finish(), Array(6).fill('unknown'));
    await runners.changePillars({ web: 'second' });
    assert.match((await runners.readLines('generation')).join(''), /^a+c+$/u);
  },
);

test('a standby runs only a hook that is identical, and the leader retries its failures', LONG, async () => {
  await using runners = await prepareRunners();
  const HOOKS_DIR = `${runners.dir}/other.d`;
  await cp(runners.hooksDir, HOOKS_DIR, { recursive: true });
  await runners.startRunner('a');
  await runners.startRunner('b', { HOOKS_DIR });
  await runners.waitForStandbys(1);
  await runners.send(1, 'bad');
  await runners.waitForLog('b', 'failed on b');
  await runners.waitForLog('a', 'failed on a');

  await writeFile(`${HOOKS_DIR}/external-event/10`, '# edited\n', { flag: 'a' });
  await runners.send(6);
  await waitFor(
    'every hook',
    async () => new Set((await runners.readStarts()).map(({ id }) => id)).size === 7,
    LONG_WAIT,
  );
  assert.equal((await runners.readStarts()).filter(({ host }) => host === 'b').length, 1);
  await runners.waitForLog('b', "differs from the leader's");
});

test(
  'a runner that restarts right after a crash runs the events that it held before newer ones',
  LONG,
  async () => {
    await using runners = await prepareRunners();
    const a = await runners.startRunner('a', { HOOKS_ON_STANDBYS: 'false' });
    await runners.hold(10, 2);
    process.kill(a.pid, 'SIGKILL');
    await runners.release();
    await runners.send(10);
    await runners.startRunner('a', { HOOKS_ON_STANDBYS: 'false' });
    assert.deepEqual(await runners.finish(), ['unknown', 'unknown']);
  },
);

soakTest('a standby that is cut off ends its hooks before the leader moves on', async () => {
  await using runners = await prepareRunners();
  await using link = await openProxyLink(Number(new URL(runners.bus.nats.url).port));
  await runners.startRunner('a');
  await runners.startRunner('b', { NATS_URL: `nats://127.0.0.1:${link.port}` });
  await runners.waitForStandbys(1);
  const onStandby = (await runners.hold(20, 4)).filter(({ host }) => host === 'b');
  link.stall();
  await runners.waitForLog('a', 'stopped responding');
  assert.deepEqual(
    onStandby.map(({ pid }) => readProcessStartTime(pid)),
    [undefined, undefined],
  );
  link.heal();
  await runners.release();
  assert.deepEqual(await runners.finish(), ['unknown', 'unknown']);
});

for (const host of ['a', 'b'] as const) {
  soakTest(`stopping runner ${host} ends the hooks on the standby, and loses no event`, async () => {
    await using runners = await prepareRunners();
    const started = { a: await runners.startRunner('a'), b: await runners.startRunner('b') };
    await runners.waitForStandbys(1);
    const onStandby = (await runners.hold(20, 4)).filter((start) => start.host === 'b');
    await started[host][Symbol.asyncDispose]();
    assert.deepEqual(
      onStandby.map(({ pid }) => readProcessStartTime(pid)),
      [undefined, undefined],
    );
    await runners.release();
    await runners.startRunner(host);
    assert.deepEqual(await runners.finish(), Array(host === 'a' ? 4 : 2).fill('unknown'));
    assert.doesNotMatch(await runners.readLog('a'), /stopped responding/u);
  });
}
