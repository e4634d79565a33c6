import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { decode, zCloudEvent } from '@colonnade/contracts';
import type { ApiClientResponse } from '@colonnade/embedded';
import {
  type ApiWorld,
  assertProblem,
  readAuditRecords,
  readStream,
  requireEtag,
  sendPlain,
  startApiWorld,
  toPlainBody,
} from '@colonnade/test-support/pillar-api/harness';
import { findSecretLeaks, scanFolderForSecrets } from '@colonnade/test-support/secret-leaks';
import { waitFor } from '@colonnade/test-support/wait-for';
import { toPlain } from '@colonnade/value';

describe('converting between plain and secret', () => {
  let world: ApiWorld;

  before(async () => {
    world = await startApiWorld({ env: { LOG_LEVEL: 'trace' } });
  });
  after(() => world[Symbol.asyncDispose]());

  const create = (name: string, value: unknown, isSecret = false) =>
    sendPlain(world.admin, 'POST', '/pillars', { tgt_type: 'root', name, value, is_secret: isSecret });
  const postAction = (pid: unknown, action: string, etag?: string, client = world.admin) =>
    client.send(
      'POST',
      `/pillars/${pid}/${action}`,
      undefined,
      etag === undefined ? {} : { 'if-match': etag },
    );
  const getPid = (response: ApiClientResponse) => toPlainBody(response).pid;
  const fetchHistory = async (pid: unknown) => {
    const { items } = toPlainBody(await world.admin.send('GET', `/pillars/${pid}/versions`));
    return (items as Record<string, unknown>[]).map(({ op, value, purged }) => [op, value, purged]);
  };
  const put = (pid: unknown, value: unknown, etag: string) =>
    sendPlain(world.admin, 'PUT', `/pillars/${pid}`, { value }, { 'if-match': etag });

  test('sealing a plain pillar leaves no trace of its values in the store, logs, events or audit records', async () => {
    const exposed = ['exposed-at-first-0001', 'exposed-later-000002'];
    const created = await create('was-plain', { password: exposed[0] });
    const changed = await put(getPid(created), exposed[1], requireEtag(created));
    const editor = await world.createClient(['editor']);
    const sealed = await postAction(getPid(created), 'seal', requireEtag(changed), editor);
    assert.deepEqual(
      [sealed.status, toPlainBody(sealed).value, toPlainBody(sealed).is_secret],
      [200, '*******', true],
      JSON.stringify(toPlainBody(sealed)),
    );
    const files = await scanFolderForSecrets(world.dir, exposed);
    assert.ok(files.files >= 4);
    assert.deepEqual(files.leaks, []);
    assert.deepEqual(await fetchHistory(getPid(created)), [
      ['create', null, true],
      ['update', null, true],
      ['update', '*******', false],
    ]);
    assert.equal(toPlainBody(await postAction(getPid(created), 'reveal')).value, exposed[1]);
    const fetched = await world.admin.send('GET', `/pillars/${getPid(created)}`);
    assert.equal(requireEtag(fetched), requireEtag(sealed));
    await waitFor('its event', async () => {
      const events = (await readStream(world.bus, 'EVENTS')).map((message) =>
        decode(zCloudEvent, message.data),
      );
      const last = events.filter((event) => event.subject === `/pillars/${getPid(created)}`).at(-1);
      return (toPlain(last?.data ?? null) as { is_secret?: boolean }).is_secret === true;
    });
    for (const stream of ['EVENTS', 'AUDIT']) {
      const messages = await readStream(world.bus, stream);
      assert.deepEqual(
        messages.flatMap((message) => findSecretLeaks(stream, message.data, exposed)),
        [],
      );
    }
  });

  test('unsealing needs both reveal and write permission, and is audited before it happens', async () => {
    const created = await create('was-secret', { a: [1, 'x'] }, true);
    const pid = getPid(created);
    for (const roles of [['editor'], ['secret-reader']]) {
      assertProblem(
        await postAction(pid, 'unseal', requireEtag(created), await world.createClient(roles)),
        403,
        'forbidden',
      );
    }
    const revealingEditor = await world.createClient(['editor', 'secret-reader'], 'bea');
    const unsealed = await postAction(pid, 'unseal', requireEtag(created), revealingEditor);
    assert.deepEqual(
      [unsealed.status, toPlainBody(unsealed).value, toPlainBody(unsealed).is_secret],
      [200, { a: [1, 'x'] }, false],
    );
    assert.deepEqual(await fetchHistory(pid), [
      ['create', '*******', false],
      ['update', { a: [1, 'x'] }, false],
    ]);
    const records = (await readAuditRecords(world.bus)).filter(
      (record) => record.auditID === unsealed.headers.get('audit-id'),
    );
    assert.deepEqual(
      records.map(({ stage, user, objectRef }) => [stage, user.username, objectRef?.subresource]),
      [
        ['RequestReceived', 'bea', 'unseal'],
        ['ResponseComplete', 'bea', 'unseal'],
      ],
    );
  });

  test('PUT on a secret suggests an alternative that works', async () => {
    const created = await create('rotated', 'old', true);
    const pid = getPid(created);
    const refused = await put(pid, 'new', requireEtag(created));
    assertProblem(refused, 409, 'secret_immutable');
    assert.ok(String(toPlainBody(refused).detail).includes(`POST /pillars/${pid}/replace`));
    const headers = { 'if-match': requireEtag(created) };
    const replaced = await sendPlain(
      world.admin,
      'POST',
      `/pillars/${pid}/replace`,
      { value: 'new' },
      headers,
    );
    assert.equal(replaced.status, 200);
    assert.equal(toPlainBody(await postAction(pid, 'reveal')).value, 'new');
  });

  test('fails without If-Match, with a stale ETag, when repeated, or for a missing pillar', async () => {
    const created = await create('steady', 1);
    const pid = getPid(created);
    assertProblem(await postAction(pid, 'seal'), 428, 'precondition_required');
    assertProblem(await postAction(pid, 'unseal'), 428, 'precondition_required');
    assertProblem(await postAction(pid, 'unseal', requireEtag(created)), 409, 'conflict');
    const sealed = await postAction(pid, 'seal', requireEtag(created));
    assertProblem(await postAction(pid, 'seal', requireEtag(created)), 412, 'precondition_failed');
    assertProblem(await postAction(pid, 'seal', requireEtag(sealed)), 409, 'conflict');
    assertProblem(await postAction('nothing', 'seal', '*'), 404, 'not_found');
    const rivals = await Promise.all([1, 2, 3].map(() => postAction(pid, 'unseal', requireEtag(sealed))));
    assert.deepEqual(rivals.map(({ status }) => status).sort(), [200, 412, 412]);
    const control = await create('schedule', 1);
    const editor = await world.createClient(['editor']);
    assertProblem(await postAction(getPid(control), 'seal', requireEtag(control), editor), 403, 'forbidden');
  });

  test('an admin can purge the history of a deleted pillar', async () => {
    const exposed = 'exposed-and-deleted-03';
    const created = await create('mistake', exposed);
    const pid = getPid(created);
    await world.admin.send('DELETE', `/pillars/${pid}`, undefined, { 'if-match': requireEtag(created) });
    assert.equal((await create('mistake', exposed, true)).status, 201);
    assert.ok((await scanFolderForSecrets(world.dir, [exposed])).leaks.length > 0);
    assertProblem(
      await postAction(pid, 'purge-history', undefined, await world.createClient(['editor'])),
      403,
      'forbidden',
    );
    const purged = await postAction(pid, 'purge-history');
    assert.equal(purged.status, 204);
    assert.deepEqual((await scanFolderForSecrets(world.dir, [exposed])).leaks, []);
    assert.deepEqual(await fetchHistory(pid), [
      ['create', null, true],
      ['delete', null, true],
    ]);
    assertProblem(await postAction('nothing', 'purge-history'), 404, 'not_found');
    const records = (await readAuditRecords(world.bus)).filter(
      (record) => record.auditID === purged.headers.get('audit-id'),
    );
    assert.deepEqual(
      records.map(({ objectRef, responseStatus }) => [objectRef?.name, responseStatus?.code]),
      [
        [pid, undefined],
        [pid, 204],
      ],
    );
  });
});
