// Tests which records each deletion removes, and which it must keep.
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, test } from 'node:test';
import type { Bus } from '@colonnade/bus';
import { kmsDeleteGrantKey, kmsRenewWorkloadToken, startCall } from '@colonnade/contracts';
import { createApiClient } from '@colonnade/embedded';
import {
  type ApiWorld,
  assertProblem,
  readAuditRecords,
  sendPlain,
  startApiWorld,
  toPlainBody,
} from '@colonnade/test-support/pillar-api/harness';
import { waitFor } from '@colonnade/test-support/wait-for';
import { fromPlain } from '@colonnade/value';
import { createGrantSigner } from '../src/auth/authenticate.ts';
import { inProcess } from './in-process.ts';

let world: ApiWorld;
let apiBus: Bus;

before(async () => {
  world = await startApiWorld({ start: inProcess });
  apiBus = await world.bus.connectAs('pillar-api');
});
after(() => world[Symbol.asyncDispose]());

const createClient = (token: unknown) => createApiClient(world.api.url, String(token));
const post = async (url: string, body: object = {}, client = world.admin) =>
  toPlainBody(await client.call('POST', url, fromPlain(body)));
const addMinion = (url: string) =>
  world.admin.call('PUT', url, fromPlain({ collections: [] }), { 'if-none-match': '*' });
const remove = (url: string, client = world.admin) =>
  client.send('DELETE', url, undefined, { 'if-match': '*' });

/** Asks crypto-kms directly, because pillar-api's own check would hide a missing revocation. */
const renewInKms = ({ token }: { token: string }) =>
  apiBus.request(kmsRenewWorkloadToken, { token }, startCall(30_000));

const fetchStatus = async ({ token }: Record<string, unknown>) =>
  (await createClient(token).send('GET', '/masters')).status;

async function enrollHost(ownerUrl: string) {
  const { id, token } = await post(`${ownerUrl}/enrolments`);
  const identity = toPlainBody(await createClient(token).call('POST', '/identity/enrol'));
  return { id, token: String(identity.token) };
}

for (const { kind, credentials, fields } of [
  { kind: 'master', credentials: 'tokens', fields: {} },
  { kind: 'service', credentials: 'enrolments', fields: { types: [] } },
]) {
  test(`deleting a ${kind} revokes all of its hosts in crypto-kms, and nobody else's`, async () => {
    const url = `/${kind}s`;
    for (const id of ['old', 'other']) await post(url, { id, ...fields });
    const hosts = [await enrollHost(`${url}/old`), await enrollHost(`${url}/old`)];
    const otherHost = await enrollHost(`${url}/other`);
    assertProblem(
      await world.admin.send('DELETE', `${url}/old/${credentials}/${otherHost.id}`),
      404,
      'not_found',
    );
    assert.equal((await remove(`${url}/old`)).status, 204);
    for (const host of hosts)
      await assert.rejects(renewInKms(host), { code: 'unauthorized', message: /revoked/u });
    await assert.doesNotReject(renewInKms(otherHost));
  });
}

async function countDeletionRecords(tokens: readonly { id?: unknown }[]): Promise<number[]> {
  const deletions = (await readAuditRecords(world.bus)).filter(
    ({ verb, objectRef }) => verb === 'delete' && objectRef?.resource === 'tokens',
  );
  return tokens.map(({ id }) => deletions.filter(({ objectRef }) => objectRef?.name === id).length);
}

test("deleting a master ends its inventory tokens permanently, and nobody else's", async () => {
  for (const id of ['gone', 'stays']) await post('/masters', { id });
  const own = await post('/tokens', { sub: 'inventories', inventories_of: 'gone' });
  const other = await post('/tokens', { sub: 'inventories', inventories_of: 'stays' });
  const shared = await post('/tokens', { sub: 'inventories', roles: ['editor'] });
  assert.equal((await remove('/masters/gone')).status, 204);
  assert.equal(await fetchStatus(own), 401);
  assert.deepEqual(await countDeletionRecords([own, other, shared]), [1, 0, 0]);
  await post('/masters', { id: 'gone' });
  const successor = await post('/tokens', { sub: 'inventories', inventories_of: 'gone' });
  // An inventory token that works is still not allowed to read.
  assert.deepEqual(await Promise.all([own, other, shared, successor].map(fetchStatus)), [401, 403, 200, 403]);
});

test('revoking a user deletes their own tokens, but not those of programs or of a later namesake', async () => {
  const ann = await world.createToken(['admin'], 'ann');
  const named = await world.createToken(['admin'], 'token/ann');
  const program = await post('/tokens', { sub: 'backup', roles: ['viewer'] }, createClient(named.token));
  const similar = await world.createToken(['viewer'], 'anna');
  assertProblem(
    await sendPlain(createClient(ann.token), 'POST', '/revocations', { sub: 'ann' }),
    409,
    'conflict',
  );
  assert.deepEqual((await post('/revocations', { sub: 'ann@example.com' })).api_tokens_deleted, []);
  assert.deepEqual(await Promise.all([ann, named].map(fetchStatus)), [200, 200]);

  const listIds = (tokens: unknown) => (tokens as { id: string }[]).map(({ id }) => id);
  const { api_tokens, api_tokens_deleted } = await post('/revocations', { sub: 'ann' });
  assert.deepEqual([listIds(api_tokens_deleted), listIds(api_tokens)], [[ann.id, named.id], [program.id]]);
  assert.deepEqual(listIds((await post('/revocations', { sub: 'ann' })).api_tokens), [program.id]);
  assert.deepEqual(await countDeletionRecords([ann, named, program]), [1, 1, 0]);
  const namesake = await world.createToken(['viewer'], 'ann');
  const statuses = await Promise.all([ann, named, program, similar, namesake].map(fetchStatus));
  assert.deepEqual(statuses, [401, 401, 200, 200, 200]);
  const sign = createGrantSigner({ token: ann.token, tokenId: ann.id, sub: 'ann' });
  const request = await sign(kmsDeleteGrantKey, { token_id: similar.id });
  await assert.rejects(apiBus.request(kmsDeleteGrantKey, request, startCall(30_000)), {
    code: 'unauthorized',
  });
});

