import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { LONG_WAIT, prepareHosts } from '@colonnade/test-support/hook-runner/hosts';
import { installRelease, LAST_RELEASE, RELEASES } from '@colonnade/test-support/releases';
import { soakTest } from '@colonnade/test-support/soak-test';
import { waitFor } from '@colonnade/test-support/wait-for';

const STANDBY = { HOOKS_FAILOVER: 'standby' };
const FIRST = { HOOKS_FAILOVER: 'first' };

async function prepare(commit: string) {
  const release = path.join(await installRelease(commit), 'services/hook-runner/src/main.ts');
  const hosts = await prepareHosts(new Map([['served-0', 'first']]));
  await hosts.addHook('key-changed', '10', 'exit 0');
  const runHook = async (total: number) => {
    await hosts.publish('key.activated', `/keys/${total}`, { kid: 'k' });
    await waitFor(
      `${total} runs in the history`,
      async () => (await hosts.history()).length === total,
      LONG_WAIT,
    );
  };
  const waitForStandby = (value: string, host = 'b') =>
    waitFor(
      `the standby to have ${value}`,
      async () => (await hosts.readValueOnDisk(host, 'served-0')) === value,
      LONG_WAIT,
    );
  return { release, hosts, runHook, untilFollowed: waitForStandby };
}

test('the last release and this version follow each other, and hand over the lease in both directions', () =>
  checkHandover(LAST_RELEASE));
soakTest('release 0.5 and this version hand over the lease too', () => checkHandover(RELEASES['0.5']));
soakTest('release 0.4 and this version hand over the lease too', () => checkHandover(RELEASES['0.4']));

async function checkHandover(commit: string): Promise<void> {
  const { release, hosts, runHook, untilFollowed } = await prepare(commit);
  await using _hosts = hosts;
  const old = await hosts.startProcess('a', FIRST, release);
  await hosts.changePillars();
  await runHook(1);
  const upgraded = await hosts.start(hosts.buildEnv('b', STANDBY));
  await untilFollowed('first');
  await hosts.waitForRoles({ a: 'leader', b: 'standby' });

  await old.kill('SIGTERM');
  await hosts.waitForRoles({ b: 'leader' });
  assert.equal(await hosts.fetchServedValue('served-0'), 'first');
  await runHook(2);
  await hosts.changePillars({ 'served-0': 'second' });
  await old.restart();
  await untilFollowed('second', 'a');
  await hosts.waitForRoles({ a: 'standby', b: 'leader' });

  await upgraded[Symbol.asyncDispose]();
  await hosts.waitForRoles({ a: 'leader' });
  assert.equal(await hosts.fetchServedValue('served-0'), 'second');
  await runHook(3);
}

soakTest(
  'a standby never leads alongside hook-runner 0.3, follows it after the upgrade, and rolling back works',
  async () => {
    const { release, hosts, runHook, untilFollowed } = await prepare(RELEASES['0.3']);
    await using _hosts = hosts;
    // The standby starts first, so only its setting keeps it from leading.
    const standby = await hosts.start(hosts.buildEnv('b', STANDBY));
    const old = await hosts.startProcess('a', {}, release);
    await hosts.changePillars();
    await runHook(1);
    await hosts.waitForRoles({ a: 'released', b: 'unfit' });
    await old[Symbol.asyncDispose]();

    const upgraded = await hosts.start(hosts.buildEnv('a', FIRST));
    await untilFollowed('first');
    await hosts.waitForRoles({ a: 'leader', b: 'standby' });
    await runHook(2);
    await standby[Symbol.asyncDispose]();
    await upgraded[Symbol.asyncDispose]();

    const rolledBack = await hosts.startProcess('a', {}, release);
    await runHook(3);
    assert.equal(await hosts.fetchServedValue('served-0'), 'first');
    await hosts.changePillars({ 'served-0': 'second' });
    await rolledBack[Symbol.asyncDispose]();

    await hosts.start(hosts.buildEnv('a', FIRST));
    await hosts.start(hosts.buildEnv('b', STANDBY));
    await untilFollowed('second');
    await runHook(4);
  },
);

soakTest('a standby that was left running after a downgrade does not lead', async () => {
  const { release, hosts } = await prepare(RELEASES['0.3']);
  await using _hosts = hosts;
  const upgraded = await hosts.start(hosts.buildEnv('a', FIRST));
  await hosts.start(hosts.buildEnv('b', STANDBY));
  await hosts.waitForRoles({ a: 'leader', b: 'standby' });
  await upgraded[Symbol.asyncDispose]();
  await hosts.startProcess('a', {}, release);
  await hosts.waitForRoles({ a: 'released', b: 'unfit' });
});
