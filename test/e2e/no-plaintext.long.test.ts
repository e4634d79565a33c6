import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import type { BridgeClient } from '@colonnade/embedded';
import { findSecretLeaks, scanFolderForSecrets } from '@colonnade/test-support/secret-leaks';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { fromPlain, type Value } from '@colonnade/value';
import { Redis } from 'ioredis';

const SECRETS = [
  'plaintext-of-the-first-secret',
  'zweites Geheimnis "quoted" \\ mit пароль\n',
  'a-value-inside-a-map-of-secrets',
];
const minion = { tgt_type: 'minion', master: 'm1', minion_id: 'web' };

describe('the plaintext of a secret', () => {
  let stack: TestStack;
  let bridge: BridgeClient;
  let tempPath: string;

  before(async () => {
    tempPath = await mkdtemp(path.join(tmpdir(), 'colonnade-tmp-'));
    stack = await startTestStack({ mergers: 2, env: { LOG_LEVEL: 'trace', TMPDIR: tempPath } });
    bridge = stack.bridge(await stack.addMaster('m1'));
  });
  after(async () => {
    await stack[Symbol.asyncDispose]();
    await rm(tempPath, { recursive: true, force: true });
  });

  test('is in none of our files, streams, stores, logs or lists after a full run', async () => {
    await useSecrets(stack, bridge);
    await provokeErrors(stack, bridge);
    const { api } = stack;
    const outputs: string[] = [];
    for (const [method, route, body] of [
      ['POST', '/pillars/list', {}],
      ['GET', '/explain?master=m1&minion_id=web', undefined],
    ] as const) {
      const response = await api.call(method, route, body);
      outputs.push(
        ...findSecretLeaks(
          `${method} ${route}`,
          Buffer.from(JSON.stringify(response.value, stringifyBigint)),
          SECRETS,
        ),
      );
    }
    for (const url of [
      stack.stack.api.url,
      stack.stack.kms.url,
      ...stack.stack.mergers.map((merger) => merger.url),
    ]) {
      const metrics = await (await fetch(`${url}/metrics`)).text();
      outputs.push(...findSecretLeaks(`${url}/metrics`, Buffer.from(metrics), SECRETS));
    }
    outputs.push(...(await searchRedis(stack)));
    const disk = await scanFolderForSecrets(stack.stack.dir, SECRETS);
    const temp = await scanFolderForSecrets(tempPath, SECRETS);
    assert.ok(disk.files > 15, `only ${disk.files} files were searched`);
    assert.deepEqual([...outputs, ...disk.leaks, ...temp.leaks], []);
  });

  test('would be found, because the search detects every encoding that it knows', () => {
    const secret = SECRETS[1] as string;
    const forms = [
      secret,
      Buffer.from(`x${secret}`).toString('base64'),
      Buffer.from(`xy${secret}z`).toString('base64url'),
      JSON.stringify({ a: secret }),
      Buffer.from(secret).toString('hex'),
    ];
    for (const form of forms)
      assert.equal(findSecretLeaks('here', Buffer.from(`before ${form} after`), [secret]).length, 1, form);
  });
});

function stringifyBigint(_: string, value: unknown): unknown {
  return typeof value === 'bigint' ? value.toString() : value;
}

/** Encrypts, merges, reveals, replaces and deletes the secrets, as normal use would. */
async function useSecrets({ api, stack }: TestStack, bridge: BridgeClient): Promise<void> {
  const write = createEstateWriter(api);
  await write.minion('m1', 'web', []);
  const values: Value[] = [
    SECRETS[0] as string,
    SECRETS[1] as string,
    fromPlain({ deep: [{ er: SECRETS[2] as string }] }),
  ];
  const pids: string[] = [];
  for (const [i, value] of values.entries())
    pids.push((await write.pillar(minion, `secret_${i}`, value, true)).pid);
  for (let i = 0; i < 20; i++) {
    const reply = await bridge.requestPillar({ minionId: 'web', pillarenv: 'auto' });
    assert.ok(reply.ok && (reply.pillar as Record<string, Value>).secret_0 === SECRETS[0]);
  }
  const revealed = await api.call('POST', `/pillars/${pids[0]}/reveal`);
  assert.equal((revealed.value as Record<string, Value>).value, SECRETS[0]);
  await write.remove(pids[0] as string);
  await write.pillar(minion, 'secret_0', SECRETS[0] as string, true);
  await stack.mergers[0]?.restart();
  assert.ok((await bridge.requestPillar({ minionId: 'web', pillarenv: 'auto', ttlMs: 5000 })).ok);
}

