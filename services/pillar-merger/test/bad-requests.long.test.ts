import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { after, before, test } from 'node:test';
import {
  BRIDGE_CONSUMER_GROUP,
  type BridgeErrorCode,
  bridgeReplyKey,
  bridgeRequestKey,
  encodeText,
  LIMITS,
  zBridgeRequest,
} from '@colonnade/contracts';
import type { ServiceProcess } from '@colonnade/embedded';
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
let merger: ServiceProcess;
let otherMaster: TestMaster;

before(async () => {
  world = await startWorld();
  master = await world.addMaster('salt-1', { envs: ['prod'] });
  otherMaster = await world.addMaster('salt-2');
  await world.addMinion('salt-1', 'web-1');
  await world.addMinion('salt-1', 'db-1');
  await world.addPillar(rootTarget, 'role', 'none');
  await world.addSecret(minionTarget('db-1', 'salt-1'), 'password', 'of db-1');
  merger = await world.startMerger();
  await waitFor('an answer', async () => (await requestPillar()).ok);
});
after(() => world[Symbol.asyncDispose]());

type Fields = Record<string, unknown>;

const requestPillar = (pillarenv = 'auto', minionId = 'web-1') =>
  master.client.requestPillar({ minionId, pillarenv });

function buildRequestJson(overrides: Fields = {}): string {
  const defaults: Fields = {
    v: 1,
    event: 'master_get_pillar_data',
    master: 'salt-1',
    minion_id: 'web-1',
    pillarenv: 'auto',
    token: master.token,
    ttl_ms: LIMITS.bridgeTtlMaxMs,
  };
  return JSON.stringify({ ...defaults, ...overrides });
}

async function sendRawRequest(payload: string): Promise<unknown> {
  const id = await master.client.sendRaw(payload);
  const reply = await master.client.receive(id, LIMITS.bridgeTtlMaxMs);
  assert.ok(reply, 'no reply');
  assert.equal(reply.id, id);
  return toPillarOrCode(reply);
}

const streamKey = bridgeRequestKey('salt-1');

async function assertNothingLeft(): Promise<void> {
  await waitFor('the stream to be empty', async () => (await world.admin.xlen(streamKey)) === 0);
  const [pending] = (await world.admin.xpending(streamKey, BRIDGE_CONSUMER_GROUP)) as [number];
  assert.equal(pending, 0);
}

const big = 'x'.repeat(LIMITS.bridgeRequestBytes);
const badRequests: readonly (readonly [what: string, payload: () => string, code: BridgeErrorCode])[] = [
  ['not JSON', () => 'master_get_pillar_data', 'bad_request'],
  ['nothing', () => '', 'bad_request'],
  ['a list', () => '[]', 'bad_request'],
  ['a field twice', () => buildRequestJson().replace('{', '{"v":1,'), 'bad_request'],
  ['a lone surrogate', () => buildRequestJson().replace('web-1', '\\ud800'), 'bad_request'],
  ['too deep', () => '['.repeat(100) + ']'.repeat(100), 'bad_request'],
  ['no token', () => buildRequestJson({ token: undefined }), 'bad_request'],
  ['no minion', () => buildRequestJson({ minion_id: undefined }), 'bad_request'],
  [
    'an unknown field',
    () => buildRequestJson({ reply_to: 'colonnade:bridge:rep:salt-2:1-1' }),
    'bad_request',
  ],
  ['another event', () => buildRequestJson({ event: 'get_grains' }), 'bad_request'],
  ['another version', () => buildRequestJson({ v: 2 }), 'bad_request'],
  ['a float as version', () => buildRequestJson().replace('"v":1', '"v":1.0'), 'bad_request'],
  ['no time', () => buildRequestJson({ ttl_ms: LIMITS.bridgeTtlMinMs - 1 }), 'bad_request'],
  [
    'a separator in the minion id',
    () => buildRequestJson({ minion_id: 'web-1;master:salt-2' }),
    'bad_request',
  ],
  ['an empty pillarenv', () => buildRequestJson({ pillarenv: '' }), 'bad_request'],
  ['a control character', () => buildRequestJson({ pillarenv: 'base\n' }), 'bad_request'],
  [
    'too many environments',
    () => buildRequestJson({ pillarenv: new Array(65).fill('base').join(',') }),
    'bad_request',
  ],
  ['oversized', () => buildRequestJson({ traceparent: big }), 'bad_request'],
  ["another master's name", () => buildRequestJson({ master: 'salt-2' }), 'forbidden'],
  [
    "another master's name and token",
    () => buildRequestJson({ master: 'salt-2', token: otherMaster.token }),
    'forbidden',
  ],
  ["another master's token", () => buildRequestJson({ token: otherMaster.token }), 'unauthorized'],
  ['no token at all', () => buildRequestJson({ token: 'secret' }), 'unauthorized'],
  [
    'a token of no algorithm',
    () => buildRequestJson({ token: toUnsignedToken(master.token) }),
    'unauthorized',
  ],
  ['a token changed', () => buildRequestJson({ token: tamperWithToken(master.token) }), 'unauthorized'],
  ['an unknown minion', () => buildRequestJson({ minion_id: 'new-1' }), 'unknown_minion'],
  [
    "another minion's scope",
    () => buildRequestJson({ pillarenv: 'minion_id:db-1;master:salt-1' }),
    'forbidden',
  ],
  [
    'base and a foreign scope',
    () => buildRequestJson({ pillarenv: 'base,minion_id:db-1;master:salt-1' }),
    'forbidden',
  ],
  ['a task', () => buildRequestJson({ pillarenv: 'task:1' }), 'forbidden'],
  ['an environment not listed', () => buildRequestJson({ pillarenv: 'staging' }), 'forbidden'],
];

