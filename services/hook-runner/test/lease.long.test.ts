import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { cp, mkdir, rm } from 'node:fs/promises';
import { test } from 'node:test';
import { serialize } from 'node:v8';
import { deflateRawSync } from 'node:zlib';
import {
  HOOK_HISTORY_PREFIX,
  HOOK_HISTORY_STREAM,
  hooksGetGeneration,
  hooksListGenerations,
  startCall,
} from '@colonnade/contracts';
import { LONG_WAIT, prepareHosts } from '@colonnade/test-support/hook-runner/hosts';
import { waitFor } from '@colonnade/test-support/wait-for';
import { getPolicyFolders, POLICY_FILE } from '../src/generation/policy-folders.ts';
import { readHistoryRows } from '../src/leadership/history-copy.ts';
import { claimLease, readLease } from '../src/leadership/lease.ts';

const UNREADABLE =
  "no standby can take over, because this minion's accepted policies cannot be read: repair or remove its folder, and restart hook-runner";

const OPTIONAL = { HOOKS_FAILOVER: 'first', HOOKS_FAILOVER_OPTIONAL: 'true' };

const noise = (bytes: number) => randomBytes(bytes).toString('base64');

/** Records 20 runs, whose output comes to more than 1 MiB. */
async function fillHistory(hosts: Awaited<ReturnType<typeof prepareHosts>>): Promise<void> {
  await hosts.addHook('key-changed', '10', 'head -c 60000 /dev/zero | tr "\\0" x; echo ran >> $OUT');
  for (let i = 1; i <= 20; i++) await hosts.publish('key.activated', `/keys/${i}`, { kid: 'k' });
  await waitFor('the hooks', async () => (await hosts.readOutput()).length === 20, LONG_WAIT);
}

test('NATS rejects single and batched rows from a leader whose lease was taken over', async () => {
  await using hosts = await prepareHosts(new Map());
  const bus = await hosts.bus.connectAs('hook-runner');
  const claim = async (term: string, afterSeq: number) => {
    const record = { term, host: 'h', lock: term, folder: term, has_policies: true, is_released: false };
    return await claimLease(bus, record, afterSeq);
  };
  const buildRows = (count: number, text: string) =>
    Array.from({ length: count }, (_, i) => ({
      subject: `${HOOK_HISTORY_PREFIX}.runs.${i}`,
      payload: Buffer.from(text),
    }));
  const newestSeq = async () => (await readLease(bus))?.seq ?? 0;
  for (const count of [1, 40]) {
    using old = (await claim('old', await newestSeq())) ?? assert.fail();
    await old.write(buildRows(count, 'in time'));
    const seq = await newestSeq();
    using _next = (await claim('next', seq)) ?? assert.fail();
    assert.equal(await claim('third', seq), undefined);
    await assert.rejects(old.write(buildRows(count, 'too late')), /no longer leads/u);
    assert.ok(old.lost.aborted);
    const stored = (await readHistoryRows(bus, 0))?.rows.map(({ payload }) =>
      Buffer.from(payload).toString(),
    );
    assert.deepEqual(stored, Array(count).fill('in time'));
  }
});

test('runners with a copied configuration or state folder do not take over, and a restarted leader stays the leader', async () => {
  await using hosts = await prepareHosts(new Map([['served-0', 'first']]));
  const first = await hosts.start(hosts.buildEnv('a'));
  await hosts.changePillars();
  await cp(`${hosts.dir}/a`, `${hosts.dir}/clone`, {
    recursive: true,
    filter: (file) => !file.includes('/a/refresh/'),
  });
  await hosts.start(hosts.buildEnv('empty'));
  await hosts.start(hosts.buildEnv('clone', { HOOKS_FAILOVER: 'first' }));
  const withoutCopy = await hosts.start(hosts.buildEnv('bare', { HOOKS_HISTORY_COPY: 'false' }));
  const countStandbyLines = () =>
    hosts.findLogEntries('standing by for a runner with another state folder').length;
  await waitFor('three to stand by', () => countStandbyLines() >= 3, LONG_WAIT);
  await hosts.waitForRoles({ a: 'leader', empty: 'standby', clone: 'standby', bare: 'standby' });
  await waitFor(
    "the clone's old policies to go",
    async () => !(await hosts.readValueOnDisk('clone', 'served-0')),
  );
  await withoutCopy[Symbol.asyncDispose]();
  await first[Symbol.asyncDispose]();
  await hosts.start(hosts.buildEnv('a'));
  await hosts.waitForRoles({ a: 'leader', empty: 'standby', clone: 'standby' });
  assert.equal(await hosts.fetchServedValue('served-0'), 'first');
});

