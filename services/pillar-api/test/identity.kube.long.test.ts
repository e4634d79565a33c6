import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { createServer, type Server } from 'node:https';
import path from 'node:path';
import { test } from 'node:test';
import { createApiClient } from '@colonnade/embedded';
import { createTestAuthority } from '@colonnade/test-support/certificates';
import { skipWithoutKube } from '@colonnade/test-support/find-kube';
import { findFreePort } from '@colonnade/test-support/free-port';
import { startKube } from '@colonnade/test-support/kube';
import { sendPlain, startApiWorld, toPlainBody } from '@colonnade/test-support/pillar-api/harness';
import { writeRsaKey } from '@colonnade/test-support/rsa-key';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { toPlain } from '@colonnade/value';

/** Starts a TLS proxy in front of pillar-api, because kube-apiserver fetches keys only over HTTPS. */
async function startTlsProxy(
  port: number,
  files: { certFile: string; keyFile: string },
  target: () => string,
): Promise<AsyncDisposable> {
  const [cert, key] = await Promise.all([readFile(files.certFile), readFile(files.keyFile)]);
  const server: Server = createServer({ cert, key }, (request, response) => {
    void fetch(new URL(request.url ?? '/', target())).then(
      async (upstream) =>
        void response
          .writeHead(upstream.status, { 'content-type': upstream.headers.get('content-type') ?? '' })
          .end(await upstream.text()),
      () => void response.writeHead(502).end(),
    );
  });
  await new Promise<void>((resolve) => void server.listen(port, '127.0.0.1', resolve));
  return {
    async [Symbol.asyncDispose]() {
      server.closeAllConnections();
      await new Promise((resolve) => void server.close(resolve));
    },
  };
}

