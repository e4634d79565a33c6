import assert from 'node:assert/strict';
import { once } from 'node:events';
import { copyFile, mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import http from 'node:http';
import { createServer } from 'node:https';
import { type AddressInfo, connect } from 'node:net';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import type { TLSSocket } from 'node:tls';
import { type CertificateFiles, createTestAuthority } from '@colonnade/test-support/certificates';
import { writeKubeconfig } from '@colonnade/test-support/fake-webhook';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { type TempDir, tempDir } from '@colonnade/test-support/temp';
import { readKubeconfig } from '../src/kubeconfig.ts';
import { createReloadingWebhookClient } from '../src/reloading-client.ts';
import { createWebhookClient } from '../src/webhook-client.ts';

const BODY = { contentType: 'application/json', bytes: Buffer.from('{}') };

const skip = skipWithoutPrograms('openssl');

describe('a kubeconfig file', { skip }, () => {
  let dir: TempDir;
  let authority: Awaited<ReturnType<typeof createTestAuthority>>;
  let client: CertificateFiles;
  let url: string;
  let close: () => Promise<unknown>;
  const requests: { authorization: string | undefined; name: string | undefined; servername: unknown }[] = [];

  before(async () => {
    dir = await tempDir('kubeconfig');
    authority = await createTestAuthority(dir.path, 'ca');
    const serverCertificate = await authority.issue('webhook');
    client = await authority.issue('sender');
    const tls = {
      cert: await readFile(serverCertificate.certFile),
      key: await readFile(serverCertificate.keyFile),
      ca: await readFile(authority.certFile),
      requestCert: true,
      rejectUnauthorized: false,
    };
    const server = createServer(tls, (request, response) => {
      const socket = request.socket as TLSSocket & { servername?: string };
      const name = socket.authorized ? String(socket.getPeerCertificate().subject.CN) : undefined;
      requests.push({ authorization: request.headers.authorization, name, servername: socket.servername });
      response.end('{}');
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', () => resolve()));
    url = `https://127.0.0.1:${(server.address() as AddressInfo).port}/`;
    close = () => {
      server.closeAllConnections();
      return new Promise((resolve) => server.close(resolve));
    };
  });
  after(async () => {
    await close();
    await dir[Symbol.asyncDispose]();
  });

  const post = async (file: string) => {
    using client = createWebhookClient(readKubeconfig(file));
    const { status } = await client.post(BODY, 5000);
    assert.equal(status, 200);
    return requests.at(-1);
  };
  const withCa = () => ({ server: url, 'certificate-authority': authority.certFile });

  test('can give the CA as an absolute path, a relative path or inline data', async () => {
    await post(await writeKubeconfig(dir.path, withCa()));
    await post(await writeKubeconfig(dir.path, { server: url, 'certificate-authority': 'ca.crt' }));
    const data = (await readFile(authority.certFile)).toString('base64');
    await post(await writeKubeconfig(dir.path, { server: url, 'certificate-authority-data': data }));
    await post(await writeKubeconfig(dir.path, { server: url, 'insecure-skip-tls-verify': true }));
  });

  test('can route requests through a proxy', async () => {
    const tunnels: unknown[] = [];
    await using proxy = http.createServer().on('connect', (request, socket) => {
      tunnels.push(request.url);
      socket.write('HTTP/1.1 200 OK\r\n\r\n');
      const upstream = connect(Number(new URL(url).port), '127.0.0.1');
      for (const end of [socket, upstream])
        end.on('error', () => {}).on('close', () => [socket.destroy(), upstream.destroy()]);
      socket.pipe(upstream).pipe(socket);
    });
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
    const proxyUrl = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
    await post(await writeKubeconfig(dir.path, { ...withCa(), 'proxy-url': proxyUrl }));
    assert.deepEqual(tunnels, [new URL(url).host]);
  });

  test('is flagged if it has credentials without TLS', async () => {
    const hasCleartextCredentials = async (server: string, user: Record<string, string>) =>
      readKubeconfig(await writeKubeconfig(dir.path, { server }, user)).hasCleartextCredentials;
    assert.equal(await hasCleartextCredentials('http://127.0.0.1:1', { token: 't' }), true);
    assert.equal(await hasCleartextCredentials('http://127.0.0.1:1', {}), undefined);
    assert.equal(await hasCleartextCredentials(url, { token: 't' }), undefined);
  });

  test('does not trust the webhook without its CA', async () => {
    await assert.rejects(post(await writeKubeconfig(dir.path, { server: url })), { code: 'unavailable' });
  });

  test('sends tls-server-name, and rejects a certificate for a different name', async () => {
    const sentRequest = await post(
      await writeKubeconfig(dir.path, { ...withCa(), 'tls-server-name': 'localhost' }),
    );
    assert.equal(sentRequest?.servername, 'localhost');
    const wrongNameFile = await writeKubeconfig(dir.path, {
      ...withCa(),
      'tls-server-name': 'elsewhere.example',
    });
    await assert.rejects(post(wrongNameFile), { code: 'unavailable' });
  });

  test('can expect an IP address as tls-server-name, instead of the host in the URL', async () => {
    const postFor = async (address: string) =>
      post(await writeKubeconfig(dir.path, { ...withCa(), 'tls-server-name': address }));
    assert.equal((await postFor('127.0.0.1'))?.servername, false);
    await assert.rejects(postFor('127.0.0.2'), /ERR_TLS_CERT_ALTNAME_INVALID/u);
  });

  test('supports client certificates, tokens, token files and passwords', async () => {
    const { certFile, keyFile } = client;
    const certificate = { 'client-certificate': certFile, 'client-key': keyFile };
    assert.equal((await post(await writeKubeconfig(dir.path, withCa(), certificate)))?.name, 'sender');
    assert.equal(
      (await post(await writeKubeconfig(dir.path, withCa(), { token: 'abc' })))?.authorization,
      'Bearer abc',
    );
    const basic = await post(await writeKubeconfig(dir.path, withCa(), { username: 'u', password: 'p' }));
    assert.equal(basic?.authorization, `Basic ${Buffer.from('u:p').toString('base64')}`);
    await writeFile(path.join(dir.path, 'token'), 'first\n');
    const file = await writeKubeconfig(dir.path, withCa(), { tokenFile: 'token', token: 'beside' });
    assert.equal((await post(file))?.authorization, 'Bearer first');
    await writeFile(path.join(dir.path, 'token'), 'second\n');
    assert.equal((await post(file))?.authorization, 'Bearer second');
  });

  test('is reloaded when replaced, unless the new file is invalid', async () => {
    const file = await writeKubeconfig(dir.path, withCa(), { token: 'old' });
    const errors: unknown[] = [];
    using client = createReloadingWebhookClient(file, (error) => errors.push(error));
    const postAndGetToken = async () => {
      await client.post(BODY);
      return requests.at(-1)?.authorization;
    };
    assert.equal(await postAndGetToken(), 'Bearer old');
    await writeFile(file, (await readFile(file, 'utf8')).replace('old', 'new'));
    assert.equal(await postAndGetToken(), 'Bearer new');
    await writeFile(file, 'clusters: [');
    assert.equal(await postAndGetToken(), 'Bearer new');
    assert.equal(await postAndGetToken(), 'Bearer new');
    assert.equal(errors.length, 1);
  });

  test('has its renewed client certificate used while the old one still works', async () => {
    const current = await authority.issue('current');
    const next = await authority.issue('next');
    const user = { 'client-certificate': current.certFile, 'client-key': current.keyFile };
    using client = createReloadingWebhookClient(await writeKubeconfig(dir.path, withCa(), user), () => {});
    const postAndGetClientName = async () => {
      await client.post(BODY);
      return requests.at(-1)?.name;
    };
    assert.equal(await postAndGetClientName(), 'current');
    await copyFile(next.certFile, current.certFile);
    assert.equal(await postAndGetClientName(), 'current', 'the key has not been replaced yet');
    await copyFile(next.keyFile, current.keyFile);
    assert.equal(await postAndGetClientName(), 'next');
  });

  const renderKubeconfig = async (cluster: object, user: object = {}) =>
    readFile(await writeKubeconfig(dir.path, cluster, user), 'utf8');

  /** Returns files that a kube-apiserver refuses to start with, and the error expected for each. */
  async function buildKubernetesRefusalCases(): Promise<[string, RegExp][]> {
    const encodedOnce = (await readFile(authority.certFile)).toString('base64');
    const encodedTwice = Buffer.from(encodedOnce).toString('base64');
    const { certFile, keyFile } = client;
    const readBase64 = async (file: string) => (await readFile(file)).toString('base64');
    const cert = await readBase64(certFile);
    const key = await readBase64(keyFile);
    const ca = withCa();
    return [
      [
        await renderKubeconfig({ server: url, 'certificate-authority-data': encodedTwice }),
        /certificate-authority contains no/u,
      ],
      [
        await renderKubeconfig({ server: url, 'certificate-authority-data': '%%%' }),
        /authority-data is not base64/u,
      ],
      [
        await renderKubeconfig({ ...ca, 'certificate-authority-data': encodedOnce }),
        /certificate-authority-data are mutually exclusive/u,
      ],
      [await renderKubeconfig({ ...ca, 'insecure-skip-tls-verify': true }), /insecure-skip-tls-verify/u],
      [
        await renderKubeconfig(ca, { 'client-certificate-data': encodedTwice, 'client-key-data': key }),
        /client-certificate and client-key/u,
      ],
      [
        await renderKubeconfig(ca, { 'client-certificate-data': encodedOnce, 'client-key-data': key }),
        /client-certificate and client-key/u,
      ],
      [
        await renderKubeconfig(ca, {
          'client-certificate': certFile,
          'client-certificate-data': cert,
          'client-key': keyFile,
        }),
        /client-certificate-data are mutually exclusive/u,
      ],
      [await renderKubeconfig(ca, { token: 'a', username: 'u', password: 'p' }), /a token and a username/u],
      [await renderKubeconfig(ca, { tokenFile: 'absent' }), /tokenFile absent is unreadable/u],
      [(await renderKubeconfig(ca)).replace('kind: Config', 'kind: Pod'), /kind/u],
    ];
  }

  test('fails the request instead of crashing if the token is not a valid header value', async () => {
    using client = createWebhookClient(
      readKubeconfig(await writeKubeconfig(dir.path, withCa(), { token: 'a\nb' })),
    );
    await assert.rejects(client.post(BODY, 5000), { code: 'unavailable' });
  });

  test('is rejected if invalid, with an error that names the problem', async () => {
    const validConfig = await renderKubeconfig(withCa());
    const invalidCases: [string, RegExp][] = [
      ['', /the document/u],
      ['kind: Config', /contexts/u],
      ['a: [', /not a readable/u],
      [validConfig.replace('current-context', 'other'), /current-context is missing/u],
      [validConfig.replace('name: main', 'name: gone'), /undefined context/u],
      [validConfig.replace('name: sink', 'name: gone'), /undefined cluster/u],
      [validConfig.replace('name: sender', 'name: gone'), /undefined user/u],
      [await renderKubeconfig({ server: 'ftp://x' }), /http/u],
      [await renderKubeconfig({ server: 'nowhere' }), /not a URL/u],
      [
        await renderKubeconfig({ server: url, 'certificate-authority': 'absent' }),
        /certificate-authority refers to absent, which cannot be read/u,
      ],
      [await renderKubeconfig(withCa(), { 'client-certificate': 'ca.crt' }), /must be set together/u],
      ...(await buildKubernetesRefusalCases()),
      [await renderKubeconfig(withCa(), { exec: { command: 'x' } }), /plugins are not supported/u],
      [
        await renderKubeconfig({ ...withCa(), 'proxy-url': 'socks5://x' }),
        /must be an http:\/\/ or https:\/\/ proxy/u,
      ],
    ];
    await mkdir(path.join(dir.path, 'bad'));
    for (const [content, message] of invalidCases) {
      const file = path.join(dir.path, 'kubeconfig');
      await writeFile(file, content);
      assert.throws(
        () => readKubeconfig(file),
        (error: Error & { code?: string }) => {
          assert.equal(error.code, 'misconfigured', error.message);
          assert.match(error.message, message);
          return true;
        },
      );
      await rm(file);
    }
    assert.throws(() => readKubeconfig(path.join(dir.path, 'absent')), { code: 'misconfigured' });
  });
});