function toUnsignedToken(token: string): string {
  const header = Buffer.from(JSON.stringify({ alg: 'none', typ: 'colonnade-master+jwt' })).toString(
    'base64url',
  );
  return `${header}.${token.split('.')[1]}.`;
}

/** Changes a token's subject but keeps its signature. */
function tamperWithToken(token: string): string {
  const [header, body = '', signature] = token.split('.');
  const claims = JSON.parse(Buffer.from(body, 'base64url').toString()) as object;
  const forged = Buffer.from(JSON.stringify({ ...claims, exp: 9999999999 })).toString('base64url');
  return `${header}.${forged}.${signature}`;
}

for (const [description, payload, code] of badRequests) {
  test(`${description}: ${code}, and the entry is gone`, async () => {
    assert.equal(await sendRawRequest(payload()), code);
    await assertNothingLeft();
  });
}

test('invalid UTF-8, or an entry without the request field, gets bad_request', async () => {
  const broken = Buffer.from(buildRequestJson().replace('web-1', 'web-\u00e9'), 'latin1');
  for (const fields of [
    ['data', broken],
    ['other', buildRequestJson()],
    ['data', buildRequestJson(), 'reply_to', 'x'],
  ]) {
    const id = String(await world.admin.xadd(streamKey, '*', ...(fields as [string, Buffer])));
    const reply = await master.client.receive(id, LIMITS.bridgeTtlMaxMs);
    assert.ok(reply);
    assert.equal(toPillarOrCode(reply), 'bad_request');
  }
  await assertNothingLeft();
});

test('forbidden and unauthorized requests are audited, with who asked for what', async () => {
  await sendRawRequest(buildRequestJson({ pillarenv: 'minion_id:db-1;master:salt-1' }));
  const records = await world.readAuditRecords();
  const denials = records.filter(
    ({ user }) => user.username === 'master:salt-1' && user.groups?.length === 1,
  );
  const matchingDenials = denials.filter(
    (record) => record.annotations?.['colonnade/pillarenv'] === 'minion_id:db-1;master:salt-1',
  );
  assert.ok(matchingDenials.length >= 1);
  assert.equal(matchingDenials[0]?.responseStatus?.code, 403);
  assert.deepEqual(matchingDenials[0]?.objectRef, {
    resource: 'minions',
    subresource: 'pillar',
    namespace: 'salt-1',
    name: 'web-1',
    apiGroup: 'colonnade',
    apiVersion: 'v1',
  });
  assert.ok(denials.some((record) => record.responseStatus?.reason === 'unauthorized'));
  assert.ok(
    !JSON.stringify(records, (_, value) => (typeof value === 'bigint' ? String(value) : value)).includes(
      master.token,
    ),
  );
});

test('a flood of refusals is counted without flooding the audit log', async () => {
  const before = (await world.readAuditRecords()).length;
  const floods = Array.from({ length: 200 }, () =>
    sendRawRequest(buildRequestJson({ pillarenv: 'task:flood' })),
  );
  for (const code of await Promise.all(floods)) assert.equal(code, 'forbidden');
  const records = (await world.readAuditRecords()).slice(before);
  assert.ok(records.length < 40, String(records.length));
});