test('a revocation refuses a name that is known only in another letter case', async () => {
  const revoke = (sub: string) => sendPlain(world.admin, 'POST', '/revocations', { sub });
  const bob = await world.createToken(['viewer'], 'bob');
  await world.createToken(['viewer'], 'token/cy');
  for (const name of ['Bob', 'CY']) {
    const response = await revoke(name);
    assertProblem(response, 422, 'unprocessable');
    assert.match(
      String(toPlainBody(response).detail),
      new RegExp(`did you mean ${name.toLowerCase()}\\?`, 'u'),
    );
  }
  const namesake = await world.createToken(['viewer'], 'Bob');
  assert.equal((await revoke('Bob')).status, 201);
  assert.deepEqual(await Promise.all([bob, namesake].map(fetchStatus)), [200, 401]);
});

test('a master that cannot be deleted because it has minions keeps its credentials', async () => {
  await post('/masters', { id: 'busy' });
  await addMinion('/masters/busy/minions/web-1');
  const host = await enrollHost('/masters/busy');
  assertProblem(await remove('/masters/busy'), 409, 'conflict');
  await assert.doesNotReject(renewInKms(host));
});

test("deleting a minion ends its identity, but not its master's", async () => {
  await post('/masters', { id: 'east' });
  await addMinion('/masters/east/minions/web-2');
  const master = createClient((await enrollHost('/masters/east')).token);
  const minion = createClient((await post('/identity/renew', { minion: 'web-2' }, master)).token);
  assert.equal((await minion.send('GET', '/identity')).status, 200);
  assert.equal((await remove('/masters/east/minions/web-2')).status, 204);
  assertProblem(await minion.send('GET', '/identity'), 401, 'unauthorized');
  assert.equal((await master.send('GET', '/identity')).status, 200);
});

test('neither signing out nor lifting a revocation can delete an API token', async () => {
  const { id, token } = await world.createToken(['admin']);
  const client = createClient(token);
  assertProblem(await client.send('DELETE', '/sign-in'), 409, 'conflict');
  assertProblem(await client.send('DELETE', `/revocations/${id}`), 404, 'not_found');
  assert.equal((await client.send('GET', '/whoami')).status, 200);
});

test('only an admin can delete a pillar that controls Salt', async () => {
  const { pid } = await post('/pillars', { tgt_type: 'root', name: 'schedule', value: {} });
  const response = await remove(`/pillars/${pid}`, await world.createClient(['editor']));
  assertProblem(response, 403, 'forbidden');
  assert.match(String(toPlainBody(response).detail), /pillar:salt-control/u);
  assert.equal((await remove(`/pillars/${pid}`)).status, 204);
});

test("deleting a template leaves other templates' defaults alone", async () => {
  for (const id of ['old', 'kept']) {
    await post('/tasks/templates', { id, name: id, schema: true });
    await sendPlain(world.admin, 'PUT', `/tasks/template/${id}/defaults`, {
      pillars: [{ name: 'a', value: id }],
    });
  }
  assert.equal((await remove('/tasks/templates/old')).status, 204);
  const { items } = toPlainBody(await world.admin.call('GET', '/tasks/template/kept/defaults'));
  assert.deepEqual(
    (items as { value: string }[]).map(({ value }) => value),
    ['kept'],
  );
});

test('deleting a subscription that does not exist leaves the service unchanged', async () => {
  const { etag } = await post('/services', { id: 'quiet', types: [] });
  assertProblem(await remove('/services/quiet/subscription'), 404, 'not_found');
  assert.equal((await world.admin.call('GET', '/services/quiet')).headers.get('etag'), etag);
});

test('a new bootstrap token ends the old one, even if a process starts with the old file again', async () => {
  const starts: Parameters<typeof inProcess>[0][] = [];
  const running = new AsyncDisposableStack();
  await using site = await startApiWorld({
    async start(options) {
      starts.push(options);
      const service = running.use(await inProcess(options));
      return Object.create(service, { [Symbol.asyncDispose]: { value: () => running.disposeAsync() } });
    },
  });
  const namesake = await site.createToken(['admin'], 'bootstrap-admin');
  await running.disposeAsync();
  const renewed = `col_renewed0_${'a'.repeat(43)}`;
  const bus = await site.bus.connectAs('pillar-api');
  for (const token of [renewed, site.adminToken]) {
    await writeFile(path.join(site.dir, 'bootstrap-token'), token);
    await using services = new AsyncDisposableStack();
    let url = '';
    for (const options of starts) url = services.use(await inProcess(options)).url;
    const createToken = (admin: string) =>
      sendPlain(createApiClient(url, admin), 'POST', '/tokens', { sub: 'x', roles: ['admin'] });
    await waitFor('the new token', async () => (await createToken(renewed)).status === 201, {
      limitMs: 60_000,
    });
    assertProblem(await createToken(site.adminToken), 401, 'unauthorized');
    assert.equal((await createToken(namesake.token)).status, 201);
    const [, tokenId = ''] = site.adminToken.split('_');
    const sign = createGrantSigner({ token: site.adminToken, tokenId, sub: 'bootstrap-admin' });
    const request = await sign(kmsDeleteGrantKey, { token_id: namesake.id });
    await assert.rejects(bus.request(kmsDeleteGrantKey, request, startCall(30_000)), {
      code: 'unauthorized',
    });
  }
});
