import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { LONG_WAIT, prepareHosts } from '@colonnade/test-support/hook-runner/hosts';
import { installRelease, LAST_RELEASE } from '@colonnade/test-support/releases';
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

test('a standby of this version follows the last release, and takes over its lease', async () => {
  const { release, hosts, runHook, untilFollowed } = await prepare(LAST_RELEASE);
  await using _hosts = hosts;
  const old = await hosts.startProcess('a', FIRST, release);
  await hosts.changePillars();
  await runHook(1);
  await hosts.start(hosts.buildEnv('b', STANDBY));
  await untilFollowed('first');
  await hosts.waitForRoles({ a: 'leader', b: 'standby' });

  await old[Symbol.asyncDispose]();
  await hosts.waitForRoles({ b: 'leader' });
  assert.equal(await hosts.fetchServedValue('served-0'), 'first');
  await runHook(2);
  await hosts.changePillars({ 'served-0': 'second' });

  await hosts.start(hosts.buildEnv('a', FIRST));
  await untilFollowed('second', 'a');
  await hosts.waitForRoles({ a: 'standby', b: 'leader' });
});
