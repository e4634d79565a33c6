// Tests how the CLI reaches pillar-api through a proxy or at a fallback address.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import https from 'node:https';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { after, test } from 'node:test';
import { promisify } from 'node:util';
import { getCliPath } from '@colonnade/test-support/bundles';
import { createTestAuthority } from '@colonnade/test-support/certificates';
import { findFreePort } from '@colonnade/test-support/free-port';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { tempDir } from '@colonnade/test-support/temp';
import { resolveApiSettings, saveProfile } from '../src/host/profiles.ts';

const tunnels: string[] = [];
/** Responds to requests like pillar-api, but refuses to act as a proxy. */
const server = createServer((_request, response) =>
  response.setHeader('content-type', 'application/json').end('{"items":[],"next_cursor":null}'),
).on('connect', (request, socket) => {
  tunnels.push(String(request.url));
  socket.end('HTTP/1.1 407 Proxy Authentication Required\r\ncontent-length: 0\r\n\r\n');
});
await once(server.listen(0, '127.0.0.1'), 'listening');
after(() => server.close());
const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
const unreachableUrl = `http://127.0.0.1:${await findFreePort()}`;

const runForStderr = (env: NodeJS.ProcessEnv) =>
  new Promise<string>((resolve) => {
    const args = [getCliPath(), 'master', 'list', '--json'];
    execFile(process.execPath, args, { env: { COLONNADE_TOKEN: 'x', ...env } }, (_error, _out, errors) =>
      resolve(errors),
    );
  });

test('uses HTTPS_PROXY and mentions it in errors, but reaches localhost directly', async () => {
  const COLONNADE_URL = 'https://pillars.invalid';
  assert.match(await runForStderr({ COLONNADE_URL, HTTPS_PROXY: url }), /the proxy answers 407/u);
  assert.deepEqual(tunnels, ['pillars.invalid:443']);
  assert.match(
    await runForStderr({ COLONNADE_URL, HTTPS_PROXY: unreachableUrl }),
    /ECONNREFUSED from the proxy/u,
  );
  assert.equal(await runForStderr({ COLONNADE_URL: url, HTTP_PROXY: unreachableUrl }), '');
});

test('warns about a proxy that is not a URL, without quoting it', async () => {
  assert.equal(
    await runForStderr({ COLONNADE_URL: url, HTTPS_PROXY: 'ftp://user:password@127.0.0.1' }),
    'colonnade: HTTPS_PROXY or HTTP_PROXY is not the address of an HTTP proxy, and is ignored\n',
  );
});

test('trusts COLONNADE_CA_FILE as well as the default CAs', {
  skip: skipWithoutPrograms('openssl'),
}, async () => {
  await using dir = await tempDir('ca');
  const [ours, other] = await Promise.all([
    createTestAuthority(dir.path, 'a'),
    createTestAuthority(dir.path, 'b'),
  ]);
  const { certFile, keyFile } = await ours.issue('server');
  await using secure = https.createServer(
    { cert: await readFile(certFile), key: await readFile(keyFile) },
    (request, response) => server.emit('request', request, response),
  );
  await once(secure.listen(0, '127.0.0.1'), 'listening');
  const COLONNADE_URL = `https://127.0.0.1:${(secure.address() as AddressInfo).port}`;
  const runWithCa = (COLONNADE_CA_FILE: string, env = {}) =>
    runForStderr({ COLONNADE_URL, COLONNADE_CA_FILE, ...env });
  assert.equal(await runWithCa(ours.certFile), '');
  assert.match(await runWithCa(other.certFile), /UNABLE_TO_VERIFY_LEAF_SIGNATURE/u);
  assert.equal(await runWithCa(other.certFile, { NODE_EXTRA_CA_CERTS: ours.certFile }), '');
  const damaged = path.join(dir.path, 'damaged.crt');
  await writeFile(damaged, (await readFile(ours.certFile)).subarray(0, 200));
  assert.match(await runWithCa(damaged), /the CA file .* cannot be used/u);
});

test('a simple command loads neither undici nor HTTPS, even with a proxy', {
  skip: process.env.COLONNADE_TEST_BUNDLES === undefined && 'only the bundle defers its imports',
}, async () => {
  await using dir = await tempDir('modules');
  const preload = path.join(dir.path, 'list-modules.cjs');
  await writeFile(preload, "process.on('exit', () => console.error(process.moduleLoadList.join('\\n')));");
  const env = {
    COLONNADE_URL: 'http://pillars.invalid',
    HTTP_PROXY: url,
    NODE_OPTIONS: `--require=${preload}`,
  };
  const modules = await runForStderr(env);
  assert.match(modules, /^NativeModule http$/mu);
  assert.doesNotMatch(modules, /^colonnade:|undici|^NativeModule (?:https|sqlite)$/mu);
});

test('another address is tried only if it belongs to the same installation', async () => {
  assert.equal(
    await runForStderr({ COLONNADE_URL: unreachableUrl, COLONNADE_URLS: `${unreachableUrl},${url}` }),
    '',
  );
  assert.match(await runForStderr({ COLONNADE_URL: unreachableUrl, COLONNADE_URLS: url }), /ECONNREFUSED/u);
});

test('login tries the other addresses, and saves the first one', async () => {
  await using dir = await tempDir('reach');
  const env = {
    XDG_CONFIG_HOME: dir.path,
    COLONNADE_URL: unreachableUrl,
    COLONNADE_URLS: `${unreachableUrl},${url}`,
  };
  const login = promisify(execFile)(process.execPath, [getCliPath(), 'login', '--json'], { env });
  login.child.stdin?.end('x');
  assert.equal(JSON.parse((await login).stdout).url, unreachableUrl);
});

test("a profile's sign-in is sent to its installation's other addresses, unless --url is given", async () => {
  await using dir = await tempDir('reach');
  const env = { XDG_CONFIG_HOME: dir.path, COLONNADE_TOKEN: '', COLONNADE_URLS: `${unreachableUrl},${url}` };
  await saveProfile(env, 'default', { url: unreachableUrl, token: 'x' });
  assert.equal(await runForStderr(env), '');
  assert.equal(resolveApiSettings(env, { profile: undefined, url: unreachableUrl }).fallbackUrls, undefined);
  const otherInstallationEnv = { ...env, COLONNADE_URLS: url };
  assert.equal(
    resolveApiSettings(otherInstallationEnv, { profile: undefined, url: undefined }).fallbackUrls,
    undefined,
  );
});
