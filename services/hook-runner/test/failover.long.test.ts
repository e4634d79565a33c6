import assert from 'node:assert/strict';
import { rm, writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { LONG_WAIT, prepareHosts } from '@colonnade/test-support/hook-runner/hosts';
import { openProxyLink } from '@colonnade/test-support/proxy-link';
import { waitFor } from '@colonnade/test-support/wait-for';

test('a standby takes over from a leader that is cut off, and from one that is frozen', {
  timeout: 600_000,
}, async (t) => {
  const ids = ['live-0', 'live-1', ...Array.from({ length: 20 }, (_, i) => `served-${i}`)];
  const pillars = new Map(ids.map((id) => [id, 'first']));
  await using hosts = await prepareHosts(pillars, { cluster: true, advertise: false });
  const { dir, salt } = hosts;
  const readLinesStartingWith = async (word: string) =>
    (await hosts.readOutput()).filter((line) => line.startsWith(word));
  await using link = await openProxyLink(Number(new URL(hosts.bus.nats.url).port));
  const NATS_URL = `nats://127.0.0.1:${link.port}`;
  await hosts.startProcess('a', { HOOKS_FAILOVER: 'first', NATS_URL, HOOKS_GRACE_MS: '600000' });
  const b = await hosts.startProcess('b', { HOOKS_FAILOVER: 'standby' });
  await hosts.waitForRoles({ a: 'leader', b: 'standby' });
  await hosts.changePillars();
  await waitFor('the first refresh', () => new Set(salt.refreshed).size === ids.length, LONG_WAIT);
  const refuseScript = '! grep -q refused "$RUDDER_POLICIES_DIRECTORY_NEW/pillar.json"';
  await hosts.addHook(
    'policy-generation-node-ready',
    '10',
    `echo "ready $RUDDER_NODE_ID" >> $OUT; ${refuseScript}`,
  );
  salt.isDown = true;
  await hosts.changePillars({ 'served-0': 'refused', 'served-1': 'second' });
  // This hook ignores TERM, and exits when the test removes its pid file or its folder.
  const hangScript = `trap '' TERM; echo $$ > ${dir}/pid; while [ -e ${dir}/pid ]; do sleep 0.2; done`;
  await hosts.addHook('key-changed', '10', `echo "hang $COLONNADE_EVENT_SUBJECT" >> $OUT; ${hangScript}`);
  const isAliveScript = `grep -qs '^State:.[^Z]' /proc/$(cat ${dir}/pid || echo none)/status`;
  await hosts.addHook(
    'key-changed',
    '20',
    `if ${isAliveScript}; then echo next overlaps; else echo next; fi >> $OUT`,
  );

  await t.test(
    "the cut-off leader's hook ends before the next one starts, and does not run again",
    async () => {
      await hosts.publish('key.activated', '/keys/1', { kid: '1' });
      await waitFor('the hook', async () => (await readLinesStartingWith('hang')).length > 0, LONG_WAIT);
      link.stall();
      const cutMs = performance.now();
      await writeFile(`${dir}/out`, '');
      salt.isDown = false;
      salt.refreshed = [];
      pillars.set('live-1', 'second');
      await waitFor('the next hook', async () => (await readLinesStartingWith('next')).length > 0, LONG_WAIT);
      // In production, NATS would have dropped the silent client by now.
      link.cut();
      t.diagnostic(`hooks resumed after ${Math.round(performance.now() - cutMs)} ms`);
      assert.deepEqual(
        [await readLinesStartingWith('hang'), await readLinesStartingWith('next')],
        [[], ['next']],
      );
      await waitFor('the history', async () => (await hosts.history()).length === 2, LONG_WAIT);
      assert.deepEqual(await hosts.history(), ['10 unknown', '20 ok']);
    },
  );

  await t.test(
    'the new leader serves the accepted policies, and refreshes only minions that changed or were waiting for a refresh',
    async () => {
      await hosts.waitForRoles({ b: 'leader' });
      assert.deepEqual(
        [await hosts.fetchServedValue('served-0'), await hosts.fetchServedValue('served-1')],
        ['first', 'second'],
      );
      await waitFor('two refreshes', () => new Set(salt.refreshed).size >= 2, LONG_WAIT);
      assert.deepEqual([...new Set(salt.refreshed)].sort(), ['live-1', 'served-1']);
      assert.deepEqual([...new Set(await readLinesStartingWith('ready'))].sort(), [
        'ready live-1',
        'ready served-0',
      ]);
      assert.equal(await hosts.readValueOnDisk('b', 'live-0'), 'first');
    },
  );

  await t.test('the old leader returns as a standby, without its old policies', async () => {
    await hosts.changePillars({ 'served-2': 'second' });
    link.heal();
    await hosts.waitForRoles({ a: 'standby', b: 'leader' });
    await waitFor(
      'its replica',
      async () => (await hosts.readValueOnDisk('a', 'served-2')) === 'second',
      LONG_WAIT,
    );
    assert.equal(await hosts.readValueOnDisk('a', 'live-1'), undefined);
  });

  await t.test('a frozen leader that resumes stores nothing and serves no old generation', async () => {
    await hosts.publish('key.activated', '/keys/2', { kid: '2' });
    await waitFor('the hook', async () => (await readLinesStartingWith('hang')).length > 0, LONG_WAIT);
    process.kill(b.pid, 'SIGSTOP');
    // Only the frozen process receives this request.
    const waiting = hosts
      .fetchServedValue('served-3', LONG_WAIT.limitMs)
      .catch((error: Error) => error.message);
    {
      using _thaw = { [Symbol.dispose]: () => void process.kill(b.pid, 'SIGCONT') };
      await rm(`${dir}/pid`);
      await waitFor(
        'the takeover',
        async () => (await readLinesStartingWith('next')).length === 2,
        LONG_WAIT,
      );
      pillars.set('served-3', 'third');
      await hosts.publish('pillar.updated', '/pillars/v', {
        tgt_type: 'root',
        tgt_id: '',
        pillarenv: 'base',
      });
      await waitFor(
        'its policies',
        async () => (await hosts.readValueOnDisk('a', 'served-3')) === 'third',
        LONG_WAIT,
      );
    }
    assert.equal(await waiting, 'this hook-runner no longer leads');
    await waitFor(
      'the old leader to follow',
      async () => (await hosts.readValueOnDisk('b', 'served-3')) === 'third',
      LONG_WAIT,
    );
    assert.equal(await hosts.fetchServedValue('served-3'), 'third');
    await hosts.waitForRoles({ a: 'leader', b: 'standby' });
    assert.deepEqual(await hosts.history(), ['10 unknown', '20 ok', '10 unknown', '20 ok']);
    assert.deepEqual(await readLinesStartingWith('hang'), ['hang /keys/2']);
  });
});
