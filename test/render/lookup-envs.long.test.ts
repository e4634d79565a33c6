// Real Salt gets the same value in each environment from the server and from the files that `render` writes.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { createBundledCli, getStackEnv } from '@colonnade/test-support/cli/harness';
import { prepareSalt } from '@colonnade/test-support/compile-pillar';
import { createEstateWriter, startTestStack } from '@colonnade/test-support/stack';
import { findSaltSkipReason } from '../salt/full-stack.ts';
import { createLookupSecret } from '../salt/lookup-secrets.ts';
import { createKeyring } from './keyring.ts';

const MODULE_DIR = path.join(import.meta.dirname, '../../infra/salt/colonnade_salt');
const ENVS = ['base', 'stage', 'qa', 'feature'];
const SECRETS = { tgt_type: 'collection', collection_id: 'north.secrets' };
/** Each key is a minion, the environment of its file and a secret. Null means that the lookup fails. */
const EXPECTED = {
  'app-1 base pay': 'P',
  'app-1 stage pay': 'S',
  'app-1 qa pay': 'P',
  'app-1 feature pay': null,
  'app-1 feature mail': 'M',
  'app-1 base url': 'pay://P',
  'app-1 stage url': 'pay://S',
  'app-1 feature url': null,
  'app-1 base sandbox': null,
  'app-1 stage sandbox': 'X',
  'own-1 stage pay': 'O',
  'own-1 feature pay': null,
};
const COMPILE = `import json, sys, salt.config, salt.pillar
options = salt.config.master_config('master')
def look_up(minion, env, name):
    return salt.pillar.Pillar(options, {'name': name}, minion, 'base', pillarenv=env).compile_pillar().get('value')
print(json.dumps({case: look_up(*case.split()) for case in sys.argv[1:]}))`;

test("an environment's value", { skip: await findSaltSkipReason(), timeout: 600_000 }, async (t) => {
  await using world = await startTestStack();
  await using cli = await createBundledCli(getStackEnv(world));
  using keyring = createKeyring(cli.dir);
  const resolvePath = (file: string) => path.join(cli.dir, file);
  const run = async (line: string) => {
    const { code, stdout, stderr } = await cli.pipe(line.split(' '), { env: keyring.env });
    assert.equal(code, 0, `${line}\n${stdout}${stderr}`);
    return stdout + stderr;
  };
  const lookUpAll = async (config: object, cases = Object.keys(EXPECTED)) => {
    const { python, options } = await prepareSalt(resolvePath('salt'), {
      pillar_roots: Object.fromEntries(ENVS.map((env) => [env, [resolvePath('tree')]])),
      gpg_keydir: keyring.env.GNUPGHOME,
      ...config,
    });
    return JSON.parse((await promisify(execFile)(python, ['-c', COMPILE, ...cases], options)).stdout);
  };
  const useRendered = (folder: string) => ({ module_dirs: [resolvePath(`${folder}/colonnade_lookups`)] });

  const master = await world.addMaster('north', ['stage', 'qa']);
  const write = createEstateWriter(world.api);
  await write.collection('north.secrets');
  for (const id of ['app-1', 'own-1']) await write.minion('north', id, ['north.secrets']);
  const values = { pay: 'P', 'pay;env=stage': 'S', mail: 'M', 'sandbox;env=stage': 'X' };
  for (const [name, value] of Object.entries(values))
    await createLookupSecret(world.api, name, { '!secret': value }, SECRETS);
  await createLookupSecret(world.api, 'url', { '!secret-text': `pay://\${colonnade_secret/pay}` }, SECRETS);
  const own = { tgt_type: 'minion', master: 'north', minion_id: 'own-1' };
  await createLookupSecret(world.api, 'pay', { '!secret': 'O' }, own);
  const perMinion = { '!generate': { type: 'password', per: 'minion' } };
  await createLookupSecret(world.api, 'host;env=stage', perMinion, SECRETS);
  mkdirSync(resolvePath('tree'));
  writeFileSync(resolvePath('tree/top.sls'), "{{ saltenv }}: {'*': [app]}");
  writeFileSync(resolvePath('tree/app.sls'), "value: {{ salt['colonnade.secret'](grains.name) | json }}");

  await t.test('the server and the tree that is left behind agree', async () => {
    const cases = [...Object.keys(EXPECTED), 'app-1 stage host', 'own-1 stage host'];
    const { redisUser: username, redisPassword: password, token } = master;
    const bridge_key = world.stack.secrets.bridgeKey?.publicKey;
    const { port } = world.stack.redis;
    const colonnade = { master: 'north', port, username, password, token, bridge_key, budget_ms: 10_000 };
    const served = await lookUpAll({ module_dirs: [MODULE_DIR], ext_pillar: [{ colonnade }] }, cases);
    assert.partialDeepStrictEqual(served, EXPECTED);
    assert.equal(new Set([null, served['app-1 stage host'], served['own-1 stage host']]).size, 3);
    await run('render --out left --gpg master');
    assert.deepEqual(await lookUpAll(useRendered('left'), cases), served);
  });

  await t.test('it survives a pull, and gets its own test value', async () => {
    await run('repository create infra --all');
    await run('pull estate --repository infra');
    const testValues = Object.entries(values).map(([name, value]) => `colonnade_secret/${name}: ${value}\n`);
    writeFileSync(resolvePath('test-secrets.yaml'), testValues.join(''));
    await run('render estate --out fake --env qa --secrets test-secrets.yaml');
    const expected = Object.entries(EXPECTED).filter(([key]) => /^app-1 \w+ (?:pay|url)$/u.test(key));
    const cases = expected.map(([key]) => key);
    assert.deepEqual(await lookUpAll(useRendered('fake'), cases), Object.fromEntries(expected));
  });

  await t.test('files, exports, searches and histories keep its name', async () => {
    const file = resolvePath('estate/collections/north.secrets.yaml');
    const added = 'hidden:\n  colonnade_secret/new;env=qa: !generate {type: password}\n';
    writeFileSync(file, readFileSync(file, 'utf8').replace('hidden:\n', added));
    const identity = ['-c', 'user.name=Ann', '-c', 'user.email=ann@example.org'];
    for (const args of [['init'], ['add', '.'], [...identity, 'commit', '-m', 'Add a secret']])
      await promisify(execFile)('git', args, { cwd: resolvePath('estate') });
    assert.match(await run('apply estate --yes'), /colonnade_secret\/new;env=qa/u);
    await run('export --output-file all.ndjson');
    await run('pillar delete colonnade_secret/new;env=qa --collection north.secrets --yes --force');
    await run('import all.ndjson --yes');
    assert.match(await run('pillar list --collection north.secrets'), /new;env=qa/u);
    assert.match(await run('history colonnade_secret/pay;env=stage --collection north.secrets'), /create/u);
  });
});
