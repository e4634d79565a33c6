// Tests the options and failures of `render --gpg`. The round trip with a real master is in salt/move.long.test.ts.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { createBundledCli, getStackEnv } from '@colonnade/test-support/cli/harness';
import { runAsOnTerminal } from '@colonnade/test-support/cli/in-process';
import { ensureVenv, readRequirements } from '@colonnade/test-support/python';
import { createEstateWriter, startTestStack } from '@colonnade/test-support/stack';
import { fromPlain } from '@colonnade/value';
import { createTypedApiClient } from '../../packages/api-client/src/index.ts';
import { readServerEstate } from '../../packages/cli/src/render/server-estate.ts';
import { findSaltSkipReason } from '../salt/full-stack.ts';
import { createKeyring } from './keyring.ts';
import { testLookupSecrets } from './lookups-suite.ts';

test('rendering from the server', { skip: await findSaltSkipReason(), timeout: 600_000 }, async (t) => {
  await using world = await startTestStack();
  await using cli = await createBundledCli(getStackEnv(world));
  using keyring = createKeyring(cli.dir);
  const resolvePath = (file: string) => path.join(cli.dir, file);
  const run = async (line: string, expected = 0, env = {}) => {
    const { code, stdout, stderr } = await cli.pipe(line.split(' '), { env: { ...keyring.env, ...env } });
    assert.equal(code, expected, `${line}\n${stdout}${stderr}`);
    return { stdout, stderr };
  };
  const RENDER = 'render --out pillar --gpg master';
  const readDecrypted = (id: string) =>
    keyring.decrypt(readFileSync(resolvePath(`pillar/minions/${id}.sls`), 'utf8'));

  const write = createEstateWriter(world.api);
  await world.addMaster('east', ['dev']);
  await world.addMaster('west');
  await write.collection('web');
  for (const id of ['db-1', 'db-2', 'web-1']) await write.minion('east', id, []);
  await write.pillar({ tgt_type: 'root' }, 'word', 'of-base', true);
  await write.pillar({ tgt_type: 'root', env: 'dev' }, 'word', 'of-dev', true);

  await t.test('wrong options and a scoped role are refused, and nothing is written', async () => {
    for (const [line, code, expectedOutput] of [
      ['render --out pillar', 2, /FOLDER .* or --gpg/u],
      [`${RENDER} estate`, 2, /omit FOLDER/u],
      [`${RENDER} --collection web`, 2, /only with a FOLDER/u],
      [RENDER, 2, /--master: east, west/u],
      [`${RENDER} --master west`, 2, /west has no minions/u],
      [`${RENDER} --master east --minion web-2`, 3, /east has no minion web-2; did you mean web-1/u],
      [`${RENDER} --master east --env test`, 3, /east has no environment test\. Choose from: base, dev/u],
    ] as const)
      assert.match((await run(line, code)).stderr, expectedOutput);
    await run('token create partial --role viewer --scope secret-reader:collections=web --save partial');
    const refused = await run(`${RENDER} --master east`, 4, {
      COLONNADE_TOKEN_FILE: resolvePath('partial/token'),
    });
    assert.match(refused.stderr, /secret:reveal for the whole estate/u);
    assert.ok(!existsSync(resolvePath('pillar')));
  });

  await t.test('a terminal shows the environments that were left out', async () => {
    const args = `${RENDER} --master east`.split(' ');
    const { output } = await runAsOnTerminal(args, { env: { ...cli.env, ...keyring.env }, cwd: cli.dir });
    assert.match(output, /left out: dev.*Wrote the pillars of 3 minions of east .*with 1 secret,/su);
    assert.match(readDecrypted('db-1'), /word: of-base/u);
  });

  await t.test('--minion and --env choose what is rendered', async () => {
    await run(`${RENDER} --minion web-1 --env dev`);
    assert.deepEqual(readdirSync(resolvePath('pillar/minions')), ['.rendered', 'web-1.sls']);
    assert.match(readDecrypted('web-1'), /word: of-dev/u);
  });

  await t.test("a minion's pillar lists its collections", () => {
    assert.match(readDecrypted('web-1'), /^colonnade:/mu);
  });

  await t.test(
    'minions that fail to merge are all named, and only their state runs are refused',
    async () => {
      await world.api.call('POST', '/authorities', { name: 'internal', hosts: ['east/web-*'] });
      for (const [minion_id, outline] of [
        ['db-1', { '!generate': { type: 'certificate', per: 'minion', ca: 'internal' } }],
        ['db-2', { '!ref': 'nowhere' }],
      ] as const) {
        const body = { tgt_type: 'minion', master: 'east', minion_id, name: 'broken', outline };
        await world.api.call('POST', '/pillars?force=true', fromPlain(body));
      }
      const { stdout, stderr } = await run(`${RENDER} --master east --json`, 8);
      assert.match(stderr, /db-1: broken: .*not been generated.*db-2: broken: .*nowhere.*2 of 3 minions/su);
      assert.equal(JSON.parse(stdout).failed.length, 2);
      assert.match(readDecrypted('web-1'), /word: of-base/u);

      const requirements = path.join(import.meta.dirname, '../salt/requirements-3008.txt');
      const python = await ensureVenv('salt-3008', await readRequirements(requirements));
      const config = {
        id: 'db-1',
        root_dir: cli.dir,
        enable_fqdns_grains: false,
        gpg_keydir: keyring.env.GNUPGHOME,
        file_roots: { base: [cli.dir] },
        pillar_roots: { base: [resolvePath('pillar')] },
      };
      writeFileSync(resolvePath('minion'), JSON.stringify(config));
      writeFileSync(resolvePath('nothing.sls'), 'nothing: test.nop');
      const args = ['--local', '-c', cli.dir, 'state.apply', 'nothing'];
      const salt = spawnSync(path.join(path.dirname(python), 'salt-call'), args, { encoding: 'utf8' });
      assert.match(salt.stdout, /Pillar failed to render/u, salt.stderr);
      assert.notEqual(salt.status, 0);
    },
  );

  await t.test('a minion that a rule adds only through an unknown grain gets an error', async () => {
    await write.collection('inside');
    const isOurs = { field: 'minion_id', op: 'glob', pattern: '*known' };
    const rule = { all: [isOurs, { field: 'properties.grains.dmz', op: 'absent' }] };
    await world.api.call('PUT', '/collections/inside/rule', rule, { 'if-match': '*' });
    for (const [minion_id, absent_grains] of Object.entries({ known: ['dmz'], unknown: [] })) {
      await world.api.call('POST', '/inventories', { master: 'west', minion_id, absent_grains });
      await write.minion('west', minion_id, []);
    }
    const { stderr } = await run('render --out west --gpg master --master west', 8);
    assert.match(stderr, /^unknown: the rule of inside .* grain dmz is unknown.*1 of 2 minions/msu);
  });

  await t.test("--minion reads only its minions' pillars and inventories", async () => {
    await write.pillar({ tgt_type: 'collection', collection_id: 'inside' }, 'zone', 'inner');
    const { COLONNADE_URL: url = '', COLONNADE_TOKEN_FILE: tokenFile = '' } = getStackEnv(world);
    const api = createTypedApiClient(url, readFileSync(tokenFile, 'utf8').trim());
    const all = await readServerEstate(api, 'west', [], []);
    const one = await readServerEstate(api, 'west', ['known'], []);
    const scopes = [...all.scopes].filter(([scope]) => scope === 'base' || scope.includes('inside'));
    assert.ok(scopes.length === 2 && all.scopes.size > 2 && all.facts.size === 2);
    assert.deepEqual(one.scopes, new Map(scopes));
    assert.deepEqual([...one.facts], [['known', all.facts.get('known')]]);
  });

  await run('pillar delete word --base --yes');
  await testLookupSecrets(t, world, cli, keyring.env);
});
