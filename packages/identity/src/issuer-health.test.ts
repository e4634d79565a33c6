import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { zSignInBlock } from '@colonnade/contracts';
import { findIssuerProblem, listRemoteIssuers } from './issuer-health.ts';

test('lists each issuer once, except for those whose keys are in the settings', () => {
  const rule = { claims: { sub: 'job' }, roles: [] };
  const settings = zSignInBlock.parse({
    people: { issuer: 'https://id.example', client_id: 'c', roles: [{ group: 'g', role: 'admin' }] },
    ci: [
      { ...rule, name: 'same', issuer: 'https://id.example' },
      { ...rule, name: 'other', issuer: 'https://ci.example' },
      { ...rule, name: 'offline', issuer: 'https://kube.example', jwks: { keys: [{ kty: 'RSA' }] } },
    ],
  });
  assert.deepEqual(listRemoteIssuers(settings), ['https://id.example', 'https://ci.example']);
});

test('says what is wrong with an issuer', async () => {
  const DISCOVERY = '/.well-known/openid-configuration';
  let pages: Record<string, unknown> = {};
  await using server = createServer(({ url = '' }, response) => {
    response.writeHead(url in pages ? 200 : 404).end(JSON.stringify(pages[url]));
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const issuer = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const document = { issuer, jwks_uri: `${issuer}/keys` };
  const cases: [typeof pages, RegExp][] = [
    [{}, /openid-configuration returned status 404$/u],
    [{ [DISCOVERY]: 'Welcome' }, /did not return an OpenID configuration$/u],
    [{ [DISCOVERY]: { ...document, issuer: 'other\n\u001b[2J' } }, /calls itself "other \?\[2J"/u],
    [{ [DISCOVERY]: document, '/keys': {} }, /\/keys did not return any signing keys$/u],
  ];
  for (const [servedPages, expectedMessage] of cases) {
    pages = servedPages;
    assert.match(String(await findIssuerProblem(issuer)), expectedMessage);
  }
  pages = { [DISCOVERY]: document, '/keys': { keys: [{ kty: 'RSA' }] } };
  assert.equal(await findIssuerProblem(issuer), undefined);
});

test('reaches an issuer through HTTPS_PROXY if NODE_USE_ENV_PROXY is set', async () => {
  const tunnels: unknown[] = [];
  await using proxy = createServer().listen(0, '127.0.0.1');
  proxy.on('connect', ({ url }, socket) => {
    tunnels.push(url);
    socket.end('HTTP/1.1 403 Forbidden\r\n\r\n');
  });
  await once(proxy, 'listening');
  const address = `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  const script = `import { fetchBounded } from '${import.meta.resolve('./issuer-fetch.ts')}';
await fetchBounded('https://${address}').catch(() => process.exit());`;
  await promisify(execFile)(process.execPath, ['--input-type=module', '-e', script], {
    env: { HTTPS_PROXY: `http://${address}`, NODE_USE_ENV_PROXY: '1' },
  });
  assert.equal(tunnels[0], address);
});
