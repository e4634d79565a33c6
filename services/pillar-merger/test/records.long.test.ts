import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { createBusRoute } from '@colonnade/bus';
import { type AuditEvent, ColonnadeError, estateRegisterMinion } from '@colonnade/contracts';
import { waitFor } from '@colonnade/test-support/wait-for';
import {
  type MergerTestWorld,
  minionTarget,
  rootTarget,
  startWorld,
  type TestMaster,
  toPillarOrCode,
} from './support.ts';

let world: MergerTestWorld;
let master: TestMaster;

before(async () => {
  world = await startWorld();
  master = await world.addMaster('salt-1', { onUnknownMinion: 'register' });
  await world.addMinion('salt-1', 'plain-1');
  await world.addMinion('salt-1', 'secret-1');
  await world.addPillar(rootTarget, 'role', 'none');
  await world.addSecret(minionTarget('secret-1', 'salt-1'), 'password', 'never on record');
  await world.startMerger();
  await waitFor('an answer', async () => (await requestPillar('plain-1')).ok);
});
after(() => world[Symbol.asyncDispose]());

const requestPillar = (minionId: string, pillarenv = 'auto') =>
  master.client.requestPillar({ minionId, pillarenv });

async function readMinionRecords(minionId: string): Promise<readonly AuditEvent[]> {
  const records = await world.readAuditRecords();
  return records.filter(
    (record) => record.objectRef?.subresource === 'pillar' && record.objectRef.name === minionId,
  );
}

for (const [minion, secrets] of [
  ['plain-1', '0'],
  ['secret-1', '1'],
] as const) {
  test(`a merge with ${secrets} secrets is audited before its reply`, async () => {
    const before = (await readMinionRecords(minion)).length;
    assert.ok((await requestPillar(minion)).ok);
    const records = await readMinionRecords(minion);
    assert.equal(records.length, before + 1);
    const last = records.at(-1);
    assert.equal(last?.user.username, 'master:salt-1');
    assert.equal(last?.responseStatus?.code, 200);
    assert.equal(last?.annotations?.['colonnade/secrets'], secrets);
    assert.equal(last?.annotations?.['colonnade/pillarenv'], 'auto');
    assert.match(last?.annotations?.['colonnade/clock'] ?? '', /^[1-9][0-9]*$/u);
  });
}

test('concurrent merges each get an audit record, in fewer messages', async () => {
  const before = (await readMinionRecords('plain-1')).length;
  const messagesBefore = await countAuditMessages();
  const replies = await Promise.all(Array.from({ length: 300 }, () => requestPillar('plain-1')));
  assert.ok(replies.every((reply) => reply.ok));
  assert.equal((await readMinionRecords('plain-1')).length, before + 300);
  const sent = (await countAuditMessages()) - messagesBefore;
  assert.ok(sent < 250, `${sent} messages for 300 merges`);
});

test('concurrent merges with secrets each get an audit record, in fewer messages', async () => {
  const countRecords = async () =>
    (await world.readAuditRecords()).filter((record) => record.objectRef?.name === 'secret-1').length;
  const before = await countRecords();
  const messagesBefore = await countAuditMessages();
  const replies = await Promise.all(Array.from({ length: 100 }, () => requestPillar('secret-1')));
  assert.ok(replies.every((reply) => reply.ok));
  assert.ok((await countAuditMessages()) - messagesBefore < 80);
  assert.equal(await countRecords(), before + 100);
});

test('the record of a slow merge or refusal says when its request was received', async () => {
  const reachedMs = new Map<string, number>();
  const registerSlowly = createBusRoute(estateRegisterMinion, async ({ minion_id = '' }) => {
    await delay(100);
    reachedMs.set(minion_id, Date.now());
    await delay(100);
    if (minion_id === 'refused-1') throw new ColonnadeError('forbidden', 'not this one');
    return { collections: [] };
  });
  const api = await world.bus.connectAs('pillar-api');
  const service = { name: 'pillar-api', version: '0.1.0', description: 'registers minions' } as const;
  await using _served = await api.serve(service, [registerSlowly]);
  const codes = { 'new-1': 200, 'refused-1': 403 };
  for (const [minion, code] of Object.entries(codes)) {
    const requestedAtMs = Date.now();
    await requestPillar(minion);
    const [record] = await readMinionRecords(minion);
    assert.equal(record?.responseStatus?.code, code);
    const receivedMs = Date.parse(record.requestReceivedTimestamp);
    // The clocks of two processes differ a little.
    assert.ok(receivedMs > requestedAtMs - 100, `${minion} was received before it asked`);
    assert.ok(receivedMs < (reachedMs.get(minion) ?? 0), `${minion} was received after the merge had begun`);
  }
});

test('a failed merge is audited too, with its code', async () => {
  await world.kms.kill('SIGKILL');
  // NATS may still route to the dead KMS. The error then comes at the deadline, and may be dropped as late.
  const reply = await waitFor('a reply', () => requestPillar('secret-1'));
  assert.equal(toPillarOrCode(reply), 'kms_unavailable');
  await waitFor('its record', async () =>
    (await readMinionRecords('secret-1')).some(
      ({ responseStatus }) => responseStatus?.code === 503 && responseStatus.reason === 'kms_unavailable',
    ),
  );
  assert.ok((await requestPillar('plain-1')).ok);
});

test('no merge is answered until the audit stream is back', async () => {
  await world.bus.nats.kill('SIGKILL');
  await waitFor('unavailable', async () => toPillarOrCode(await requestPillar('plain-1')) === 'unavailable');
  await world.bus.nats.restart();
  await waitFor('an answer', async () => (await requestPillar('plain-1')).ok);
});

async function countAuditMessages(): Promise<number> {
  const observer = await world.bus.connectObserver();
  const info = await observer.request('$JS.API.STREAM.INFO.AUDIT');
  await observer.close();
  return info.json<{ state: { messages: number } }>().state.messages;
}
