import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, test } from 'node:test';
import { createApiClient } from '@colonnade/embedded';
import { openSqliteStore } from '@colonnade/estate-store';
import {
  type ApiWorld,
  assertProblem,
  readAuditRecords,
  sendPlain,
  startApiWorld,
  toPlainBody,
} from '@colonnade/test-support/pillar-api/harness';
import { waitFor } from '@colonnade/test-support/wait-for';
import { decodeJwt, decodeProtectedHeader, importJWK, type JWK, SignJWT } from 'jose';
import { inProcess } from './in-process.ts';

type Version = {
  name: string;
  purpose: string;
  version: number;
  kid: string;
  state: string;
  opens: boolean;
};

/** A new key takes seconds to activate and each check is a request, so poll slowly. */
const SLOW_POLL = { everyMs: 500 };

let world: ApiWorld;
before(async () => {
  world = await startApiWorld({
    start: inProcess,
    env: { REWRAP_RUN_MS: '0' },
    kmsEnv: { KMS_KEY_PREPUBLISH_S: '5', KMS_KEY_UNDO_S: '3600' },
  });
  await post('/masters', { id: 'm1' });
  const ifNoneMatch = { 'if-none-match': '*' };
  await sendPlain(world.admin, 'PUT', '/masters/m1/minions/web-1', { collections: [] }, ifNoneMatch);
  await post('/tasks/templates', { id: 'deploy', name: 'deploy', schema: { type: 'object' } });
});
after(() => world[Symbol.asyncDispose]());

const post = (url: string, body?: object) => sendPlain(world.admin, 'POST', url, body);
const fetchVersions = async (key = 'identity') =>
  (toPlainBody(await world.admin.call('GET', '/keys')).items as Version[]).filter(({ name }) => name === key);
const fetchStates = async () => (await fetchVersions()).map(({ kid, state, opens }) => [kid, state, opens]);

async function createIdentity(): Promise<string> {
  const minions = [{ master: 'm1', minion_id: 'web-1' }];
  const task = toPlainBody(await post('/tasks', { tpl_id: 'deploy', minions, pillars: [] }));
  return (task.identity as { token: string } | null)?.token ?? assert.fail(JSON.stringify(task));
}
const getKid = (token: string) => decodeProtectedHeader(token).kid;
const fetchIdentity = (token: string, url = world.api.url) =>
  createApiClient(url, token).send('GET', '/identity');

async function rotateAndWait(key: string): Promise<void> {
  const { version } = toPlainBody(await world.admin.call('POST', `/keys/${key}/rotate`)) as Version;
  await waitFor(
    'the next version to be used',
    async () =>
      (await fetchVersions(key)).some(
        (candidate) => candidate.version === version && candidate.state === 'active',
      ),
    SLOW_POLL,
  );
}

test('is listed with the other key, and its tokens stay valid after a manual rotation', async () => {
  const before = await createIdentity();
  assert.deepEqual(await fetchStates(), [['identity-v1', 'active', true]]);
  assert.deepEqual(
    [(await fetchVersions())[0]?.purpose, (await fetchVersions('pillars'))[0]?.purpose],
    ['sign', 'seal'],
  );
  const nextVersion = toPlainBody(await world.admin.call('POST', '/keys/identity/rotate')) as Version;
  assert.deepEqual(
    [nextVersion.kid, nextVersion.state, nextVersion.purpose],
    ['identity-v2', 'prepublished', 'sign'],
  );
  assert.equal(getKid(await createIdentity()), getKid(before));
  const after = await waitFor(
    'the next key to sign',
    async () => {
      const token = await createIdentity();
      return getKid(token) === getKid(before) ? undefined : token;
    },
    SLOW_POLL,
  );
  assert.deepEqual(await fetchStates(), [
    ['identity-v1', 'retired', true],
    ['identity-v2', 'active', true],
  ]);
  assert.deepEqual([(await fetchIdentity(before)).status, (await fetchIdentity(after)).status], [200, 200]);
});

