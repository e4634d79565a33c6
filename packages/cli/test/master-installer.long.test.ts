import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, test } from 'node:test';
import { rootCertificates } from 'node:tls';
import { createTypedApiClient } from '@colonnade/api-client';
import { createBundledCli, getStackEnv } from '@colonnade/test-support/cli/harness';
import { startTestStack } from '@colonnade/test-support/stack';
import { tempDir } from '@colonnade/test-support/temp';
import { BUNDLED_MODULE_DIR } from '../src/host/salt-module.ts';
import { prepareInstallerFile } from '../src/master-installer/installer-file.ts';
import { readOptionsFile } from '../src/master-installer/options-file.ts';
import { addTokens } from '../src/master-installer/tokens.ts';

const DAY_MS = 86_400_000;
const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const SIGN_IN_FILE = path.join(resources.use(await tempDir()).path, 'sign-in');
await writeFile(SIGN_IN_FILE, JSON.stringify({ url: 'https://colonnade.example', max_token_days: 90 }));
const world = resources.use(await startTestStack({ env: { SIGN_IN_FILE, REQUEST_BUDGET_MS: '30000' } }));
const cli = resources.use(await createBundledCli(getStackEnv(world)));
const api = createTypedApiClient(world.stack.api.url, world.stack.secrets.adminToken);
const create = (line: string, env = {}) => cli.pipe(['master', 'create', ...line.split(' ')], { env });
const elsewhere = { COLONNADE_TOKEN_FILE: '', COLONNADE_TOKEN: world.stack.secrets.adminToken };
const listTokens = async (master: string) =>
  (await api.readAll('GET /tokens', {})).filter(({ inventories_of }) => inventories_of === master);

