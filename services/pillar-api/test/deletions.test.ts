// Tests which records each deletion removes, and which it must keep.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import type { Bus } from '@colonnade/bus';
import { kmsRenewWorkloadToken, startCall } from '@colonnade/contracts';
import { createApiClient } from '@colonnade/embedded';
import {
  type ApiWorld,
  assertProblem,
  sendPlain,
  startApiWorld,
  toPlainBody,
} from '@colonnade/test-support/pillar-api/harness';
import { fromPlain } from '@colonnade/value';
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
