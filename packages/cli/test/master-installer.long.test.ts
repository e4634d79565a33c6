import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, test } from 'node:test';
import { createTypedApiClient } from '@colonnade/api-client';
import { createBundledCli, getStackEnv } from '@colonnade/test-support/cli/harness';
import { startTestStack } from '@colonnade/test-support/stack';
import { tempDir } from '@colonnade/test-support/temp';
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
const listTokens = async (master: string) =>
  (await api.readAll('GET /tokens', {})).filter(({ inventories_of }) => inventories_of === master);

test('a mistake is reported before the master is registered', async () => {
  await writeFile(path.join(cli.dir, 'mine'), 'host: redis.example\npassword: hunter2');
  const elsewhere = { COLONNADE_TOKEN_FILE: '', COLONNADE_TOKEN: world.stack.secrets.adminToken };
  for (const [args, message] of [
    ['--installer mine', /is not an installer for east/u],
    ['--installer missing/join', /cannot be created/u],
    ['--installer join', /needs Redis's address/u],
    ['--installer join --options mine', /use password_file/u],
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
  const lifetimes = (await listTokens('east')).map(
    (token) => Date.parse(String(token.expires_at)) - Date.parse(token.created_at),
  );
  assert.deepEqual(lifetimes, [90 * DAY_MS]);
  assert.match((await create('east --installer join --env prod')).stderr, /exists with other settings/u);
  assert.match((await create('east')).stderr, /already exists/u);
});

test('options that are kept from the overwritten installer are named', async () => {
  await writeFile(path.join(cli.dir, 'typo'), 'inventory_grain: [site]');
  assert.equal((await create('east --installer join --options typo')).stderr, '');
  assert.match((await create('east --installer join')).stderr, /from the earlier join: inventory_grain\. /u);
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
  assert.notEqual((await renewAfter(300)).files.token, token);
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
