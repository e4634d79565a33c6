import assert from 'node:assert/strict';
import { test } from 'node:test';
import { affectedMinionsConsumer, hooksGenerationProgress, startCall } from '@colonnade/contracts';
import { LONG_WAIT, prepareHosts } from '@colonnade/test-support/hook-runner/hosts';
import { waitFor } from '@colonnade/test-support/wait-for';

test('a change that touches no minion starts no generation, but a request does', async () => {
  const minions = new Map<string, string>();
  await using hosts = await prepareHosts(minions);
  await hosts.startProcess('one', { HOOKS_HISTORY_COPY: 'false' });
  const bus = await hosts.bus.connectAs('hook-runner');
  const readProgress = () => hosts.api.request(hooksGenerationProgress, {}, startCall(30_000));
  const changeBase = async () => {
    const { clock } = await hosts.publish('estate.imported', '/import', { scopes: ['base'] });
    const isAcked = async () =>
      (await bus.readConsumerState(affectedMinionsConsumer)).ackedSeq >= Number(clock);
    await waitFor('the acknowledgement', isAcked, LONG_WAIT);
  };

  await changeBase();
  assert.deepEqual(await waitFor('the leader', readProgress), { running: null, is_due: false, last: null });

  await hosts.changePillars();

  minions.set('web-1', 'a');
  await changeBase();
  await waitFor('its policies', async () => (await hosts.readValueOnDisk('one', 'web-1')) === 'a', LONG_WAIT);
});
