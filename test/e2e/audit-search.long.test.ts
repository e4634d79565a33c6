import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { type ApiClient, createApiClient } from '@colonnade/embedded';
import { runInProcess } from '@colonnade/test-support/cli/in-process';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { fromPlain, toPlain } from '@colonnade/value';

type Created = { id: string; pid: string; token: string; instance: string; identity: { token: string } };

let world: TestStack;
before(async () => {
  world = await startTestStack({ env: { REQUEST_BUDGET_MS: '30000' } });
});
after(() => world[Symbol.asyncDispose]());

const connect = (token: string) => createApiClient(world.stack.api.url, token);

async function post(url: string, body?: object, api: ApiClient = world.api, headers = {}): Promise<Created> {
  return toPlain((await api.send('POST', url, body && fromPlain(body), headers)).value ?? null) as Created;
}

function colonnade(...args: string[]) {
  const { api, secrets, dir, auditLog } = world.stack;
  return runInProcess(args, {
    cwd: dir,
    env: {
      COLONNADE_URL: api.url,
      COLONNADE_TOKEN_FILE: secrets.adminTokenFile,
      COLONNADE_AUDIT_LOG: auditLog,
      XDG_CONFIG_HOME: dir,
    },
  });
}

/** Returns `USER STATUS NAME` for the HTTP requests that `audit list` finds, oldest first, if `audit find` agrees. */
async function search(...filter: string[]): Promise<string[]> {
  const { items } = (await waitFor(
    'the log',
    async () => {
      const { stdout, stderr } = await colonnade('audit', 'list', '--json', ...filter);
      return !stderr.includes('is behind') && { items: JSON.parse(stdout).items };
    },
    { limitMs: 60_000 },
  )) as { items: Record<string, string>[] };
  const listed = items.filter(({ uri }) => uri?.startsWith('/')).reverse();
  const found = (await colonnade('audit', 'find', '--json', ...filter)).stdout
    .split('\n')
    .filter(Boolean)
    .map((line) => JSON.parse(line))
    .filter(({ stage, requestURI }) => stage === 'ResponseComplete' && requestURI.startsWith('/'));
  assert.deepEqual(
    found.map(({ auditID }) => auditID),
    listed.map(({ audit_id }) => audit_id),
  );
  return listed.map(({ user, status, name }) => `${user} ${status} ${name}`);
}

test('a search follows a secret across a rename, by either name', async () => {
  const { pid } = await post('/pillars', { tgt_type: 'root', name: 'db_pw', value: 'a', is_secret: true });
  await post(`/pillars/${pid}/reveal`);
  await post(`/pillars/${pid}/rename`, { name: 'db_password' }, world.api, { 'if-match': '*' });
  await post(`/pillars/${pid}/reveal`);
  const history = ['201 db_pw', '200 db_pw', '200 db_pw', '200 db_password'].map(
    (row) => `bootstrap-admin ${row}`,
  );
  assert.deepEqual(await search('--name', 'db_password'), history);
  assert.deepEqual(await search('--name', 'db_pw'), history);
});

test("a workload's read is a reveal of each of its secrets", async () => {
  await post('/tasks/templates', { id: 'deploy', name: 'deploy', schema: { type: 'object' } });
  const pillars = [
    { name: 'deploy_key', value: 'b', is_secret: true },
    { name: 'deploy_port', value: 'c' },
  ];
  await world.addMaster('m1');
  await createEstateWriter(world.api).minion('m1', 'web-1', []);
  const minions = [{ master: 'm1', minion_id: 'web-1' }];
  const { id, identity } = await post('/tasks', { tpl_id: 'deploy', minions, pillars });
  // crypto-kms rejects all tasks until it has seen two heartbeats from pillar-api.
  await waitFor('the read', () => connect(identity.token).call('GET', '/identity/pillars'), {
    limitMs: 60_000,
  });
  const filter = ['--user', `task:${id}`, '--name'];
  assert.deepEqual(await search(...filter, 'deploy_key'), [`task:${id} 200 deploy_key`]);
  assert.deepEqual(await search(...filter, 'deploy_port'), []);
  assert.match((await colonnade('audit', 'list', '--kind', 'reveal')).stdout, /task:.*deploy_key/u);
});

test("a token's ID finds what it did, and its use after it was deleted", async () => {
  const createToken = () => post('/tokens', { sub: 'ann', roles: ['editor'] });
  const leaked = await createToken();
  const other = await createToken();
  const createCollection = (id: string, token: string) =>
    post('/collections', { id, name: id }, connect(token));
  await createCollection('by-leaked', leaked.token);
  await createCollection('by-other', other.token);
  await createCollection('by-guess', `col_${leaked.id}_${'a'.repeat(43)}`);
  await world.api.call('DELETE', `/tokens/${leaked.id}`);
  await createCollection('by-deleted', leaked.token);
  assert.deepEqual(await search('--token-id', leaked.id), ['ann 201 by-leaked', 'system:anonymous 401 ']);
  const mistake = await colonnade('audit', 'list', '--token-id', other.token);
  assert.deepEqual([mistake.code, mistake.stderr.includes(other.token)], [2, false]);
});

test('the request ID of an error finds its record, and so does an ID that a client chose with that prefix', async () => {
  const { instance } = await post('/collections', {});
  assert.match(instance, /^urn:uuid:/u);
  assert.equal((await search('--audit-id', instance)).length, 1);
  await post('/collections', { id: 'chosen', name: 'chosen' }, world.api, { 'audit-id': 'urn:uuid:chosen' });
  assert.deepEqual(await search('--audit-id', 'urn:uuid:chosen'), ['bootstrap-admin 201 chosen']);
});
