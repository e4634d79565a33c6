import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { after, before, test } from 'node:test';
import type { Bus } from '@colonnade/bus';
import { ColonnadeError, LIMITS, mergerCompile, mergerExplain } from '@colonnade/contracts';
import type { ServiceProcess } from '@colonnade/embedded';
import type { Mutation } from '@colonnade/estate-store';
import { waitFor } from '@colonnade/test-support/wait-for';
import {
  type MergerTestWorld,
  minionTarget,
  rootTarget,
  startTestCall,
  startWorld,
  type TestMaster,
  toPillarOrCode,
} from './support.ts';

const ROOT_PILLARS = 30_000;
/** A merger counts two bytes for each character, so 256 of these need 100 MiB. */
const BLOB = 'x'.repeat(200 * 1024);
const MINIONS = Array.from({ length: 8 }, (_, i) => `web-${i}`);

let world: MergerTestWorld;
let master: TestMaster;
let hookRunner: Bus;
let operator: Bus;
let merger: ServiceProcess;

before(async () => {
  world = await startWorld();
  master = await world.addMaster('salt-1');
  for (const id of MINIONS) await world.addMinion('salt-1', id);
  const pillars = Array.from({ length: ROOT_PILLARS }, (_, i): Mutation => {
    const record = { pid: randomUUID(), ...rootTarget, isSecret: false };
    return { kind: 'pillar.create', record: { ...record, name: `app-${i}`, value: `value of ${i}` } };
  });
  await world.write(...pillars);
  for (let i = 0; i < 16; i += 1) {
    await world.addPillar(minionTarget('web-7', 'salt-1'), `blob-${i}`, 'x'.repeat(LIMITS.valueBytes - 64));
  }
  merger = await world.startMerger();
  hookRunner = await world.bus.connectAs('hook-runner');
  operator = await world.bus.connectAs('operator');
  await waitFor('an answer', async () => typeof (await fetchPillar('web-0')) === 'object');
});
after(() => world[Symbol.asyncDispose]());

const fetchPillar = async (minionId: string) =>
  toPillarOrCode(await master.client.requestPillar({ minionId, pillarenv: 'base' }));
const compile = (ids: readonly string[]) =>
  hookRunner.request(
    mergerCompile,
    { minions: ids.map((minion_id) => ({ master: 'salt-1', minion_id })) },
    startTestCall(60_000),
  );

test('a response holds as many minions as fit, and further requests return the rest', async () => {
  const results = new Map<string, number | string>();
  for (let rest: readonly string[] = MINIONS; rest.length > 0;) {
    const { items } = await compile(rest);
    assert.ok(items.length >= 1 && items.length < MINIONS.length);
    items.forEach((item, i) => {
      const result = item.ok ? Object.keys(item.result.pillar as object).length : item.error.code;
      results.set(String(rest[i]), result);
    });
    rest = rest.slice(items.length);
  }
  assert.deepEqual(
    [...results],
    MINIONS.map((id) => [id, id === 'web-7' ? 'too_large' : ROOT_PILLARS]),
  );
});

test('a minion that is too large for any response gets a permanent error with its size', async () => {
  const [item] = (await compile(['web-7'])).items;
  assert.ok(item?.ok === false);
  assert.equal(new ColonnadeError(item.error.code as 'too_large', '').retryable, false);
  assert.match(item.error.message, /^its 30016 pillars are \d{7} bytes, over the 3670016 that are compiled/u);
});

test('masters are answered during heavy compilation', async () => {
  let isDone = false;
  const storm = Promise.allSettled(Array.from({ length: 12 }, () => compile(MINIONS))).finally(() => {
    isDone = true;
  });
  let replyCount = 0;
  do {
    const pillar = (await fetchPillar('web-0')) as object;
    assert.equal(Object.keys(pillar).length, ROOT_PILLARS);
    replyCount += 1;
  } while (!isDone);
  const outcomes = await storm;
  assert.ok(outcomes.every(({ status }) => status === 'fulfilled'));
  assert.ok(replyCount > 1);
});

test('an explanation that is too large for a message is refused before it is built', async () => {
  const request = { master: 'salt-1', minion_id: 'web-0', pillarenv: 'base' };
  for (const omit_values of [false, true]) {
    await assert.rejects(operator.request(mergerExplain, { ...request, omit_values }, startTestCall()), {
      code: 'too_large',
      message: /^an explanation of 30000 keys takes \d{7} bytes$/u,
    });
  }
});

test('256 large merges at once stay within the byte budget, and their wait counts as backlog', async () => {
  const target = { ...rootTarget, pillarenv: 'blobs' };
  const { client } = await world.addMaster('salt-2', { envs: ['blobs'] });
  await world.addMinion('salt-2', 'web');
  await world.addSecret(target, 'password', 'sesame');
  await world.addPillar(target, 'blob', BLOB);
  const fetchBlobs = async () =>
    toPillarOrCode(await client.requestPillar({ minionId: 'web', pillarenv: 'blobs' }));
  await waitFor('an answer', async () => typeof (await fetchBlobs()) === 'object');
  const readGauges = async () => {
    const text = await (await fetch(`${merger.url}/metrics`)).text();
    const read = (name: string) => Number(text.match(`\ncolonnade_merger_${name}\\S* (\\S+)`)?.[1]);
    return { reserved: read('reserved_bytes'), backlog: read('backlog_seconds') };
  };

  // No merge can finish without crypto-kms, so all admitted merges hold their memory at once.
  await world.kms.kill('SIGSTOP');
  const replies = Promise.all(Array.from({ length: 256 }, fetchBlobs));
  const { reserved } = await waitFor('a backlog', async () => {
    const gauges = await readGauges();
    return gauges.backlog > 0.5 && gauges.reserved > 0.95 * LIMITS.mergerWorkBytes ? gauges : undefined;
  }).finally(() => world.kms.kill('SIGCONT'));
  assert.ok(reserved <= LIMITS.mergerWorkBytes, `${reserved} bytes`);
  for (const reply of await replies) assert.deepEqual(reply, { blob: BLOB, password: 'sesame' });
  await waitFor('the budget to be free', async () => (await readGauges()).reserved === 0);
});

test('the memory is released afterward', async () => {
  const readRss = async () => {
    const status = await readFile(`/proc/${merger.pid}/status`, 'utf8');
    return Number(/VmRSS:\s+(\d+) kB/u.exec(status)?.[1]) / 1024;
  };
  await waitFor('memory to come back', async () => (await readRss()) < 800);
});