test('no standby can lead until the leader has read every accepted policy', async () => {
  await using hosts = await prepareHosts(new Map([['served-0', 'first']]));
  const alone = await hosts.start(hosts.buildEnv('a'));
  await hosts.changePillars();
  await alone[Symbol.asyncDispose]();
  const file = `${getPolicyFolders(`${hosts.dir}/a`, 'east', 'served-0').current}/${POLICY_FILE}`;
  await rm(file);
  await mkdir(file);
  const first = await hosts.start(hosts.buildEnv('a', { HOOKS_FAILOVER: 'first' }));
  await hosts.start(hosts.buildEnv('b', { HOOKS_FAILOVER: 'standby' }));
  await hosts.waitForRoles({ a: 'leader', b: 'unfit' });
  assert.equal(hosts.findLogEntries(UNREADABLE).length, 1);
  // A generation repairs the folder.
  await hosts.changePillars();

  await first[Symbol.asyncDispose]();
  await hosts.start(hosts.buildEnv('a', { HOOKS_FAILOVER: 'first' }));
  await hosts.waitForRoles({ a: 'leader', b: 'standby' });
  await waitFor(
    'its policies',
    async () => (await hosts.readValueOnDisk('b', 'served-0')) === 'first',
    LONG_WAIT,
  );
});

test('a full copy loses its oldest history, never an accepted policy', async () => {
  const large = noise(400_000);
  await using hosts = await prepareHosts(new Map([['served-0', large]]), { historyBytes: 2 ** 20 });
  await hosts.start(hosts.buildEnv('a', { HOOKS_FAILOVER: 'first' }));
  await hosts.changePillars();
  await hosts.changePillars({ 'served-1': noise(400_000) });
  const { generations } = await hosts.api.request(hooksListGenerations, { limit: 1 }, startCall(30_000));
  const { failed } = await hosts.api.request(
    hooksGetGeneration,
    { id: generations[0]?.id ?? '' },
    startCall(30_000),
  );
  assert.match(failed[0]?.reason ?? '', /raise streams\.hook_history_mib/u);

  await fillHistory(hosts);
  const bus = await hosts.bus.connectAs('hook-runner');
  const outside = serialize(['../outside', deflateRawSync('{}\n{}')]);
  await bus.putEntry(`${HOOK_HISTORY_PREFIX}.accepted.99`, outside, {});
  await hosts.start(hosts.buildEnv('b', { HOOKS_FAILOVER: 'standby' }));
  await hosts.waitForRoles({ a: 'leader', b: 'standby' });
  assert.equal(await hosts.readValueOnDisk('b', 'served-0'), large);
  assert.ok(!existsSync(`${hosts.dir}/b/outside`), 'a row has led out of the policy folders');
  assert.ok((await hosts.history()).length < 20);
  assert.ok((await bus.readStreamBounds(HOOK_HISTORY_STREAM)).bytes < 0.95 * 2 ** 20);
});

test('optional failover ends instead of failing a generation, also after a restart', async () => {
  await using hosts = await prepareHosts(new Map([['served-0', noise(400_000)]]), { historyBytes: 2 ** 20 });
  const first = await hosts.start(hosts.buildEnv('a', OPTIONAL));
  await hosts.start(hosts.buildEnv('b', { HOOKS_FAILOVER: 'standby' }));
  await hosts.changePillars();
  await hosts.waitForRoles({ a: 'leader', b: 'standby' });
  const grow = async (minion: string) => {
    const large = noise(400_000);
    await hosts.changePillars({ [minion]: large });
    assert.ok((await hosts.readValueOnDisk('a', minion)) === large, `${minion} has no policies`);
    await hosts.waitForRoles({ a: 'leader', b: 'unfit' });
  };
  await grow('served-1');
  await first[Symbol.asyncDispose]();
  await hosts.start(hosts.buildEnv('a', OPTIONAL));
  await grow('served-2');
});

test('optional failover ends instead of shortening the history', async () => {
  await using hosts = await prepareHosts(new Map([['served-0', 'first']]), { historyBytes: 2 ** 20 });
  await hosts.start(hosts.buildEnv('a', OPTIONAL));
  await hosts.start(hosts.buildEnv('b', { HOOKS_FAILOVER: 'standby' }));
  await fillHistory(hosts);
  await hosts.changePillars();
  assert.equal((await hosts.history()).length, 20);
  await hosts.waitForRoles({ a: 'leader', b: 'unfit' });
});
