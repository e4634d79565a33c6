import assert from 'node:assert/strict';
import { rm } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { fillDisk, waitUntilBackInService, waitUntilOutOfService } from '@colonnade/test-support/faulty-host';
import { LONG_WAIT, prepareHosts } from '@colonnade/test-support/hook-runner/hosts';
import { mountSmallDisk, skipWithoutMount } from '@colonnade/test-support/small-disk';
import { waitFor } from '@colonnade/test-support/wait-for';

test('a leader with a full disk hands over to the standby, and no hook runs twice', {
  skip: skipWithoutMount(),
}, async (t) => {
  await using disk = await mountSmallDisk(8);
  await using hosts = await prepareHosts(new Map([['served-0', 'first']]));
  await hosts.addHook('key-changed', '10', 'echo "$COLONNADE_EVENT_SUBJECT" >> $OUT');
  const HOOKS_STATE_DIR = path.join(disk.path, 'a');
  const a = await hosts.startProcess('a', { HOOKS_FAILOVER: 'first', HOOKS_STATE_DIR });
  await hosts.startProcess('b', { HOOKS_FAILOVER: 'standby' });
  await hosts.waitForRoles({ a: 'leader', b: 'standby' });
  await hosts.changePillars();
  const subjects = ['/keys/1', '/keys/2', '/keys/3'];
  const runHook = async (subject: string) => {
    await hosts.publish('key.activated', subject, { kid: '1' });
    await waitFor(
      `the hook of ${subject}`,
      async () => (await hosts.readOutput()).includes(subject),
      LONG_WAIT,
    );
  };
  await runHook('/keys/1');

  const filler = path.join(disk.path, 'filler');
  await fillDisk(filler);
  const filledMs = performance.now();
  await runHook('/keys/2');
  t.diagnostic(`hooks resumed after ${Math.round(performance.now() - filledMs)} ms`);
  assert.match(await waitUntilOutOfService(a), /disk: cannot write to .* \(ENOSPC\)/u);
  await hosts.waitForRoles({ a: 'unfit', b: 'leader' });
  assert.equal(await hosts.fetchServedValue('served-0'), 'first');

  await rm(filler);
  await waitUntilBackInService(a);
  await hosts.waitForRoles({ a: 'standby', b: 'leader' });
  await runHook('/keys/3');
  assert.deepEqual(await hosts.readOutput(), subjects);
});
