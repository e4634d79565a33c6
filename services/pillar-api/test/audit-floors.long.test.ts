import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { AUDIT_STREAM, auditSubject, decodeAuditMessage } from '@colonnade/contracts';
import {
  type ApiWorld,
  readAuditRecords,
  readStream,
  requireEtag,
  sendPlain,
  startApiWorld,
  toPlainBody,
} from '@colonnade/test-support/pillar-api/harness';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';

const SILENT_POLICY = `
apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived, ResponseStarted, ResponseComplete, Panic]
rules:
- level: None
`;

describe('with a policy that records nothing', () => {
  let world: ApiWorld;
  const dir = tempDir('audit-floors');
  let requestCount = 0;

  before(async () => {
    const file = path.join((await dir).path, 'policy.yaml');
    await writeFile(file, SILENT_POLICY);
    world = await startApiWorld({ env: { AUDIT_POLICY_FILE: file }, kmsEnv: { AUDIT_POLICY_FILE: file } });
  });
  after(async () => {
    await world[Symbol.asyncDispose]();
    await (await dir)[Symbol.asyncDispose]();
  });

  /** Sends a request and finds both of its audit records. */
  async function sendAudited(
    method: string,
    url: string,
    body?: object,
    headers: Record<string, string> = {},
  ): Promise<Awaited<ReturnType<typeof sendPlain>>> {
    requestCount += 1;
    const id = `floor-${requestCount}`;
    const response = await sendPlain(world.admin, method, url, body, { ...headers, 'audit-id': id });
    const records = (await readAuditRecords(world.bus)).filter(({ auditID }) => auditID === id);
    assert.deepEqual(
      records.map(({ stage, level, user, annotations }) => [
        stage,
        level,
        user.username,
        annotations?.['colonnade/floor'],
      ]),
      [
        ['RequestReceived', 'Metadata', 'bootstrap-admin', 'true'],
        ['ResponseComplete', 'Metadata', 'bootstrap-admin', 'true'],
      ],
      `${method} ${url}: ${response.status} ${JSON.stringify(toPlainBody(response))}`,
    );
    return response;
  }

  test('creating, replacing or deleting a secret is still audited', async () => {
    const secret = { name: 's', value: 'x', is_secret: true };
    const created = await sendAudited('POST', '/pillars', { tgt_type: 'root', ...secret });
    const url = `/pillars/${toPlainBody(created).pid}`;
    await sendAudited('PUT', url, { value: 'y' }, { 'if-match': requireEtag(created) });
    await sendAudited('DELETE', url, undefined, { 'if-match': requireEtag(created) });
    await sendPlain(world.admin, 'POST', '/collections', { id: 'c', name: 'c' });
    const schema = { type: 'object', properties: { s: { type: 'string' } } };
    const template = { id: 't', name: 't', schema };
    const response = await sendPlain(world.admin, 'POST', '/tasks/templates', template);
    assert.equal(response.status, 201, JSON.stringify(toPlainBody(response)));
    await sendAudited('PUT', '/tasks/template/t/defaults', { pillars: [secret] });
    const task = await sendAudited('POST', '/tasks', { tpl_id: 't', collections: ['c'], pillars: [secret] });
    assert.equal(task.status, 201, JSON.stringify(toPlainBody(task)));
    const ifMatch = { 'if-match': requireEtag(task) };
    await sendAudited('DELETE', `/tasks/${toPlainBody(task).id}`, undefined, ifMatch);
    await sendAudited('DELETE', '/tasks/templates/t', undefined, { 'if-match': requireEtag(response) });
  });

  test("a forbidden reveal is still audited under the pillar's name, which the caller does not learn", async () => {
    const secret = { tgt_type: 'root', name: 'not_for_viewers', value: 'x', is_secret: true };
    const { pid } = toPlainBody(await sendPlain(world.admin, 'POST', '/pillars', secret));
    const viewer = await world.createClient(['viewer'], 'vera');
    const reveal = (id: unknown) => sendPlain(viewer, 'POST', `/pillars/${id}/reveal`);
    const existingResponse = await reveal(pid);
    const missingResponse = await reveal('0198f2d4-1c57-7b1e-9d6c-0a7c1f0f8a11');
    assert.equal(existingResponse.status, 403);
    assert.deepEqual(
      { ...toPlainBody(existingResponse), instance: '' },
      { ...toPlainBody(missingResponse), instance: '' },
    );
    const records = (await readAuditRecords(world.bus)).filter(({ user }) => user.username === 'vera');
    const record = records.find(({ objectRef }) => objectRef?.uid === pid);
    assert.deepEqual([record?.objectRef?.name, record?.responseStatus?.code], [secret.name, 403]);
  });

  test('changes to masters and minions are still audited', async () => {
    for (const [method, url] of [
      ['PUT', '/masters/m'],
      ['PUT', '/masters/m/minions/i'],
      ['DELETE', '/masters/m/minions/i'],
      ['PATCH', '/collections/c'],
      ['DELETE', '/collections/c'],
      ['PUT', '/collections/c/rule'],
      ['DELETE', '/collections/c/rule'],
      ['POST', '/inventories'],
      ['POST', '/services'],
      ['PUT', '/services/s'],
      ['DELETE', '/services/s'],
    ] as const) {
      await sendAudited(method, url, method === 'DELETE' ? undefined : {});
    }
  });

  test('creating an owner, placing a secret and running code are still audited', async () => {
    const created = await sendAudited('POST', '/collections', { id: 'mine', name: 'mine' });
    assert.equal(created.status, 201, JSON.stringify(toPlainBody(created)));
    const template = await sendAudited('POST', '/tasks/templates', { id: 'u', name: 'u', schema: true });
    assert.equal(template.status, 201, JSON.stringify(toPlainBody(template)));
    const ifMatch = { 'if-match': requireEtag(template) };
    await sendAudited('PUT', '/tasks/templates/u', { name: 'v', schema: true }, ifMatch);
    await sendAudited('POST', '/generations', { all: true });
    await sendAudited('POST', '/hooks/policy-generation-started/run', { dry_run: true });
  });

  test("crypto-kms's audit record names the user for whom it encrypted", async () => {
    const user = 'jürgen %0a';
    const client = await world.createClient(['editor'], user);
    const body = { tgt_type: 'root', name: 'mine', outline: { pin: { '!secret': 'x' } } };
    const created = await sendPlain(client, 'POST', '/pillars', body, { 'audit-id': 'sealed-for' });
    assert.equal(created.status, 201, JSON.stringify(toPlainBody(created)));
    const sealRecord = await waitFor('the record of the key service', async () =>
      (await readStream(world.bus, AUDIT_STREAM))
        .filter(({ subject }) => subject === auditSubject('crypto-kms'))
        .flatMap(({ data }) => [...decodeAuditMessage(data)])
        .find(({ verb, auditID }) => verb === 'seal' && auditID === 'sealed-for'),
    );
    assert.equal(sealRecord.user.username, 'pillar-api');
    assert.equal(sealRecord.annotations?.['colonnade/on-behalf-of'], user);
  });
});
