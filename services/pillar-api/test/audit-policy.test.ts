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
import { findSecretLeaks } from '@colonnade/test-support/secret-leaks';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';

const POLICY = `
apiVersion: audit.k8s.io/v1
kind: Policy
rules:
- level: None
  nonResourceURLs: ["/healthz", "/readyz"]
- level: None
  resources: [{group: colonnade, resources: [masters, pillars/import, pillars/export]}]
- level: RequestResponse
`;
const SECRETS = [
  'stored-secret-0123',
  'refused-secret-4567',
  'refused-create-89ab',
  'unsealed-secret-cdef',
] as const;

describe('with a policy that asks for every body', () => {
  let world: ApiWorld;
  let pid = '';
  const issuedSecrets: string[] = [];
  const dir = tempDir('audit-policy');

  before(async () => {
    const file = path.join((await dir).path, 'policy.yaml');
    await writeFile(file, POLICY);
    world = await startApiWorld({ env: { AUDIT_POLICY_FILE: file } });
    const { admin } = world;
    await sendPlain(admin, 'POST', '/collections', { id: 'c1', name: 'one' });
    const target = { tgt_type: 'collection', collection_id: 'c1' };
    const secret = { ...target, name: 'password', value: SECRETS[0], is_secret: true };
    const created = await sendPlain(admin, 'POST', '/pillars', secret);
    pid = String(toPlainBody(created).pid);
    const ifMatch = { 'if-match': requireEtag(created) };
    assert.equal(
      (await sendPlain(admin, 'PUT', `/pillars/${pid}`, { value: SECRETS[1] }, ifMatch)).status,
      409,
    );
    await sendPlain(admin, 'POST', '/pillars', { ...secret, unknown: 1 });
    const duplicate = { ...target, name: 'password', value: SECRETS[2] };
    assert.equal((await sendPlain(admin, 'POST', '/pillars', duplicate)).status, 409);
    const secretToUnseal = await sendPlain(admin, 'POST', '/pillars', {
      ...secret,
      name: 'former',
      value: SECRETS[3],
    });
    const unseal = `/pillars/${toPlainBody(secretToUnseal).pid}/unseal`;
    const unsealResponse = await sendPlain(admin, 'POST', unseal, undefined, {
      'if-match': requireEtag(secretToUnseal),
    });
    assert.equal(toPlainBody(unsealResponse).value, SECRETS[3]);
    assert.equal(toPlainBody(await admin.send('POST', `/pillars/${pid}/reveal`)).value, SECRETS[0]);
    const token = toPlainBody(await sendPlain(admin, 'POST', '/tokens', { sub: 'x', roles: ['viewer'] }));
    const master = toPlainBody(await sendPlain(admin, 'POST', '/masters', { id: 'm1' }));
    const { token: masterToken, bridge } = master as never as {
      token: { token: string };
      bridge: { redis_password: string };
    };
    issuedSecrets.push(
      String(token.token).split('_').slice(2).join('_'),
      masterToken.token,
      bridge.redis_password,
    );
    await sendPlain(admin, 'POST', '/pillars', { tgt_type: 'root', name: 'open', value: 'plain-value' });
    await admin.send('GET', '/masters');
    await admin.send('GET', `/pillars/${pid}`);
    await fetch(new URL('/healthz', world.api.url));
    const authorization = `Bearer ${world.adminToken}`;
    const text = await (
      await fetch(new URL('/export', world.api.url), { headers: { authorization } })
    ).text();
    assert.match(text, /\$enc/u);
    const headers = { authorization, 'content-type': 'application/yaml' };
    const url = new URL('/import?dry_run=true', world.api.url);
    assert.equal((await fetch(url, { method: 'POST', headers, body: text })).status, 200);
    // The record of a read is stored in the background.
    const isRead = async () =>
      (await readAuditRecords(world.bus)).some(
        (record) =>
          record.verb === 'get' && record.objectRef?.uid === pid && record.stage.endsWith('Complete'),
      );
    await waitFor('the last record', isRead);
  });
  after(async () => {
    await world[Symbol.asyncDispose]();
    await (await dir)[Symbol.asyncDispose]();
  });

  test('no record contains a secret', async () => {
    const records = await readAuditRecords(world.bus);
    const text = JSON.stringify(records, (_, value) => (typeof value === 'bigint' ? String(value) : value));
    assert.ok(issuedSecrets.every((secret) => secret.length > 20));
    assert.deepEqual(findSecretLeaks('AUDIT', Buffer.from(text), [...SECRETS, ...issuedSecrets]), []);
    assert.ok(text.includes('plain-value'), 'the plain value is there');
    assert.ok(
      records.some(
        (record) => record.responseObject !== undefined && record.objectRef?.subresource === 'reveal',
      ),
    );
  });

  test('a pillar is identified by its target and name, however it was requested', async () => {
    const pillarRecords = (await readAuditRecords(world.bus)).filter(
      (record) => record.objectRef?.resource === 'pillars',
    );
    const refs = pillarRecords
      .filter((record) => record.objectRef?.name === 'password')
      .map((record) => record.objectRef);
    assert.ok(refs.length >= 8);
    assert.ok(refs.every((ref) => ref?.namespace === 'collection:c1' && ref.apiGroup === 'colonnade'));
    assert.ok(refs.some((ref) => ref?.uid === pid && ref.subresource === 'reveal'));
  });

  test("the policy's omissions are honored, except for creating a master", async () => {
    const records = await readAuditRecords(world.bus);
    assert.ok(!records.some((record) => record.requestURI === '/healthz'));
    const masterRecords = records.filter((record) => record.objectRef?.resource === 'masters');
    assert.deepEqual(
      masterRecords.map((record) => [record.verb, record.level, record.stage]),
      [
        ['create', 'Metadata', 'RequestReceived'],
        ['create', 'Metadata', 'ResponseComplete'],
      ],
    );
  });

  test('imports and exports are always recorded at both stages, without their bodies', async () => {
    const records = (await readAuditRecords(world.bus)).filter(({ objectRef }) =>
      /^(?:im|ex)port$/u.test(objectRef?.subresource ?? ''),
    );
    assert.deepEqual(
      records.map((record) => [
        record.verb,
        record.objectRef?.subresource,
        record.level,
        record.stage,
        record.annotations?.['colonnade/floor'],
      ]),
      [
        ['get', 'export', 'Metadata', 'RequestReceived', 'true'],
        ['get', 'export', 'Metadata', 'ResponseComplete', 'true'],
        ['create', 'import', 'Metadata', 'RequestReceived', 'true'],
        ['create', 'import', 'Metadata', 'ResponseComplete', 'true'],
      ],
    );
    assert.ok(
      records.every((record) => record.requestObject === undefined && record.responseObject === undefined),
    );
  });

  test("the KMS's records carry the request's Audit-ID, the user and the resource", async () => {
    const [revealRecord] = (await readAuditRecords(world.bus)).filter(
      (record) => record.objectRef?.subresource === 'reveal',
    );
    const kmsRecords = (await readStream(world.bus, AUDIT_STREAM))
      .filter(({ subject }) => subject === auditSubject('crypto-kms'))
      .flatMap(({ data }) => [...decodeAuditMessage(data)]);
    const kmsReveals = kmsRecords.filter(
      ({ verb, objectRef }) => verb === 'reveal' && objectRef?.name === 'password',
    );
    assert.deepEqual(
      kmsReveals.map(({ auditID, user, objectRef }) => [auditID, user.username, objectRef?.name]),
      [[revealRecord?.auditID, 'bootstrap-admin', 'password']],
    );
  });

  test('a repeated Audit-ID loses no KMS records either', async () => {
    const before = (await readStream(world.bus, AUDIT_STREAM)).length;
    for (let i = 0; i < 3; i += 1) {
      const response = await world.admin.send('POST', `/pillars/${pid}/reveal`, undefined, {
        'audit-id': 'again',
      });
      assert.equal(response.headers.get('audit-id'), 'again');
    }
    const added = (await readStream(world.bus, AUDIT_STREAM))
      .slice(before)
      .flatMap(({ data }) => [...decodeAuditMessage(data)]);
    assert.equal(added.filter(({ verb, auditID }) => verb === 'reveal' && auditID === 'again').length, 3);
  });
});
