import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { zSignInBlock } from '@colonnade/contracts';
import { startOidcIssuer } from '@colonnade/test-support/oidc/issuer';
import { createRelyingParty } from './relying-party.ts';

test('sends the client secret in the body only if the issuer offers that, and names the method if refused', async () => {
  let supportedMethods: string[] | undefined;
  let secretLocation = '';
  await using server = createServer(async (request, response) => {
    response.setHeader('content-type', 'application/json');
    if (request.method === 'GET') {
      const endpoints = { jwks_uri: `${issuer}/keys`, token_endpoint: `${issuer}/token` };
      response.end(
        JSON.stringify({ issuer, ...endpoints, token_endpoint_auth_methods_supported: supportedMethods }),
      );
      return;
    }
    const isInBody = new URLSearchParams(await text(request)).get('client_secret') === 'secret';
    const isInHeader = request.headers.authorization === `Basic ${btoa('c:secret')}`;
    secretLocation = `${isInBody ? 'body' : ''}${isInHeader ? 'header' : ''}`;
    response.writeHead(400).end(JSON.stringify({ error: 'invalid_client' }));
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const issuer: string = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const { people } = zSignInBlock.parse({
    people: { issuer, client_id: 'c', device: true, roles: [{ group: 'g', role: 'admin' }] },
  });
  assert.ok(people);
  const cases: [typeof supportedMethods, string, string][] = [
    [['client_secret_basic', 'client_secret_post'], 'body', 'client_secret_post'],
    [['client_secret_basic'], 'header', 'client_secret_basic'],
    [undefined, 'header', 'client_secret_basic'],
  ];
  for (const [methods, location, method] of cases) {
    supportedMethods = methods;
    const party = createRelyingParty(
      people,
      ['https://pillars.example'],
      'secret',
      () => {},
      () => false,
    );
    await assert.rejects(party.finishDevice('code', 'verifier'), {
      code: 'misconfigured',
      message: new RegExp(`authenticate with ${method}$`, 'u'),
    });
    assert.equal(secretLocation, location);
  }
});

test('the device flow keeps waiting until the user decides, and succeeds only with an ID token', async () => {
  await using issuer = await startOidcIssuer('c');
  const { people } = zSignInBlock.parse({
    people: { issuer: issuer.url, client_id: 'c', device: true, roles: [{ group: 'g', role: 'admin' }] },
  });
  assert.ok(people);
  const party = createRelyingParty(
    people,
    [issuer.url],
    undefined,
    () => {},
    () => false,
  );
  // This caches the discovery document, which the overrides below would replace.
  await party.buildAuthorizationUrl(`${issuer.url}/console/`, 'state', 'challenge');
  const poll = (status: number, body: object) => {
    issuer.responseOverride = { status, body: JSON.stringify(body) };
    return party.finishDevice('code', 'verifier');
  };
  for (const error of ['authorization_pending', 'slow_down'])
    assert.deepEqual(await poll(400, { error }), { pending: error });
  await assert.rejects(poll(400, { error: 'access_denied' }), { code: 'unauthorized' });
  await assert.rejects(poll(503, {}), { code: 'unavailable' });
  const tokens = { access_token: 'access', token_type: 'Bearer' };
  await assert.rejects(poll(200, tokens), { code: 'misconfigured', message: /no ID token/u });
  const token = await issuer.sign({ sub: 'ann' });
  assert.deepEqual(await poll(200, { ...tokens, id_token: token }), { token, accessToken: 'access' });
});

test("a sign-in can also return to the console's own address, but to no other", async () => {
  await using issuer = await startOidcIssuer('c');
  const { people } = zSignInBlock.parse({
    people: { issuer: issuer.url, client_id: 'c', roles: [{ group: 'g', role: 'admin' }] },
  });
  assert.ok(people);
  const urls = ['https://a.example:8443', 'https://pillars.example'];
  const party = createRelyingParty(
    people,
    urls,
    undefined,
    () => {},
    () => false,
  );
  const start = (url: string) => party.buildAuthorizationUrl(`${url}/console/`, 'state', 'challenge');
  for (const url of urls)
    assert.equal(new URL(await start(url)).searchParams.get('redirect_uri'), `${url}/console/`);
  await assert.rejects(start('https://pillars.example:8443'), { code: 'unprocessable' });
});