test('a mistake is reported before the master is registered', async () => {
  await writeFile(path.join(cli.dir, 'mine'), 'host: redis.example\npassword: hunter2');
  await writeFile(path.join(cli.dir, 'typo'), 'host: redis.example\ninventory_grain: [site]');
  await writeFile(path.join(cli.dir, 'nested'), 'host: redis.example\ntls: {servername: redis}');
  for (const [args, message] of [
    ['--installer mine', /is not an installer for east/u],
    ['--installer missing/join', /cannot be created/u],
    ['--installer join', /needs Redis's address/u],
    ['--installer join --options mine', /use password_file/u],
    ['--installer join --options typo', /typo: .*option inventory_grain; did you mean inventory_grains/u],
    ['--installer join --options nested', /option tls\.servername; did you mean tls\.server_name/u],
    ['--options mine', /needs --installer/u],
  ] as const)
    assert.match((await create(`east ${args}`, elsewhere)).stderr, message);
  assert.deepEqual(await api.readAll('GET /masters', {}), []);
});

test('writing an installer again creates no credentials, and max_token_days applies', async () => {
  const write = async () => {
    assert.partialDeepStrictEqual(await create('east --installer join'), { code: 0, stderr: '' });
    return await readFile(path.join(cli.dir, 'join'));
  };
  assert.ok((await write()).equals(await write()));
  const { installation_id } = await api.call('GET /health', {});
  assert.ok(installation_id);
  assert.partialDeepStrictEqual(await prepareInstallerFile(path.join(cli.dir, 'join'), 'east'), {
    installation_id,
  });
  const lifetimes = (await listTokens('east')).map(
    (token) => Date.parse(String(token.expires_at)) - Date.parse(token.created_at),
  );
  assert.deepEqual(lifetimes, [90 * DAY_MS]);
  for (const option of ['--env prod', '--serve live'])
    assert.match((await create(`east --installer join ${option}`)).stderr, /exists with other settings/u);
  assert.match((await create('east')).stderr, /already exists/u);
});

test('options that are kept from the overwritten installer are named', async () => {
  await writeFile(path.join(cli.dir, 'grains'), 'inventory_grains: [site]');
  assert.equal((await create('east --installer join --options grains')).stderr, '');
  assert.match((await create('east --installer join')).stderr, /from the earlier join: inventory_grains\. /u);
});

test('--options knows every option of the module and its limits, except for inline secrets', async () => {
  const source = await readFile(path.join(BUNDLED_MODULE_DIR, 'lib/options.py'), 'utf8');
  const file = path.join(cli.dir, 'all');
  for (const parent of ['', 'tls', 'sentinel', 'breaker']) {
    const table = parent === '' ? '_OPTIONS' : `_${parent.toUpperCase()}_OPTIONS`;
    const text = source.split(`\n${table} = {`)[1]?.split('}\n')[0] ?? assert.fail(table);
    const read = async (name: string, value: unknown) => {
      await writeFile(
        file,
        JSON.stringify(parent === '' ? { [name]: value } : { [parent]: { [name]: value } }),
      );
      return await readOptionsFile(file);
    };
    for (const name of text.match(/(?<=")(?!token"|password")\w+(?=":)/gu) ?? assert.fail(table))
      await assert.rejects(read(name, null), new RegExp(`${name} must be`, 'u'));
    for (const [, name = '', ...limits] of text.matchAll(/"(\w+)": _integer\((\w+), (\w+)\)/gu)) {
      const [min = 0, max = 0] = limits.map((limit) => Number(limit.replaceAll('_', '')));
      for (const value of [min, max]) await read(name, value);
      for (const value of [min - 1, max + 1, String(min)])
        await assert.rejects(read(name, value), new RegExp(`from ${min} to ${max}$`, 'u'));
    }
  }
  await writeFile(file, "{tls: true, sentinel: {hosts: ['[::1]:26379'], service: a, tls: false}}");
  await assert.doesNotReject(readOptionsFile(file));
});

test("a rerun prints the whole ACL line, and takes the CLI's current CA unless the API's address differs", async () => {
  const write = async (caIndex: number, args = '') => {
    const COLONNADE_CA_FILE = path.join(cli.dir, 'ca.crt');
    await writeFile(COLONNADE_CA_FILE, String(rootCertificates[caIndex]));
    const { stdout, stderr } = await create(`far --installer far --json${args}`, {
      ...elsewhere,
      COLONNADE_CA_FILE,
    });
    const ca = (await prepareInstallerFile(path.join(cli.dir, 'far'), 'far'))?.files['api-ca.crt'];
    return { ...JSON.parse(stdout), stderr, caIndex: rootCertificates.indexOf(String(ca)) };
  };
  await writeFile(path.join(cli.dir, 'far.yaml'), 'host: redis.example');
  const { users_acl: line } = await write(0, ' --options far.yaml');
  assert.partialDeepStrictEqual(await write(1), { caIndex: 1, users_acl_if_missing: line });
  await writeFile(path.join(cli.dir, 'far.yaml'), 'host: redis.example\napi_url: https://inside.example');
  await write(2, ' --options far.yaml');
  const { caIndex, stderr } = await write(3);
  assert.equal(caIndex, 2);
  assert.match(stderr, /from the earlier far: api_url, api_ca, host\./u);
});

test("a deleted master's inventory token is deleted too, and a new master with its ID gets another", async () => {
  await create('brief --installer brief');
  const [first] = await listTokens('brief');
  assert.partialDeepStrictEqual(await cli.pipe(['master', 'delete', 'brief', '--yes']), {
    code: 0,
    stderr: '',
  });
  await create('brief --installer brief');
  const tokens = await listTokens('brief');
  assert.deepEqual([tokens.length, tokens[0]?.id === first?.id], [1, false]);
});

test('more tokens for an existing master are announced', async () => {
  const { stderr } = await create('east --installer other');
  assert.match(stderr, /Created a new master token and a new inventory token for east/u);
});

test('tokens near expiry are renewed under the same name, and the old ones stay valid', async (t) => {
  const { token } = await world.addMaster('west');
  const old = await api.call('POST /tokens', {
    body: { sub: 'grains', inventories_of: 'west', expires_in_s: 80n * 86_400n },
  });
  const files = { token, 'inventory-token': old.token };
  const nowMs = Date.now();
  const renewAfter = (days: number) => {
    t.mock.restoreAll();
    t.mock.method(Date, 'now', () => nowMs + days * DAY_MS);
    return addTokens({ api, out: { note: assert.fail } }, 'west', { options: {}, files });
  };
  assert.deepEqual((await renewAfter(30)).files, files);
  assert.partialDeepStrictEqual(await renewAfter(60), { files: { token }, expiring_token_ids: [old.id] });
  assert.deepEqual(
    (await listTokens('west')).map(({ sub }) => sub),
    ['grains', 'grains'],
  );
  for (const { created_at, expires_at } of await listTokens('west'))
    assert.equal(Date.parse(String(expires_at)) - Date.parse(created_at), 80 * DAY_MS);
  assert.equal((await renewAfter(3500)).files.token, token);
  assert.notEqual((await renewAfter(3600)).files.token, token);
  assert.equal((await api.call('GET /masters/:id', { params: { id: 'west' } })).token_ids.length, 2);
});

test("the API refuses a master's token, and names the token to use instead", async () => {
  const { token } = await world.addMaster('south');
  const response = await fetch(`${world.stack.api.url}/whoami`, {
    headers: { authorization: `Bearer ${token}` },
  });
  assert.equal(response.status, 401);
  const message = await response.text();
  assert.match(message, /--inventories-of/u);
  assert.doesNotMatch(message, /OIDC_ISSUER/u);
});

test('a protection that must trust the new token is named', async () => {
  for (const line of [
    'token create lead --role viewer',
    'review enable',
    'protection set prod --base --approver lead',
  ])
    assert.partialDeepStrictEqual(await cli.pipe(line.split(' ')), { code: 0 });
  const { stderr } = await create('west --installer join-west');
  assert.match(stderr, /colonnade protection trust prod grains:inventories --token \w+ --propose/u);
});