test('a late request is dropped without a reply', async () => {
  await world.addMaster('salt-late');
  const key = bridgeRequestKey('salt-late');
  await waitFor('its stream', async () => (await world.admin.exists(key)) === 1);
  const id = `${Date.now() - 2500}-0`;
  await world.admin.xadd(key, id, 'data', buildRequestJson({ master: 'salt-late', ttl_ms: 2000 }));
  await waitFor('it to be dropped', async () => (await world.admin.xlen(key)) === 0);
  assert.equal(await world.admin.exists(bridgeReplyKey('salt-late', id)), 0);
});

test('a replayed request gets the same reply as a new one', async () => {
  const replayed = buildRequestJson();
  assert.deepEqual(await sendRawRequest(replayed), { role: 'none' });
  await world.addPillar(minionTarget('web-1', 'salt-1'), 'role', 'web');
  assert.deepEqual(await sendRawRequest(replayed), { role: 'web' });
  const fields = { id: 'salt-1', envs: ['prod'], onUnknownMinion: 'refuse' as const };
  await world.putMaster({ ...fields, tokenIds: [] });
  assert.equal(await sendRawRequest(replayed), 'unauthorized');
  await world.putMaster({ ...fields, tokenIds: [master.tokenId] });
  assert.deepEqual(await sendRawRequest(replayed), { role: 'web' });
});

test('a deleted master gets unknown_master', async () => {
  const deletedMaster = await world.addMaster('salt-gone');
  await waitFor(
    'its stream to be read',
    async () =>
      toPillarOrCode(await deletedMaster.client.requestPillar({ minionId: 'x', pillarenv: 'auto' })) ===
      'unknown_minion',
  );
  await world.write({ kind: 'master.delete', id: 'salt-gone', expect: undefined });
  assert.equal(
    toPillarOrCode(await deletedMaster.client.requestPillar({ minionId: 'x', pillarenv: 'auto' })),
    'unknown_master',
  );
});

test("a plain environment that the master may read is empty if the estate doesn't have it", async () => {
  assert.deepEqual(toPillarOrCode(await requestPillar('prod')), {});
});

test('a reply is canonical and matches the schema', async () => {
  const id = await master.client.sendRaw(encodeText(zBridgeRequest, JSON.parse(buildRequestJson())));
  const reply = await waitFor('the reply', () => world.admin.lpop(bridgeReplyKey('salt-1', id)));
  assert.match(
    reply,
    /^\{"clock":\d+,"collections":\[\],"id":"[\d-]+","ok":true,"pillar":\{"role":"web"\},"v":1\}$/u,
  );
});

test('MONITOR shows the token and the values of a plain master, and neither of a sealed one', async () => {
  const captureCommands = async (client: TestMaster['client']): Promise<string> => {
    // ioredis's `monitor()` fails if another client's command arrives in the same packet as the "OK".
    const { host, port, adminUser, adminPassword } = world.redis;
    const monitor = connect(port, host).setEncoding('utf8');
    try {
      let commands = '';
      monitor.on('data', (text) => {
        commands += text;
      });
      monitor.write(`AUTH ${adminUser} ${adminPassword}\r\nMONITOR\r\n`);
      await waitFor('MONITOR to start', () => commands.startsWith('+OK\r\n+OK\r\n'));
      const reply = await client.requestPillar({ minionId: 'db-1', pillarenv: 'auto' });
      assert.deepEqual(toPillarOrCode(reply), { role: 'none', password: 'of db-1' });
      const replyCommand = `"RPUSH" "${bridgeReplyKey('salt-1', reply.id)}"`;
      const hasWholeLine = () => commands.includes(replyCommand) && commands.endsWith('\r\n');
      await waitFor('the reply in MONITOR', hasWholeLine);
      return commands;
    } finally {
      monitor.destroy();
    }
  };
  const sensitiveStrings = [master.token, 'of db-1', 'minion_id'];
  const findLeaks = (commands: string) => sensitiveStrings.filter((text) => commands.includes(text));
  assert.deepEqual(findLeaks(await captureCommands(master.client)), sensitiveStrings);
  assert.deepEqual(findLeaks(await captureCommands(master.sealed)), []);
});

// This test replaces the merger, so it must run last.
test('with BRIDGE_REQUIRE_SEALED, only a sealed master gets its pillar', async () => {
  await merger[Symbol.asyncDispose]();
  await world.startMerger({ BRIDGE_REQUIRE_SEALED: 'true' });
  await waitFor(
    'an answer',
    async () => (await master.sealed.requestPillar({ minionId: 'web-1', pillarenv: 'auto' })).ok,
  );
  assert.equal(toPillarOrCode(await requestPillar()), 'forbidden');
});