test('encrypts no stored values, and only an admin can change it', async () => {
  assertProblem(await post('/keys/identity/rewrap'), 404, 'not_found');
  assertProblem(await world.admin.send('GET', '/keys/identity/rewrap'), 404, 'not_found');
  const editor = await world.createClient(['editor', 'secret-reader'], 'ann');
  assertProblem(await sendPlain(editor, 'POST', '/keys/identity/rotate'), 403, 'forbidden');
  assertProblem(await post('/keys/other/rotate'), 404, 'not_found');
  assert.equal((await fetchVersions()).length, 2);
});

test("barring a version rejects the tokens it signed, and leaves the store's encrypted values unchanged", async () => {
  await rotateAndWait('pillars');
  const [first] = await fetchVersions('pillars');
  assert.equal((await post('/keys/pillars/min-version', { version: 2 })).status, 200);
  assertProblem(await post('/keys/identity/destroy', { version: 1 }), 409, 'conflict');
  assertProblem(await post('/keys/identity/min-version', { version: 9 }), 404, 'not_found');
  const validToken = await createIdentity();
  await rotateAndWait('identity');
  // Make pillar-api read the keys now, so that it still trusts the key that is barred below.
  assert.equal((await fetchIdentity(validToken)).status, 200);
  assert.equal((await post('/keys/identity/min-version', { version: 3 })).status, 200);
  {
    await using store = await openSqliteStore({ path: world.storePath });
    assert.deepEqual(await store.readClosedKids(), [first?.kid]);
  }
  assert.deepEqual(await fetchStates(), [
    ['identity-v1', 'retired', false],
    ['identity-v2', 'retired', false],
    ['identity-v3', 'active', true],
  ]);
  // crypto-kms knows immediately, and pillar-api the next time it reads the keys.
  const renewed = await createApiClient(world.api.url, validToken).send('POST', '/identity/renew');
  assertProblem(renewed, 403, 'kms_refused');
  const isRefused = async () => (await fetchIdentity(validToken)).status === 401;
  await waitFor('pillar-api to know', isRefused, SLOW_POLL);
  assert.equal((await fetchIdentity(await createIdentity())).status, 200);

  assert.equal(
    (toPlainBody(await post('/keys/identity/destroy', { version: 1 })) as Version).state,
    'destroyed',
  );
  assert.equal(
    (toPlainBody(await post('/keys/identity/undestroy', { version: 1 })) as Version).state,
    'retired',
  );
  const changes = (await readAuditRecords(world.bus))
    .filter(({ objectRef }) => objectRef?.resource === 'keys' && objectRef.name?.startsWith('identity'))
    .map(({ objectRef }) => objectRef?.subresource);
  for (const action of ['rotate', 'min-version', 'destroy', 'undestroy'])
    assert.ok(changes.includes(action), action);
});

test('the unencrypted key for master tokens cannot sign identities, and is not published with their keys', async () => {
  const validToken = await createIdentity();
  const file = path.join(world.dir, 'kms', 'identity-key.json');
  const { active, keys } = JSON.parse(await readFile(file, 'utf8')) as {
    active: string;
    keys: (JWK & { kid: string })[];
  };
  const { kid: _, ...jwk } = keys.find(({ kid }) => kid === active) ?? assert.fail('no key');
  const forged = await new SignJWT(decodeJwt(validToken))
    .setProtectedHeader({ ...decodeProtectedHeader(validToken), alg: 'EdDSA', kid: active })
    .sign(await importJWK(jwk, 'EdDSA'));
  assert.equal((await fetchIdentity(validToken)).status, 200);
  assertProblem(await fetchIdentity(forged), 401, 'unauthorized');
  const jwksResponse = await fetch(new URL('/.well-known/jwks.json', world.api.url));
  const kids = ((await jwksResponse.json()) as { keys: { kid: string }[] }).keys.map(({ kid }) => kid);
  assert.ok(kids.length > 0 && !kids.includes(active), String(kids));
});
