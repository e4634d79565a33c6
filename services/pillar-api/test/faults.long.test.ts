import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { after, before, describe, test } from 'node:test';
import { kmsRevokeIdentity, kmsSeal } from '@colonnade/contracts';
import { openSqliteReader } from '@colonnade/estate-store';
import {
  type ApiWorld,
  assertProblem,
  sendPlain,
  startApiWorld,
  toPlainBody,
} from '@colonnade/test-support/pillar-api/harness';
import { resizeStream } from '@colonnade/test-support/streams';
import { waitFor } from '@colonnade/test-support/wait-for';

const SECRET = 'fail-closed-secret';
const MIB = 1024 * 1024;

describe('when a dependency is down, nothing is revealed or changed', () => {
  let world: ApiWorld;
  let pid: unknown;

  before(async () => {
    world = await startApiWorld({ env: { OUTBOX_MAX_AGE_MS: '1000' } });
    const created = await createSecret('kept');
    assert.equal(created.status, 201);
    pid = toPlainBody(created).pid;
  });
  after(() => world[Symbol.asyncDispose]());

  const createSecret = (name: string) =>
    sendPlain(world.admin, 'POST', '/pillars', { tgt_type: 'root', name, value: SECRET, is_secret: true });
  const createPlain = (name: string) =>
    sendPlain(world.admin, 'POST', '/pillars', { tgt_type: 'root', name, value: 1 });
  const reveal = () => world.admin.send('POST', `/pillars/${pid}/reveal`);
  const fetchReadyStatus = async () => (await fetch(new URL('/readyz', world.api.url))).status;
  const readTick = async () => {
    await using reader = await openSqliteReader({ path: world.storePath });
    const emptyQuery = { since: undefined, scopes: [], collections: false, masters: [], minions: [] };
    return (await reader.snapshot(emptyQuery)).clock.tick;
  };
  const resizeAuditStream = async (bytes: number) =>
    resizeStream(await world.bus.connectObserver(), 'AUDIT', bytes);

  /**
   * Stops crypto-kms.
   * @returns a function that waits for a request to this endpoint
   */
  const stopKms = async ({ subject }: { subject: string }) => {
    const observer = await world.bus.connectObserver();
    const requests = observer.subscribe(subject);
    await observer.flush();
    await world.kms.kill('SIGSTOP');
    return () => waitFor(`a request on ${subject}`, () => requests.getReceived() > 0);
  };

  test('without crypto-kms, secrets, tokens and keys return 503 and everything else keeps working', async () => {
    const { id } = await world.createToken(['secret-reader']);
    await world.kms.kill('SIGKILL');
    const before = await readTick();
    for (const response of [
      await createSecret('unsealed'),
      await reveal(),
      await sendPlain(world.admin, 'POST', '/tokens', { sub: 'x', roles: ['admin'] }),
      await sendPlain(world.admin, 'POST', '/masters', { id: 'm1' }),
      await world.admin.send('DELETE', `/tokens/${id}`),
    ]) {
      assertProblem(response, 503, 'kms_unavailable');
      assert.ok(response.headers.get('retry-after'));
      assert.ok(!JSON.stringify(toPlainBody(response)).includes(SECRET));
    }
    assert.equal(await readTick(), before);
    assert.equal((await createPlain('meanwhile')).status, 201);
    assert.equal(
      (await sendPlain(world.admin, 'POST', '/tokens', { sub: 'x', roles: ['viewer'] })).status,
      201,
    );
    await world.kms.restart();
    await waitFor('the KMS to be back', async () => (await reveal()).status === 200);
  });

  test('when AUDIT is full, audited requests are rejected before they take effect', async () => {
    await resizeAuditStream(1);
    const before = await readTick();
    const viewer = await world.admin.send('GET', '/masters');
    assert.equal(viewer.status, 200);
    const denied = await fetch(new URL('/masters', world.api.url));
    assert.equal(denied.status, 503);
    for (const response of [
      await reveal(),
      await createPlain('unrecorded'),
      await createSecret('unrecorded'),
      await sendPlain(world.admin, 'POST', '/pillars?propose=true', {
        tgt_type: 'root',
        name: 'x',
        value: 1,
      }),
      await createSecret('kept'),
      await world.admin.send('GET', '/tokens'),
    ]) {
      assertProblem(response, 503, 'audit_unavailable');
      assert.ok(!JSON.stringify(toPlainBody(response)).includes(SECRET));
      assert.equal(response.headers.get('location'), null);
    }
    assert.equal(await readTick(), before);
    await resizeAuditStream(16 * MIB);
    assert.equal(toPlainBody(await reveal()).value, SECRET);
  });

  test('a write that starts early does not commit while its record hangs', async () => {
    const before = await readTick();
    await world.bus.nats.kill('SIGSTOP');
    try {
      assertProblem(await createPlain('hanging'), 503, 'audit_unavailable');
    } finally {
      await world.bus.nats.kill('SIGCONT');
    }
    assert.equal(await readTick(), before);
    await waitFor('NATS to be back', async () => (await reveal()).status === 200);
  });

  test('without NATS, reads keep working, everything else is rejected, and readiness fails', async () => {
    await world.bus.nats.kill('SIGKILL');
    await waitFor('readiness to end', async () => (await fetchReadyStatus()) === 503);
    const before = await readTick();
    for (const response of [await reveal(), await createPlain('offline'), await createSecret('offline')]) {
      assertProblem(response, 503, 'audit_unavailable');
      assert.equal(response.headers.get('retry-after'), '1');
      assert.ok(!JSON.stringify(toPlainBody(response)).includes(SECRET));
    }
    assert.equal(await readTick(), before);
    assert.equal((await world.admin.send('GET', `/pillars/${pid}`)).status, 200);
    assert.equal((await fetch(new URL('/healthz', world.api.url))).status, 200);
    await world.bus.nats.restart();
    await waitFor(
      'everything to be back',
      async () => (await reveal()).status === 200 && (await fetchReadyStatus()) === 200,
    );
  });

  test('readiness fails and names NATS when it hangs behind an open connection', async () => {
    await world.bus.nats.kill('SIGSTOP');
    try {
      await waitFor('readiness to name NATS', async () => {
        const text = await (await fetch(new URL('/readyz', world.api.url))).text();
        return text.includes('NATS does not answer within');
      });
    } finally {
      await world.bus.nats.kill('SIGCONT');
    }
    await waitFor('readiness', async () => (await fetchReadyStatus()) === 200);
  });

  test('events that cannot be published wait and show in /readyz, but the process stays reachable', async () => {
    const hasBacklog = async () =>
      (await (await fetch(new URL('/readyz', world.api.url))).text()).includes('"outbox","ok":false');
    const observer = await world.bus.connectObserver();
    await resizeStream(observer, 'EVENTS', 1);
    assert.equal((await createPlain('waiting')).status, 201);
    await waitFor('the backlog to show', hasBacklog);
    assert.equal(await fetchReadyStatus(), 200);
    await resizeStream(observer, 'EVENTS', 16 * MIB);
    await waitFor('the backlog to be gone', async () => !(await hasBacklog()));
  });

  test('registering a minion while its master is being deleted causes a 409 that mentions the revoked tokens', async () => {
    const created = await sendPlain(world.admin, 'POST', '/masters', { id: 'leaving' });
    const waitForRequest = await stopKms(kmsRevokeIdentity);
    const headers = { 'if-match': created.headers.get('etag') ?? '' };
    const pendingResponse = world.admin.send('DELETE', '/masters/leaving', undefined, headers);
    await waitForRequest();
    const minion = { collections: [] };
    const ifNoneMatch = { 'if-none-match': '*' };
    const put = await sendPlain(world.admin, 'PUT', '/masters/leaving/minions/late', minion, ifNoneMatch);
    await world.kms.kill('SIGCONT');
    assert.equal(put.status, 201);
    const response = await pendingResponse;
    assertProblem(response, 409, 'conflict');
    assert.match(String(toPlainBody(response).detail), /tokens were revoked.*POST \/masters/u);
  });

  test('changing a service while it is being deleted causes a 409 that mentions the revoked enrollments', async () => {
    await sendPlain(world.admin, 'POST', '/services', { id: 'leaving', types: [] });
    await world.admin.call('POST', '/services/leaving/enrolments');
    const waitForRequest = await stopKms(kmsRevokeIdentity);
    const headers = { 'if-match': '*' };
    const pendingResponse = world.admin.send('DELETE', '/services/leaving', undefined, headers);
    await waitForRequest();
    const put = await sendPlain(
      world.admin,
      'PUT',
      '/services/leaving',
      { types: [{ type: 'sold' }] },
      headers,
    );
    await world.kms.kill('SIGCONT');
    assert.equal(put.status, 200);
    const response = await pendingResponse;
    assertProblem(response, 409, 'conflict');
    assert.match(String(toPlainBody(response).detail), /enrollments were revoked/u);
    assert.equal((await world.admin.send('GET', '/services/leaving')).status, 200);
  });

  test('requests in flight at SIGTERM are completed', async () => {
    const waitForRequest = await stopKms(kmsSeal);
    const pendingResponse = createSecret('last');
    await waitForRequest();
    const exited = world.api.kill('SIGTERM');
    await world.kms.kill('SIGCONT');
    assert.equal((await pendingResponse).status, 201);
    await exited;
    assert.match(await readFile(world.api.logFile, 'utf8'), /"msg":"stopped".*\n$/u, 'it was ended by force');
    await world.api.restart();
    assert.equal(
      (await world.admin.send('GET', `/pillars/${toPlainBody(await pendingResponse).pid}`)).status,
      200,
    );
  });

  test('without a KEK, saving a secret returns 500 PillarEncryptionKeyNotConfigured', async () => {
    await using isolatedWorld = await startApiWorld({
      kmsEnv: { PILLARS_KEK_B64: '', KMS_ROOT_KEY_B64: '' },
    });
    const response = await sendPlain(isolatedWorld.admin, 'POST', '/pillars', {
      tgt_type: 'root',
      name: 's',
      value: SECRET,
      is_secret: true,
    });
    assertProblem(response, 500, 'key_not_configured');
    assert.equal(toPlainBody(response).title, 'PillarEncryptionKeyNotConfigured');
  });
});
