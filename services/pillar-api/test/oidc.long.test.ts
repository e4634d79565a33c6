import assert from 'node:assert/strict';
import { createHmac, createPublicKey } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { zUserSub } from '@colonnade/contracts';
import { type ApiClient, createApiClient } from '@colonnade/embedded';
import { type OidcIssuer, startOidcIssuer } from '@colonnade/test-support/oidc/issuer';
import {
  type ApiWorld,
  assertProblem,
  sendPlain,
  startApiWorld,
  toPlainBody,
} from '@colonnade/test-support/pillar-api/harness';
import { tempDir } from '@colonnade/test-support/temp';
import type { JWK, JWTPayload } from 'jose';

const AUDIENCE = 'colonnade';
const ROLES = [
  { group: 'admins', role: 'admin' },
  { group: 'staff', role: 'viewer' },
  { group: 'web', role: 'editor', collections: ['web'] },
];
const nowS = () => Math.floor(Date.now() / 1000);
const toBase64Json = (data: unknown) => Buffer.from(JSON.stringify(data)).toString('base64url');

describe('bearer tokens from an OpenID Connect issuer', () => {
  let world: ApiWorld;
  let issuer: OidcIssuer;
  let dir: Awaited<ReturnType<typeof tempDir>>;

  before(async () => {
    dir = await tempDir('oidc');
    issuer = await startOidcIssuer(AUDIENCE);
    const file = path.join(dir.path, 'roles.json');
    await writeFile(file, JSON.stringify(ROLES));
    world = await startApiWorld({
      env: {
        OIDC_ISSUER: issuer.url,
        OIDC_AUDIENCE: AUDIENCE,
        OIDC_ROLES_FILE: file,
        DENIALS_PER_MINUTE: '1000',
        OIDC_GROUPS_CLAIM: 'realm.groups',
        OIDC_ALGORITHMS: 'RS256',
      },
    });
  });
  after(async () => {
    await world?.[Symbol.asyncDispose]();
    await issuer?.[Symbol.asyncDispose]();
    await dir?.[Symbol.asyncDispose]();
  });

  const signToken = (groups: readonly string[], claims: JWTPayload = {}) =>
    issuer.sign({ sub: 'olga', realm: { groups }, ...claims });
  const client = (token: string): ApiClient => createApiClient(world.api.url, token);
  const assertRefused = async (token: string, pattern: RegExp) => {
    const response = await client(token).send('GET', '/whoami');
    assertProblem(response, 401, 'unauthorized');
    assert.match(String(toPlainBody(response).detail), pattern);
  };

  test("groups map to roles, and the user is the token's subject", async () => {
    const olga = client(await signToken(['staff', 'web', 'unheard-of']));
    const me = toPlainBody(await olga.send('GET', '/whoami'));
    assert.deepEqual(
      [me.sub, me.token_id, me.roles, me.scoped_roles],
      ['olga', null, ['viewer'], [{ role: 'editor', collections: ['web'] }]],
    );
    assertProblem(
      await sendPlain(olga, 'POST', '/tokens', { sub: 'x', roles: ['viewer'] }),
      403,
      'forbidden',
    );
    const created = await sendPlain(olga, 'POST', '/collections', { id: 'web', name: 'Web' });
    assert.deepEqual([created.status, toPlainBody(created).owner], [201, 'olga']);
    const pillar = { tgt_type: 'root', name: 'x', value: 1 };
    assertProblem(await sendPlain(olga, 'POST', '/pillars', pillar), 403, 'forbidden');
    const pillarBody = { tgt_type: 'collection', collection_id: 'web', name: 'x', value: 1 };
    const spoofedResponse = await sendPlain(olga, 'POST', '/pillars', {
      ...pillarBody,
      created_by: 'somebody',
    });
    assertProblem(spoofedResponse, 422, 'unprocessable', 'created_by');
    assert.equal(toPlainBody(await sendPlain(olga, 'POST', '/pillars', pillarBody)).created_by, 'olga');
  });

  test('a user in no configured group can do nothing', async () => {
    for (const claims of [
      {},
      { realm: 'staff' },
      { realm: { groups: [7, null] } },
      { realm: { groups: {} } },
    ]) {
      const nobody = client(await issuer.sign({ sub: 'nob', ...claims } as JWTPayload));
      assertProblem(await nobody.send('GET', '/whoami'), 403, 'forbidden');
      assertProblem(await nobody.send('GET', '/masters'), 403, 'forbidden');
    }
  });

  test('rejects a wrong audience, issuer or time, and missing claims', async () => {
    await assertRefused(await signToken(['admins'], { aud: 'another' }), /"aud"/u);
    await assertRefused(await signToken(['admins'], { aud: undefined as never }), /"aud"/u);
    await assertRefused(await issuer.sign({ sub: 'o' }, { issuer: 'https://evil.example' }), /"iss"/u);
    await assertRefused(await signToken(['admins'], { exp: nowS() - 120 }), /expired/u);
    await assertRefused(await signToken(['admins'], { nbf: nowS() + 120 }), /"nbf"/u);
    await assertRefused(await signToken(['admins'], { iat: nowS() + 120 }), /"iat"/u);
    await assertRefused(
      await signToken(['admins'], { iat: nowS() - 5800, exp: nowS() + 300 }),
      /OIDC_MAX_TOKEN_AGE_S/u,
    );
    await assertRefused(await signToken(['admins'], { exp: undefined as never }), /"exp"/u);
    await assertRefused(await signToken(['admins'], { iat: undefined as never }), /"iat"/u);
    await assertRefused(await issuer.sign({ realm: { groups: ['admins'] } }), /"sub"/u);
    await assertRefused(await signToken(['admins'], { sub: '' }), /"sub"/u);
  });

  test('a subject with colons gets a name of its own, which no other subject can take', async () => {
    const fetchUserName = async (sub: string) =>
      String(toPlainBody(await client(await signToken(['staff'], { sub })).send('GET', '/whoami')).sub);
    const subjects = ['f:ldap:ann', 'f;ldap:ann', 'f_ldap_ann', 'f%3Aldap%3Aann', `f:${'ü'.repeat(200)}`];
    const names = await Promise.all(subjects.map(fetchUserName));
    assert.match(names[0] ?? '', /^f_ldap_ann~sub-[0-9a-f]{32}$/u);
    assert.deepEqual(names.slice(2, 4), subjects.slice(2, 4));
    assert.equal(new Set(names).size, subjects.length);
    for (const name of names) assert.ok(zUserSub.safeParse(name).success, name);
    await assertRefused(await signToken(['staff'], { sub: names[0] ?? '' }), /"sub"/u);
    const token = await signToken(['staff'], { sub: 'f:ldap:ann' });
    const { id } = toPlainBody(await sendPlain(world.admin, 'POST', '/revocations', { sub: 'f:ldap:ann' }));
    await assertRefused(token, /revoked/u);
    await world.admin.call('DELETE', `/revocations/${id}`);
  });

  test('a claim whose name has dots is found by its whole name', async () => {
    const dora = client(await issuer.sign({ sub: 'dora', 'realm.groups': ['staff'] }));
    assert.deepEqual(toPlainBody(await dora.send('GET', '/whoami')).roles, ['viewer']);
  });

  test('a user in 200 groups signs in, and one in more is told what to do', async () => {
    const buildGroups = (count: number) => [
      'staff',
      ...Array.from({ length: count }, () => crypto.randomUUID()),
    ];
    assert.equal((await client(await signToken(buildGroups(199))).send('GET', '/whoami')).status, 200);
    await assertRefused(await signToken(buildGroups(250)), /12288 characters.*app roles/u);
    await assertRefused(
      await signToken([], { _claim_names: { 'realm.groups': 'src1' } }),
      /too many groups.*app roles/u,
    );
  });

  test('a token is accepted 62 minutes after it was issued, unless a lower maximum age is set', async () => {
    const token = await signToken(['staff'], { iat: nowS() - 62 * 60, exp: nowS() + 13 * 60 });
    assert.equal((await client(token).send('GET', '/whoami')).status, 200);
    const strict = await world.startApi({ OIDC_MAX_TOKEN_AGE_S: '600' });
    assertProblem(await createApiClient(strict.url, token).send('GET', '/whoami'), 401, 'unauthorized');
  });

  test('clocks may differ by half a minute', async () => {
    const skewed = { iat: nowS() + 15, nbf: nowS() + 15, exp: nowS() - 15 };
    assert.equal((await client(await signToken(['staff'], skewed)).send('GET', '/whoami')).status, 200);
  });

  test('rejects a missing or unexpected algorithm, and a public key used as a shared secret', async () => {
    const claims = { iss: issuer.url, aud: AUDIENCE, sub: 'o', iat: nowS(), exp: nowS() + 60 };
    for (const alg of ['none', 'None', 'NONE']) {
      await assertRefused(
        `${toBase64Json({ alg })}.${toBase64Json(claims)}.`,
        /algorithm|supported|well formed/u,
      );
    }
    const es256Kid = await issuer.addKey('ES256');
    await assertRefused(await issuer.sign({ sub: 'o' }, { kid: es256Kid }), /algorithm/u);
    const jwks = (await (await fetch(`${issuer.url}/jwks`)).json()) as { keys: JWK[] };
    const [jwk] = jwks.keys;
    const pem = createPublicKey({ key: jwk as never, format: 'jwk' }).export({ type: 'spki', format: 'pem' });
    for (const secret of [pem, JSON.stringify(jwk), String(jwk?.n)]) {
      const text = `${toBase64Json({ alg: 'HS256', kid: jwk?.kid })}.${toBase64Json(claims)}`;
      const mac = createHmac('sha256', secret).update(text).digest('base64url');
      await assertRefused(`${text}.${mac}`, /algorithm/u);
    }
    issuer.withdrawKey(es256Kid);
  });

  test('rejects a tampered token, and a key supplied in the token header', async () => {
    const [head, body, signature] = (await signToken(['staff'])).split('.') as [string, string, string];
    const claims = JSON.parse(Buffer.from(body, 'base64url').toString());
    const forged = toBase64Json({ ...claims, realm: { groups: ['admins'] } });
    await assertRefused(`${head}.${forged}.${signature}`, /signature|key/u);
    await assertRefused(`${head}.${body}.`, /signature|well formed|key/u);
    const otherIssuer = await startOidcIssuer(AUDIENCE);
    await using _ = otherIssuer;
    const { keys } = (await (await fetch(`${otherIssuer.url}/jwks`)).json()) as { keys: JWK[] };
    for (const header of [
      { jwk: keys[0] },
      { jku: `${otherIssuer.url}/jwks` },
      { kid: 'key-1' },
      { kid: 'nobody' },
    ]) {
      const token = await otherIssuer.sign(
        { sub: 'o', realm: { groups: ['admins'] } },
        { issuer: issuer.url, header },
      );
      await assertRefused(token, /signature|key/u);
    }
    assert.equal(
      otherIssuer.requestCounts.get('/jwks'),
      1,
      'a token says where its keys are, and nobody looks there',
    );
  });

  test('an unknown key ID triggers a key fetch, but not for every token', async () => {
    const countJwksRequests = () => issuer.requestCounts.get('/jwks') ?? 0;
    const first = countJwksRequests();
    for (let i = 0; i < 40; i += 1) {
      await assertRefused(await signToken(['staff']).then((t) => withKid(t, `made-up-${i}`)), /key/u);
    }
    assert.ok(countJwksRequests() - first <= 2, `asked ${countJwksRequests() - first} times`);
    const kid = await issuer.addKey();
    await waitUntilAccepted(client(await issuer.sign({ sub: 'olga', realm: { groups: ['staff'] } })));
    issuer.withdrawKey(kid);
  });

  test('a revoked user and a revoked token are refused at once, in every process, and others are not', async () => {
    const second = await world.startApi();
    const first = await signToken(['staff'], { sub: 'rita', jti: 'rita-1' });
    const other = await signToken(['staff'], { jti: 'olga-1' });
    const revoke = (body: object) => sendPlain(world.admin, 'POST', '/revocations', body);
    assert.equal((await client(first).send('GET', '/whoami')).status, 200);
    const created = await revoke({ sub: 'rita' });
    assert.deepEqual([created.status, toPlainBody(created).sub], [201, 'rita']);
    await assertRefused(first, /revoked/u);
    assertProblem(await createApiClient(second.url, first).send('GET', '/whoami'), 401, 'unauthorized');
    assert.equal((await client(other).send('GET', '/whoami')).status, 200);
    assert.equal((await revoke({ jti: 'olga-1' })).status, 201);
    await assertRefused(other, /revoked/u);
    assert.equal(
      (await client(await signToken(['staff'], { jti: 'olga-2' })).send('GET', '/whoami')).status,
      200,
    );
    const laterToken = await signToken(['staff'], { sub: 'rita', iat: nowS() + 5 });
    assert.equal(
      (await client(laterToken).send('GET', '/whoami')).status,
      200,
      'the issuer let her in again',
    );
    const revocations = toPlainBody(await world.admin.send('GET', '/revocations')).items as { id: string }[];
    assert.equal(revocations.length, 2);
    const tokens = JSON.stringify(toPlainBody(await world.admin.send('GET', '/tokens')));
    assert.ok(!tokens.includes('revoked.'), 'they are no tokens');
    for (const { id } of revocations) {
      assertProblem(await world.admin.send('DELETE', `/tokens/${id}`), 404, 'not_found');
      assert.equal((await world.admin.send('DELETE', `/revocations/${id}`)).status, 204);
    }
    assert.equal((await client(first).send('GET', '/whoami')).status, 200);
    for (const body of [{}, { sub: 'a', jti: 'b' }, { sub: '' }]) {
      assertProblem(await revoke(body), 422, 'unprocessable');
    }
  });

  test('operations that need a grant require an API token, and the error says so', async () => {
    const olga = client(await signToken(['admins']));
    const secret = { tgt_type: 'root', name: 'oidc_secret', value: 's', is_secret: true };
    const created = await sendPlain(olga, 'POST', '/pillars', secret);
    assert.equal(created.status, 201);
    for (const [url, body] of [
      [`/pillars/${toPlainBody(created).pid}/reveal`],
      ['/masters', { id: 'oidc' }],
      ['/tokens', { sub: 'x', roles: ['secret-reader'] }],
    ] as const) {
      const response = await sendPlain(olga, 'POST', url, body);
      assertProblem(response, 403, 'forbidden');
      assert.match(String(toPlainBody(response).detail), /API token/u);
    }
    const bootstrap = world.adminToken.split('_')[1];
    assertProblem(await olga.send('DELETE', `/tokens/${bootstrap}`), 403, 'forbidden');
  });

  test('an issuer that is down or misbehaving affects only its own tokens, and is retried', async () => {
    const secondApi = await world.startApi();
    const fetchWhoami = (bearer: string) => createApiClient(secondApi.url, bearer).send('GET', '/whoami');
    const token = await signToken(['staff']);
    for (const body of ['{}', 'no json', JSON.stringify({ issuer: 'https://x', jwks_uri: 'https://x' })]) {
      issuer.responseOverride = { body };
      assertProblem(await fetchWhoami(token), 503, 'unavailable');
    }
    issuer.responseOverride = undefined;
    await issuer.stop();
    assert.equal((await fetchWhoami(world.adminToken)).status, 200);
    await issuer.start();
    await waitUntilAccepted(createApiClient(secondApi.url, token));
  });
});

async function waitUntilAccepted(apiClient: ApiClient): Promise<void> {
  const deadlineMs = Date.now() + 25_000;
  let status = 0;
  while (status !== 200 && Date.now() < deadlineMs) {
    status = (await apiClient.send('GET', '/whoami')).status;
    if (status !== 200) await delay(100);
  }
  assert.equal(status, 200);
}

/** Replaces the kid in a token's header, which also invalidates its signature. */
function withKid(token: string, kid: string): string {
  const [, body, signature] = token.split('.');
  return `${toBase64Json({ alg: 'RS256', kid })}.${body}.${signature}`;
}
