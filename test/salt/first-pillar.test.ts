// The shortest path to real Salt. It starts no daemons, so it needs no root.
import assert from 'node:assert/strict';
import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { compilePillar } from '@colonnade/test-support/compile-pillar';
import { skipWithoutSalt } from '@colonnade/test-support/python';
import { createEstateWriter, startTestStack } from '@colonnade/test-support/stack';
import { tempDir } from '@colonnade/test-support/temp';
import { createLookupSecret } from './lookup-secrets.ts';

const MODULES = path.join(import.meta.dirname, '../../infra/salt/colonnade_salt');

test('Salt compiles a merged pillar with its secret, and gets an error without crypto-kms', {
  skip: await skipWithoutSalt(),
}, async () => {
  await using dir = await tempDir('salt');
  await using world = await startTestStack({ env: { BRIDGE_REQUIRE_SEALED: 'true' } });
  const credentials = await world.addMaster('m1');
  const { redisUser, redisPassword, token } = credentials;
  const write = createEstateWriter(world.api);
  await write.collection('web');
  await write.minion('m1', 'web-1', ['web']);
  await write.pillar({ tgt_type: 'root' }, 'motd', 'from base');
  await write.pillar({ tgt_type: 'collection', collection_id: 'web' }, 'motd', 'from web');
  await write.pillar({ tgt_type: 'minion', master: 'm1', minion_id: 'web-1' }, 'password', 'pässword', true);

  const save = async (name: string, secret: string) => {
    await writeFile(path.join(dir.path, name), secret, { mode: 0o600 });
    return path.join(dir.path, name);
  };
  const options = {
    master: 'm1',
    host: world.stack.redis.host,
    port: world.stack.redis.port,
    username: redisUser,
    password_file: await save('password', redisPassword),
    token_file: await save('token', token),
    bridge_key: world.stack.secrets.bridgeKey?.publicKey,
    budget_ms: 10_000,
  };
  await createLookupSecret(
    world.api,
    'db',
    { '!secret': 'a "b"\n#c' },
    { tgt_type: 'collection', collection_id: 'web' },
  );
  await createLookupSecret(world.api, 'pin', { '!secret': 7n });
  const tree = path.join(dir.path, 'tree');
  await mkdir(tree);
  await save('tree/top.sls', "base: {'*': [db]}");
  const lines = ['db', 'pin'].map(
    (name) => `${name}: {{ salt['colonnade.secret']('${name}') | yaml_encode }}`,
  );
  await save('tree/db.sls', lines.join('\n'));
  const config = {
    module_dirs: [MODULES],
    pillar_roots: { base: [tree] },
    ext_pillar: [{ colonnade: options }],
  };
  const compile = () => compilePillar(path.join(dir.path, 'salt'), config, 'web-1');

  const { colonnade, ...pillar } = await compile();
  assert.deepEqual(pillar, { db: 'a "b"\n#c', pin: 7, motd: 'from web', password: 'pässword' });

  const plainReply = await world
    .bridge(credentials)
    .requestPillar({ minionId: 'web-1', pillarenv: 'auto', secret: 'db' });
  assert.ok(!plainReply.ok);
  assert.match(plainReply.error.message, /sealed/u);

  await world.stack.kms.kill('SIGKILL');
  const withoutLookup = await compile();
  assert.match(String(withoutLookup._errors), /Rendering SLS 'db' failed.*COLONNADE_KMS_UNAVAILABLE/u);
  await save('tree/db.sls', 'db: none');
  const refused = await compile();
  assert.match(String(refused._errors), /COLONNADE_KMS_UNAVAILABLE/u);
  assert.equal(refused.motd, undefined);
});
