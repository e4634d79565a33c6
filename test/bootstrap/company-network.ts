// A company's npm mirror, proxy and certificate authority, on loopback.
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { readdir, readFile } from 'node:fs/promises';
import http from 'node:http';
import https from 'node:https';
import net from 'node:net';
import path from 'node:path';
import { pipeline } from 'node:stream';
import { getToolsCacheDir, installOnce, runCommand } from '@colonnade/embedded/servers';
import { createTestAuthority } from '@colonnade/test-support/certificates';
import workspace from '../../package.json' with { type: 'json' };

/** Neither looks like one of npm's own tokens, which npm would hide by itself. */
export const MIRROR_TOKEN = 'secret-of-the-mirror==';
export const PROXY_PASSWORD = 'secret-of-the-proxy';

const PINS = [
  'is-number@7.0.0',
  workspace.packageManager,
  workspace.packageManager.replace('pnpm', `@pnpm/exe.${process.platform}-${process.arch}`),
];

/** The real pnpm, and the only dependency of the fixture project. */
export const MIRRORED_PACKAGES = await readPackages();

async function readPackages() {
  const dir = path.join(
    getToolsCacheDir(process.env),
    `npm-tarballs-${hash('sha256', PINS.join()).slice(0, 16)}`,
  );
  await installOnce(dir, async (cwd) => {
    await runCommand('npm', ['pack', ...PINS], { cwd, env: process.env });
  });
  const readPackage = async (file: string) => {
    const json = await runCommand('tar', ['-xzOf', path.join(dir, file), 'package/package.json']);
    const manifest: { name: string; version: string } = JSON.parse(json);
    const bytes = await readFile(path.join(dir, file));
    return { name: manifest.name, manifest, bytes, integrity: `sha512-${hash('sha512', bytes, 'base64')}` };
  };
  return await Promise.all((await readdir(dir)).map(readPackage));
}

export async function startCompanyNetwork(dir: string) {
  const authority = await createTestAuthority(dir, 'company');
  const { certFile, keyFile } = await authority.issue('mirror');
  const downloads: { name: string; isProxied: boolean }[] = [];
  const tunnelPorts = new Set<number | undefined>();

  const serve = (base: string, request: http.IncomingMessage, response: http.ServerResponse) => {
    const [name = '', file] = decodeURIComponent(request.url ?? '')
      .replace('/npm/', '')
      .split('/-/');
    const entry = MIRRORED_PACKAGES.find((candidate) => candidate.name === name);
    if (!entry) return response.writeHead(404).end();
    if (file) {
      downloads.push({ name, isProxied: tunnelPorts.has(request.socket.remotePort) });
      return response.end(entry.bytes);
    }
    const { version } = entry.manifest;
    const dist = {
      integrity: entry.integrity,
      tarball: `${base}${name}/-/${path.basename(name)}-${version}.tgz`,
    };
    const versions = { [version]: { ...entry.manifest, dist } };
    const time = { [version]: '2020-01-01T00:00:00.000Z' };
    response.setHeader('content-type', 'application/json');
    return response.end(JSON.stringify({ name, 'dist-tags': { latest: version }, versions, time }));
  };
  const openMirror = http.createServer((request, response) => serve(openUrl, request, response));
  const tls = { cert: await readFile(certFile), key: await readFile(keyFile) };
  const privateMirror = https.createServer(tls, (request, response) => {
    const { authorization } = request.headers;
    if (authorization === `Bearer ${MIRROR_TOKEN}`) serve(privateUrl, request, response);
    // Installers print this response, so it shows whether the bootstrap hides tokens.
    else response.writeHead(403).end(JSON.stringify({ error: `refused ${authorization}` }));
  });
  const proxy = http.createServer().on('connect', (request, socket) => {
    const isSignedIn = request.headers['proxy-authorization'] === `Basic ${btoa(`me:${PROXY_PASSWORD}`)}`;
    if (!isSignedIn || request.url !== `127.0.0.1:${privatePort}`) {
      socket.on('error', () => socket.destroy());
      socket.resume().end('HTTP/1.1 407 Proxy Authentication Required\r\ncontent-length: 0\r\n\r\n');
      return;
    }
    const upstream = net.connect(privatePort, '127.0.0.1', () => {
      tunnelPorts.add(upstream.localPort);
      socket.write('HTTP/1.1 200 OK\r\n\r\n');
    });
    pipeline(socket, upstream, socket, () => upstream.destroy());
  });

  const servers = new AsyncDisposableStack();
  const listen = async (server: net.Server) => {
    await once(servers.use(server).listen(0, '127.0.0.1'), 'listening');
    return (server.address() as net.AddressInfo).port;
  };
  const privatePort: number = await listen(privateMirror);
  const privateUrl: string = `https://127.0.0.1:${privatePort}/npm/`;
  const openUrl: string = `http://127.0.0.1:${await listen(openMirror)}/npm/`;
  return {
    openUrl,
    /** Needs the token and the certificate authority. */
    privateUrl,
    tokenKey: `//127.0.0.1:${privatePort}/npm/:_authToken`,
    /** Leads only to the private mirror. */
    proxyUrl: `http://me:${PROXY_PASSWORD}@127.0.0.1:${await listen(proxy)}`,
    caFile: authority.certFile,
    /** Returns the downloads since the last call. */
    takeDownloads() {
      tunnelPorts.clear();
      return downloads.splice(0);
    },
    [Symbol.asyncDispose]: () => servers.disposeAsync(),
  };
}
