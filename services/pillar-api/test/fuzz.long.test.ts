import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import {
  encodeTree,
  hasEncMarker,
  hasNestedEncMarker,
  kmsSeal,
  rootTarget,
  startCall,
  zEnc,
} from '@colonnade/contracts';
import { createApiClient } from '@colonnade/embedded';
import { arbitraryMutants, assertNoSecretIn, getFuzzOptions } from '@colonnade/test-support/fuzz';
import { arbitraryEncMutants, type EncFields } from '@colonnade/test-support/fuzz-enc';
import { startOidcIssuer } from '@colonnade/test-support/oidc/issuer';
import {
  type ApiWorld,
  sendPlain,
  startApiWorld,
  toPlainBody,
} from '@colonnade/test-support/pillar-api/harness';
import { fc } from '@colonnade/test-support/property';
import { tempDir } from '@colonnade/test-support/temp';
import { parseValue, toPlain, type Value, valuesEqual } from '@colonnade/value';

const SECRET = 'correct horse battery staple';
const AUDIENCE = 'colonnade';
/** Larger headers never reach pillar-api. */
const MAX_HEADER_CHARS = 12_000;

describe('pillar-api with mutated input', () => {
  const resources = new AsyncDisposableStack();
  let world: ApiWorld;
  let issuerToken: string;
  before(async () => {
    const issuer = resources.use(await startOidcIssuer(AUDIENCE));
    const file = path.join(resources.use(await tempDir('roles')).path, 'roles.json');
    await writeFile(file, JSON.stringify([{ group: 'admins', role: 'admin' }]));
    const oidc = { OIDC_ISSUER: issuer.url, OIDC_AUDIENCE: AUDIENCE, OIDC_ROLES_FILE: file };
    world = resources.use(await startApiWorld({ env: { ...oidc, DENIALS_PER_MINUTE: '1000000' } }));
    issuerToken = await issuer.sign({ sub: 'olga', groups: ['admins'] });
    await sendPlain(world.admin, 'POST', '/masters', { id: 'm1' });
    await sendPlain(
      world.admin,
      'PUT',
      '/masters/m1/minions/web-1',
      { collections: [] },
      { 'if-none-match': '*' },
    );
    await sendPlain(world.admin, 'POST', '/tasks/templates', { id: 'deploy', name: 'deploy', schema: {} });
  });
  after(() => resources.disposeAsync());

  const fetchStatus = async (headers: Record<string, string>, route: string) => {
    const [method = '', url = ''] = route.split(' ');
    const response = await fetch(new URL(url, world.api.url), { method, headers });
    return { status: response.status, text: await response.text() };
  };
  const createEnrollment = async () =>
    String(
      toPlainBody(await sendPlain(world.admin, 'POST', '/masters/m1/enrolments', { expires_in_s: 600 }))
        .token,
    );

  /**
   * Asserts that mutated tokens are rejected in both headers. Characters that are not valid in a header are sent as raw
   * bytes.
   */
  async function assertRejectsMutants(genuine: readonly string[], route: string) {
    const name = fc.constantFrom('authorization', 'x-colonnade-token');
    const property = fc.property(arbitraryMutants(genuine), name, async (mutant, header) => {
      const token = toHeaderValue(mutant);
      if (genuine.includes(token) || token.length > MAX_HEADER_CHARS) return;
      const value = header === 'authorization' ? `Bearer ${token}` : token;
      const { status, text } = await fetchStatus({ [header]: value }, route);
      assert.ok(status === 401 || status === 400, `${status} ${text}`);
      assertNoSecretIn(text, genuine);
    });
    await fc.assert(property, getFuzzOptions(300));
  }

  test('rejects every mutation of every kind of bearer token, and still accepts the originals', async () => {
    const minions = [{ master: 'm1', minion_id: 'web-1' }];
    const created = await sendPlain(world.admin, 'POST', '/tasks', {
      tpl_id: 'deploy',
      minions,
      pillars: [],
    });
    const { identity } = toPlainBody(created) as { identity: { token: string } };
    const viewer = (await world.createToken(['viewer'])).token;
    const usedEnrollment = await createEnrollment();
    const enrolled = toPlainBody(
      await createApiClient(world.api.url, usedEnrollment).send('POST', '/identity/enrol'),
    );
    const master = String(enrolled.token);
    const unused = await createEnrollment();

    for (const [genuine, route] of [
      [[world.adminToken, viewer], 'GET /whoami'],
      [[issuerToken], 'GET /whoami'],
      [[identity.token, master], 'GET /identity'],
      [[unused], 'POST /identity/enrol'],
    ] as const) {
      await assertRejectsMutants(genuine, route);
      for (const token of genuine) {
        const response = await fetchStatus({ authorization: `Bearer ${token}` }, route);
        assert.ok(response.status < 300, `${route}: ${response.text}`);
      }
    }
    for (const token of [usedEnrollment, unused])
      assert.equal(
        (await fetchStatus({ authorization: `Bearer ${token}` }, 'POST /identity/enrol')).status,
        401,
      );
  });

  test('accepts an encrypted value only if it decrypts for that exact pillar', async () => {
    const bus = await world.bus.connectAs('pillar-api');
    const { tgtType: tgt_type, tgtId: tgt_id, pillarenv } = rootTarget;
    const sealRequests = ['given', 'other'].map((name) => ({
      context: { tgt_type, tgt_id, pillarenv, name },
      value: SECRET,
    }));
    const { items } = await bus.request(kmsSeal, { items: sealRequests }, startCall(5000));
    const sealed = items.map((item) => (item.ok ? encodeTree(zEnc, item.result) : assert.fail()));
    const fields = sealed.map((value) => (toPlain(value) as { $enc: EncFields }).$enc);
    const routes = [
      ['/pillars', 'application/json', ''],
      ['/import', 'application/x-ndjson', '"kind":"pillar",'],
    ] as const;
    const create = async (text: string, [url, type, kind]: (typeof routes)[number]) => {
      const body = `{${kind}"tgt_type":"root","name":"given","is_secret":true,"value":${text}}`;
      const headers = { authorization: `Bearer ${world.adminToken}`, 'content-type': type };
      const response = await fetch(new URL(url, world.api.url), { method: 'POST', headers, body });
      return { status: response.status, text: await response.text() };
    };
    await fc.assert(
      fc.property(arbitraryEncMutants(fields), fc.constantFrom(...routes), async (text, route) => {
        const value = parse(text);
        // A value that is not encrypted at all is just an ordinary secret.
        if (value !== undefined && !hasEncMarker(value) && !hasNestedEncMarker(value)) return;
        if (value !== undefined && valuesEqual(value, sealed[0] as Value)) return;
        const response = await create(text, route);
        assert.ok([400, 413, 422].includes(response.status), `${response.status} ${response.text}`);
        assertNoSecretIn(response.text, [SECRET, ...fields.map(({ ct_b64 }) => String(ct_b64))]);
      }),
      getFuzzOptions(300),
    );
    const created = await create(JSON.stringify({ $enc: fields[0] }), routes[0]);
    assert.equal(created.status, 201, created.text);
    const { pid } = JSON.parse(created.text) as { pid: string };
    assert.equal(toPlainBody(await world.admin.send('POST', `/pillars/${pid}/reveal`)).value, SECRET);
  });
});

/** Keeps the bytes that are valid in a header, and trims surrounding whitespace as every header parser does. */
function toHeaderValue(text: string): string {
  return Buffer.from(text)
    .toString('latin1')
    .replace(/[^\t\x20-\x7e\x80-\xff]/gu, '?')
    .replace(/^[\t ]+|[\t ]+$/gu, '');
}

function parse(text: string): Value | undefined {
  try {
    return parseValue(text);
  } catch {
    return undefined;
  }
}
