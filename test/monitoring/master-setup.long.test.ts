import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, test } from 'node:test';
import { promisify, stripVTControlCharacters } from 'node:util';
import { runAsOnTerminal, runInProcess } from '@colonnade/test-support/cli/in-process';
import { seedFleetHistory } from '@colonnade/test-support/fleet-history';
import { createHealthClient } from '@colonnade/test-support/health';
import { sendOk } from '@colonnade/test-support/pillar-api/review-requests';
import { ensureVenv, readRequirements } from '@colonnade/test-support/python';
import { copyRedisLibrary } from '@colonnade/test-support/salt';
import { createEstateWriter, startTestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { evaluateChecklist, fetchMasterSetups } from '../../packages/deploy/src/checklist.ts';
import { openInstallation } from '../../packages/deploy/src/installation.ts';

const DRIVER = path.join(import.meta.dirname, 'report_driver.py');
const REQUIREMENTS = path.join(import.meta.dirname, '../salt/requirements-3008.txt');
const LONG_WAIT = { limitMs: 60_000, everyMs: 500 };

const python = await ensureVenv('salt-3008', await readRequirements(REQUIREMENTS));
const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const world = resources.use(
  await startTestStack({ env: { GENERATION_DEBOUNCE_MS: '50', REQUEST_BUDGET_MS: '30000' } }),
);
const { stack } = world;
const admin = { token: stack.secrets.adminToken, url: stack.api.url };
const estate = createEstateWriter(world.api);
const health = createHealthClient(admin.url, admin.token);
const lab = await world.addMaster('lab');
const shell = {
  cwd: stack.dir,
  env: { HOME: stack.dir, COLONNADE_URL: admin.url, COLONNADE_TOKEN: admin.token },
};
const runPiped = async (line: string) => (await runInProcess(line.split(' '), shell)).stdout;
const runInteractive = async (line: string) =>
  stripVTControlCharacters((await runAsOnTerminal(line.split(' '), shell)).output).replaceAll(/\s+/gu, ' ');
const fetchHealthText = async () => (await health.fetchProblemText()) + (await health.fetchWarningText());
const getPath = (name: string) => path.join(stack.dir, 'salt', name);

/** Sends a host's report, or asks for a pillar, with the real module and Salt's own configuration loader. */
async function run(id: string, options: object = {}, ask?: string, pkiDir = 'pki') {
  const { host, port } = stack.redis;
  const login = { host, port, username: lab.redisUser, password: lab.redisPassword, token: lab.token };
  const colonnade = { ...login, master: 'lab', budget_ms: 10_000, api_url: admin.url, ...options };
  const folders = {
    root_dir: getPath(''),
    pki_dir: getPath(pkiDir),
    file_roots: { base: [getPath('states')] },
  };
  const config = getPath('master');
  await writeFile(config, JSON.stringify({ id, ...folders, colonnade, ext_pillar: [{ colonnade: {} }] }));
  const { stdout } = await promisify(execFile)(
    python,
    [DRIVER, JSON.stringify({ aheadMs: 0, config, ask })],
    { env: { ...process.env, PYTHONPATH: getPath('lib') } },
  );
  if (ask === undefined) assert.equal(JSON.parse(stdout).error, undefined);
}

for (const folder of ['pki/minions', 'master.d', 'lib']) await mkdir(getPath(folder), { recursive: true });
for (const id of ['db', 'web']) await writeFile(getPath(`pki/minions/${id}`), id);
await copyRedisLibrary(getPath('lib'));
await estate.collection('sited');
for (const id of ['db', 'retired']) await estate.minion('lab', id, []);

test("a master's page has its module's version and the advice, which stays out of health and pipes", async () => {
  const pipedBefore = await runPiped('master get lab');
  await run('a');
  const page = await runInteractive('master get lab');
  for (const text of [/a@\S+ \d+\.\d+\.\d+/u, /ext_pillar lacks the guard/u, /minion_data_cache keeps/u])
    assert.match(page, text);
  assert.equal(await runPiped('master get lab'), pipedBefore);
  assert.doesNotMatch(await fetchHealthText(), /master lab|guard|cache/u);
});

test("doctor's checklist has that advice too", async (t) => {
  await writeFile(getPath('colonnade.yaml'), 'hosts: [a.example]');
  const caller = { version: '1', signal: t.signal, print() {}, createSecrets: false };
  const site = { ...openInstallation(getPath('colonnade.yaml'), caller), apiToken: admin.token };
  const text = evaluateChecklist(site, await fetchMasterSetups(site, admin.url)).join('\n');
  assert.match(text, /^advice: .* lab \(a@\S+\)\. .*adds the guard/mu);
  assert.match(text, /^advice: Salt's minion_data_cache .* lab \(a@/mu);
});

test('a key that was never listed is shown, but is not gone', async () => {
  assert.match(await runInteractive('minion list lab'), /db [^(]* retired .*\(no key\)/u);
  assert.deepEqual((await sendOk(admin, 'GET /minions?gone=true')).items, []);
});

test('health names a shadowed setting, a refused token and differing grains, and then clears', async () => {
  const { token } = JSON.parse(await runPiped('token create grains --inventories-of lab --json'));
  await writeFile(getPath('valid'), token, { mode: 0o600 });
  await writeFile(getPath('invalid'), 'mistyped', { mode: 0o600 });
  await writeFile(getPath('master.d/a.conf'), 'engines: [{reactor: {}}]');
  await writeFile(getPath('master.d/b.conf'), 'engines: {colonnade: {}}');
  await run('a', { inventory_token_file: getPath('invalid'), inventory_grains: ['site'] });
  await rm(getPath('master.d'), { recursive: true });
  await run('b', { inventory_token_file: getPath('valid'), inventory_grains: ['site', 'rack'] });
  assert.match(await health.fetchProblemText(), /On a@\S+: .*refuses the token in inventory_token_file/u);
  const warnings = await health.fetchWarningText();
  assert.match(warnings, /Salt ignores reactor under engines/u);
  assert.match(warnings, /different inventory_grains.*a@\S+ lacks rack/u);

  await run('a', { inventory_token_file: getPath('valid'), inventory_grains: ['rack', 'os', 'site'] });
  assert.doesNotMatch(await fetchHealthText(), /master lab/u);
});

test('a missing grain is one problem on a terminal, and three for scripts', async () => {
  const target = { tgt_type: 'collection', collection_id: 'sited' };
  await sendOk(admin, 'POST /pillars?force=true', {
    ...target,
    name: 'site',
    outline: { '!ref': 'colonnade:grains:site' },
  });
  await estate.minion('lab', 'web', ['sited']);
  await run('a', {}, 'web');
  const hasAllThree = async () =>
    /References are broken.*old policies.*Merges fail/su.test(await health.fetchProblemText());
  await waitFor('all three problems', hasAllThree, LONG_WAIT);
  const entry = /\bnow +(?:References|One minion|Merges)/gu;
  assert.equal((await runPiped('health')).match(entry)?.length, 3);
  const screen = await runInteractive('health');
  assert.deepEqual(screen.match(entry), ['now References']);
  assert.match(screen, /As a result, one minion keeps its old policies and merges fail for 1 minion\./u);
});

test('a failed request stops being a problem once the key is deleted', async () => {
  await run('a');
  assert.match(await health.fetchProblemText(), /Merges fail/u);
  await rm(getPath('pki/minions/web'));
  await run('a');
  assert.doesNotMatch(await health.fetchProblemText(), /Merges fail/u);
});

test('a report_name makes a minion gone only for the key folder that had it', async () => {
  await estate.minion('lab', 'app', []);
  await mkdir(getPath('volume/minions'), { recursive: true });
  for (const id of ['app', 'db']) await writeFile(getPath(`volume/minions/${id}`), id);
  const isGoneAfter = async (host: string, pkiDir: string) => {
    await run(host, { report_name: 'shared' }, undefined, pkiDir);
    return JSON.stringify(await sendOk(admin, 'GET /minions?gone=true')).includes('"app"');
  };
  assert.deepEqual([await isGoneAfter('pod-1', 'volume'), await isGoneAfter('other', 'pki')], [false, false]);
  await rm(getPath('volume/minions/app'));
  assert.equal(await isGoneAfter('pod-2', 'volume'), true);
});

test('a recipe for each minion warns only if it reaches orchestrations', async () => {
  const outline = { '!generate': { type: 'password', per: 'minion' } };
  const warns = async (request: string, body: object) =>
    /orchestrations/u.test(
      JSON.stringify(
        await sendOk(
          admin,
          request,
          body,
          request.startsWith('PUT') ? { 'if-match': '*' } : { prefer: 'outcome' },
        ),
      ),
    );
  const create = (name: string, target: object) => warns('POST /pillars', { ...target, name, outline });
  const setRule = (field: string, value: string) =>
    warns('PUT /collections/all/rule', { field, op: 'eq', value });
  await estate.collection('all');
  const collection = { tgt_type: 'collection', collection_id: 'all' };
  assert.deepEqual([await create('first', collection), await setRule('minion_id', 'db')], [false, false]);
  assert.deepEqual(
    [
      await setRule('master', 'lab'),
      await create('second', collection),
      await create('third', { tgt_type: 'root' }),
    ],
    [true, true, true],
  );
});

test('a cleanup tells a person about an unlisted key, and gives scripts the usual reason', async () => {
  await world.addMaster('old');
  await estate.minion('old', 'ssh', []);
  await seedFleetHistory(stack.storePath, 'old', [
    { daysAgo: 50, served: ['ssh'], keys: ['other'] },
    { daysAgo: 0, keys: ['other'] },
  ]);
  const line = 'minion delete old --unseen 30d --dry-run';
  assert.match(await runInteractive(line), /ssh .* delete no host lists its key/u);
  assert.match(await runInteractive(`${line} --json`), /"only unseen"/u);
  assert.match(await runPiped(`${line} --yes`), /ssh .* keep +only unseen/u);
});
