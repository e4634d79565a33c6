import assert from 'node:assert/strict';
import { test } from 'node:test';
import { waitFor } from '@colonnade/test-support/wait-for';
import { minionTarget, rootTarget, startWorld, toPillarOrCode } from './support.ts';

const CONCURRENCY = 8;

test("one master's hung requests leave room for another's, and readiness fails when no room is left", async () => {
  await using world = await startWorld();
  const greedy = await world.addMaster('greedy');
  const modest = await world.addMaster('modest');
  await world.addMinion('greedy', 'sealed');
  await world.addMinion('modest', 'sealed');
  await world.addMinion('modest', 'plain');
  await world.addPillar(rootTarget, 'role', 'none');
  await world.addSecret(minionTarget('sealed', 'greedy'), 'password', 'x');
  await world.addSecret(minionTarget('sealed', 'modest'), 'password', 'x');
  const merger = await world.startMerger({ MERGER_CONCURRENCY: String(CONCURRENCY) });
  const requestPlainPillar = () => modest.client.requestPillar({ minionId: 'plain', pillarenv: 'auto' });
  const isReady = async () => (await fetch(`${merger.url}/readyz`)).ok;
  await waitFor('an answer', async () => (await requestPlainPillar()).ok);
  await waitFor('ready', isReady);

  // A frozen KMS neither responds nor refuses, so decryption hangs.
  await world.kms.kill('SIGSTOP');
  const flood = (client: typeof greedy.client) =>
    Array.from({ length: 4 * CONCURRENCY }, () =>
      client.requestPillar({ minionId: 'sealed', pillarenv: 'auto' }).catch(() => undefined),
    );
  const hanging = flood(greedy.client);
  await waitFor('them to be under way', async () => (await countPending('greedy')) >= CONCURRENCY / 2);
  for (let i = 0; i < 5; i += 1)
    assert.deepEqual(toPillarOrCode(await requestPlainPillar()), { role: 'none' });

  assert.equal(await Promise.race([...hanging, 'all still hang']), 'all still hang');
  const modestRequests = flood(modest.client);
  await waitFor('not to be ready', async () => !(await isReady()));
  await world.kms.kill('SIGCONT');
  await Promise.all([...hanging, ...modestRequests]);
  await waitFor('an answer', async () => (await requestPlainPillar()).ok);
  await waitFor('ready again', isReady);

  async function countPending(master: string): Promise<number> {
    const [count] = (await world.admin.xpending(`colonnade:bridge:req:${master}`, 'mergers')) as [number];
    return count;
  }
});