/** Values tend to leak through error messages, so send secrets in all the wrong places. */
async function provokeErrors({ api, stack }: TestStack, bridge: BridgeClient): Promise<void> {
  const secret = SECRETS[0] as string;
  const invalidRequests: readonly [string, string, Value][] = [
    ['POST', '/pillars', fromPlain({ ...minion, name: 'secret_0', value: secret, is_secret: true })],
    ['POST', '/pillars', fromPlain({ ...minion, name: 'x', value: secret, is_secret: 'yes' })],
    [
      'POST',
      '/pillars',
      fromPlain({ ...minion, name: 'x', value: { $enc: { ct_b64: secret } }, is_secret: true }),
    ],
    ['POST', '/pillars', fromPlain({ tgt_type: 'minion', name: 'x', value: secret, is_secret: true })],
    ['PUT', '/pillars/absent', fromPlain({ value: secret })],
  ];
  for (const [method, route, body] of invalidRequests) {
    const response = await api.send(method, route, body);
    assert.ok(response.status >= 400 && response.status < 500, `${method} ${route}: ${response.status}`);
    assert.deepEqual(
      findSecretLeaks(route, Buffer.from(JSON.stringify(response.value, stringifyBigint)), SECRETS),
      [],
    );
  }
  const broken = await fetch(new URL('/pillars', stack.api.url), {
    method: 'POST',
    headers: { authorization: `Bearer ${stack.secrets.adminToken}`, 'content-type': 'application/json' },
    body: `{"name":"x","value":"${secret}" oops`,
  });
  assert.equal(broken.status, 400);
  assert.deepEqual(findSecretLeaks('syntax error', Buffer.from(await broken.text()), SECRETS), []);
  await stack.kms.kill('SIGKILL');
  const failed = await bridge.requestPillar({ minionId: 'web', pillarenv: 'auto' });
  assert.ok(!failed.ok);
  assert.deepEqual(findSecretLeaks('bridge error', Buffer.from(failed.error.message), SECRETS), []);
  await api.send('POST', '/pillars', fromPlain({ ...minion, name: 'y', value: secret, is_secret: true }));
  await stack.kms.restart();
}

/** Searches everything in Redis: keys, streams and lists. */
async function searchRedis({ stack }: TestStack): Promise<string[]> {
  const { host, port, adminUser, adminPassword } = stack.redis;
  const admin = new Redis({ host, port, username: adminUser, password: adminPassword });
  try {
    const traces: string[] = [];
    for (const key of await admin.keys('*')) {
      traces.push(...findSecretLeaks(`redis ${key}`, await readKey(admin, key), SECRETS));
    }
    const slow = JSON.stringify(await admin.call('SLOWLOG', 'GET', '100'));
    return [...traces, ...findSecretLeaks('redis slowlog', Buffer.from(slow), SECRETS)];
  } finally {
    admin.disconnect();
  }
}

/** Reads a key according to its type, because DUMP compresses values and would hide their contents. */
async function readKey(admin: Redis, key: string): Promise<Buffer> {
  const readers: Readonly<Record<string, () => Promise<unknown>>> = {
    string: () => admin.get(key),
    list: () => admin.lrange(key, 0, -1),
    stream: () => admin.xrange(key, '-', '+'),
    hash: () => admin.hgetall(key),
  };
  const type = await admin.type(key);
  const reader = readers[type];
  assert.ok(reader !== undefined || type === 'none', `${key} has the unexpected type ${type}`);
  return Buffer.from(JSON.stringify((await reader?.()) ?? null));
}