test('a real kube-apiserver accepts ES256 and RS256 identities through discovery, and its service accounts get identities and sign in', {
  skip: await skipWithoutKube(),
}, async () => {
  await using stack = new AsyncDisposableStack();
  const dir = stack.use(await tempDir('identity-kube')).path;
  const authority = await createTestAuthority(dir, 'front-ca');
  const port = await findFreePort();
  const issuer = `https://127.0.0.1:${port}`;
  const SIGN_IN_FILE = path.join(dir, 'sign-in.json');
  await writeFile(SIGN_IN_FILE, JSON.stringify({ url: issuer }));
  const world = stack.use(
    await startApiWorld({
      env: { SIGN_IN_FILE },
      kmsEnv: {
        SIGN_IN_FILE,
        KMS_IDENTITY_ISSUER: issuer,
        KMS_IDENTITY_AUDIENCES: 'kubernetes,elsewhere',
        KMS_IDENTITY_RSA_KEY_FILES: await writeRsaKey(dir, 'rsa'),
      },
    }),
  );
  stack.use(await startTlsProxy(port, await authority.issue('front'), () => world.api.url));
  const configuration = {
    apiVersion: 'apiserver.config.k8s.io/v1',
    kind: 'AuthenticationConfiguration',
    jwt: [
      {
        issuer: {
          url: issuer,
          audiences: ['kubernetes'],
          certificateAuthority: await readFile(authority.certFile, 'utf8'),
        },
        claimMappings: {
          username: { claim: 'sub', prefix: 'colonnade:' },
          groups: { expression: '["colonnade:" + claims.colonnade.kind + "s"]' },
        },
      },
    ],
  };
  const file = path.join(dir, 'authentication.json');
  await writeFile(file, JSON.stringify(configuration));
  const kube = stack.use(await startKube({ flags: [`--authentication-config=${file}`] }));

  await sendPlain(world.admin, 'POST', '/masters', { id: 'm1' });
  const ifNoneMatch = { 'if-none-match': '*' };
  await sendPlain(world.admin, 'PUT', '/masters/m1/minions/web-1', { collections: [] }, ifNoneMatch);
  await sendPlain(world.admin, 'POST', '/tasks/templates', { id: 'deploy', name: 'deploy', schema: {} });
  const minions = [{ master: 'm1', minion_id: 'web-1' }];
  const task = toPlainBody(
    await sendPlain(world.admin, 'POST', '/tasks', { tpl_id: 'deploy', minions, pillars: [] }),
  );
  const taskToken = String((task.identity as { token: string }).token);
  const renew = async (audience: string, algorithm: string) => {
    const client = createApiClient(world.api.url, taskToken);
    return String(
      toPlainBody(await sendPlain(client, 'POST', '/identity/renew', { audience, algorithm })).token,
    );
  };
  const review = async (token: string) => {
    const body = { apiVersion: 'authentication.k8s.io/v1', kind: 'SelfSubjectReview' } as never;
    const reviewPath = '/apis/authentication.k8s.io/v1/selfsubjectreviews';
    const { status, value } = await kube.call('POST', reviewPath, { body, token });
    return {
      status,
      value: toPlain(value) as { status?: { userInfo: { username: string; groups: string[] } } },
    };
  };

  const token = await renew('kubernetes', 'ES256');
  // kube-apiserver fetches the keys in the background, some time after it is ready.
  await waitFor('the API server to have the keys', async () => (await review(token)).status === 201, {
    limitMs: 60_000,
    everyMs: 200,
  });
  const { userInfo } = (await review(token)).value.status ?? assert.fail();
  assert.equal(userInfo.username, `colonnade:task:${task.id}`);
  assert.ok(userInfo.groups.includes('colonnade:tasks'), String(userInfo.groups));
  assert.equal((await review(await renew('kubernetes', 'RS256'))).status, 201);
  const [header, payload, signature = ''] = token.split('.');
  const invalidTokens = [
    // kube-apiserver does not accept EdDSA, which is why ES256 is offered.
    await renew('kubernetes', 'EdDSA'),
    await renew('elsewhere', 'ES256'),
    taskToken,
    `${header}.${payload}.${signature.slice(0, -4)}AAAA`,
  ];
  for (const invalidToken of invalidTokens) assert.equal((await review(invalidToken)).status, 401);

  await sendPlain(world.admin, 'POST', '/services', { id: 'shop', types: [] });
  const trust = await sendPlain(world.admin, 'POST', '/services/shop/trusts', {
    issuer: 'https://kubernetes.default.svc',
    subject: 'system:serviceaccount:default:shop',
    audience: 'colonnade',
    jwks: JSON.stringify(toPlain((await kube.call('GET', '/openid/v1/jwks')).value)),
  });
  const accounts = '/api/v1/namespaces/default/serviceaccounts';
  for (const name of ['shop', 'other']) await kube.call('POST', accounts, { body: { metadata: { name } } });
  const requestAccountToken = async (name: string, audience: string) => {
    const { value } = await kube.call('POST', `${accounts}/${name}/token`, {
      body: { spec: { audiences: [audience] } },
    });
    return (value as { status: { token: string } }).status.token;
  };
  const exchangeAccountToken = async (name: string) => {
    const key = `${toPlainBody(trust).key_prefix}${await requestAccountToken(name, 'colonnade')}`;
    return (await createApiClient(world.api.url, key).send('POST', '/identity/token')).status;
  };
  assert.deepEqual([await exchangeAccountToken('shop'), await exchangeAccountToken('other')], [201, 401]);

  const rule = {
    name: 'shop',
    issuer: 'https://kubernetes.default.svc',
    jwks: toPlain((await kube.call('GET', '/openid/v1/jwks')).value),
    claims: { sub: 'system:serviceaccount:default:shop' },
    roles: [{ role: 'viewer' }],
  };
  await writeFile(SIGN_IN_FILE, JSON.stringify({ url: issuer, ci: [rule] }));
  await world.kms.restart();
  await world.api.restart();
  const signIn = async (name: string, audience: string) =>
    (
      await sendPlain(world.admin, 'POST', '/sign-in', {
        ci: 'shop',
        token: await requestAccountToken(name, audience),
      })
    ).status;
  assert.deepEqual(
    [await signIn('shop', issuer), await signIn('other', issuer), await signIn('shop', 'colonnade')],
    [201, 401, 401],
  );
});
