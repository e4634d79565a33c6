import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import {
  readStream,
  sendPlain,
  startApiWorld,
  toPlainBody,
} from '@colonnade/test-support/pillar-api/harness';
import { findSecretLeaks, scanFolderForSecrets } from '@colonnade/test-support/secret-leaks';
import { fromPlain } from '@colonnade/value';

/** Sends secrets in every way that can go wrong, then searches for them in everything that was written. */
test('no plaintext secret, token or password is written anywhere', async () => {
  await using world = await startApiWorld({ env: { LOG_LEVEL: 'trace' } });
  const { admin } = world;
  const secrets = [
    'Пароль-ж-"кавычки"-0001',
    'plain-ascii-secret-0002',
    'refused-secret-000003',
    'nested-secret-0000004',
  ];
  const [first = '', second = '', refused = '', nested = ''] = secrets;
  const create = (body: object, headers?: Record<string, string>) =>
    sendPlain(admin, 'POST', '/pillars', { tgt_type: 'root', is_secret: true, ...body }, headers);

  const created = await create({ name: 'a', value: first }, { 'idempotency-key': 'k' });
  assert.equal(created.status, 201);
  await create({ name: 'a', value: first }, { 'idempotency-key': 'k' });
  assert.equal((await create({ name: 'b', value: { deep: [nested] } })).status, 201);
  assert.equal((await create({ name: 'c', value: second })).status, 201);
  for (const pid of [toPlainBody(created).pid]) {
    assert.equal(toPlainBody(await admin.send('POST', `/pillars/${pid}/reveal`)).value, first);
    await sendPlain(
      admin,
      'PUT',
      `/pillars/${pid}`,
      { value: refused },
      { 'if-match': created.headers.get('etag') ?? '' },
    );
  }
  for (const body of [
    { name: 'a', value: refused },
    { name: '_errors', value: refused },
    { name: 'd', value: { $enc: refused } },
  ]) {
    assert.ok((await create(body)).status >= 400);
  }
  await fetch(new URL('/pillars', world.api.url), {
    method: 'POST',
    headers: { authorization: `Bearer ${world.adminToken}`, 'content-type': 'application/json' },
    body: `{"tgt_type":"root","is_secret":true,"name":"e","value":"${refused}`,
  });
  const master = toPlainBody(await admin.send('POST', '/masters', fromPlain({ id: 'm1' }))) as {
    token: { token: string };
    bridge: { redis_password: string };
  };
  const viewer = await world.createToken(['viewer']);
  const allSecrets = [...secrets, master.token.token, master.bridge.redis_password, viewer.token];

  await world.api.kill('SIGTERM');
  const files = await scanFolderForSecrets(world.dir, allSecrets);
  assert.ok(files.files >= 4, 'the store and the logs were not there');
  assert.deepEqual(files.leaks, []);
  // The first admin's token appears only in its own file.
  const adminTokenHits = await scanFolderForSecrets(world.dir, [world.adminToken]);
  assert.deepEqual(adminTokenHits.leaks, [`${path.join(world.dir, 'bootstrap-token')}: secret 0`]);
  for (const stream of ['EVENTS', 'AUDIT']) {
    const messages = await readStream(world.bus, stream);
    assert.ok(messages.length > 0);
    assert.deepEqual(
      messages.flatMap((message) => findSecretLeaks(stream, message.data, [...allSecrets, world.adminToken])),
      [],
    );
  }
});
