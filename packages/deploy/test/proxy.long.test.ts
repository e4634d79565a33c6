import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import http from 'node:http';
import https from 'node:https';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { findFreePort, startChild } from '@colonnade/embedded/servers';
import { createMetrics, createOpsRoutes, createReadinessTracker } from '@colonnade/service-kit';
import { skipWithoutProxy } from '@colonnade/test-support/programs';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { buildProxyFiles } from '../src/config/proxy.ts';
import { type Installation, openInstallation } from '../src/installation.ts';
import { getConfigDir } from '../src/parts.ts';
import { probeService } from '../src/servers/http.ts';

const HOSTS = ['127.0.0.1', '127.0.0.2', '127.0.0.3'] as const;

/** Imitates a pillar-api. It serves the real `/healthz`, and answers everything else with its name. */
function createApi(name: string) {
  const health = createReadinessTracker();
  const livenessRoute = createOpsRoutes(health, createMetrics('pillar-api')).find(
    (route) => route.path === '/healthz',
  );
  const listener: http.RequestListener = async ({ url }, response) =>
    response.end(url?.startsWith('/healthz') ? (await livenessRoute?.respond())?.body : name);
  return { listener, setFault: (fault?: string) => health.setFitness({ problem: fault, standsDown: false }) };
}

async function openSite(
  stack: AsyncDisposableStack,
  signal: AbortSignal,
  overrides: object = {},
): Promise<Installation> {
  const dir = stack.use(await tempDir('proxy')).path;
  const file = path.join(dir, 'colonnade.yaml');
  await writeFile(file, JSON.stringify({ hosts: HOSTS, ...overrides }));
  const defaultSite = openInstallation(file, { version: '1', signal, print() {}, createSecrets: true });
  const ports = {
    proxy: await findFreePort(),
    proxyPeers: await findFreePort(),
    'pillar-api': await findFreePort(),
  };
  return { ...defaultSite, ports: { ...defaultSite.ports, ...ports } };
}

/**
 * @param portMap free ports to use instead of those of the local processes
 * @returns the folder of its files
 */
async function startProxy(
  stack: AsyncDisposableStack,
  site: Installation,
  host: string,
  portMap = new Map<number, number>(),
): Promise<string> {
  const dir = stack.use(await tempDir('proxy')).path;
  for (const [name, content] of Object.entries(buildProxyFiles(site, host))) {
    const rewritten = String(content)
      .replaceAll(getConfigDir('proxy'), dir)
      .replaceAll(/(?<=127\.0\.0\.1:)\d+$/gmu, (port) => String(portMap.get(Number(port)) ?? port))
      // Since 3.3, HAProxy does this by default.
      .replaceAll('default-server ', 'default-server sni req.hdr(host),field(1,:) ')
      .replaceAll('bind :', `bind ${host}:`);
    await writeFile(path.join(dir, name), rewritten);
  }
  const args = ['-db', '-f', path.join(dir, 'haproxy.cfg')];
  const proxy = await startChild({ command: 'haproxy', args, logFile: path.join(dir, 'haproxy.log') });
  stack.defer(async () => {
    proxy.signal('SIGKILL');
    await proxy.exited;
  });
  return dir;
}

test('the proxy avoids an unfit pillar-api, unless all are unfit, and explains if there is none', {
  skip: skipWithoutProxy(),
}, async (t) => {
  await using stack = new AsyncDisposableStack();
  const site = await openSite(stack, t.signal);
  const { ports } = site;
  const dir = await startProxy(stack, site, HOSTS[0]);
  const local = createApi('local');
  const peer = createApi('peer');
  const pem = await readFile(path.join(dir, 'tls.pem'));
  const apis = stack.use(new AsyncDisposableStack());
  for (const server of [
    http.createServer(local.listener).listen(ports['pillar-api'], HOSTS[0]),
    https.createServer({ key: pem, cert: pem }, peer.listener).listen(ports.proxyPeers, HOSTS[1]),
  ])
    apis.use(server);
  const ca = await readFile(site.secrets.path('ca.crt'));
  const fetchBody = async () => {
    const request = https.get(`https://${HOSTS[0]}:${ports.proxy}/`, {
      ca,
      agent: false,
      servername: '',
      headers: { host: 'only-this-host.example' },
    });
    return await text((await once(request, 'response'))[0]);
  };
  const waitForBackend = (name: string) =>
    waitFor(`an answer from ${name}`, async () => assert.equal(await fetchBody(), name) ?? true, {
      everyMs: 250,
    });

  await waitForBackend('local');
  local.setFault('store: no answer');
  await waitForBackend('peer');
  peer.setFault('store: no answer');
  await waitForBackend('local');
  peer.setFault();
  await waitForBackend('peer');
  local.setFault();
  await waitForBackend('local');

  await apis.disposeAsync();
  const problem = await waitFor('an error', async () => JSON.parse(await fetchBody()), { everyMs: 250 });
  assert.deepEqual([problem.code, problem.status], ['unavailable', 503]);
  assert.match(problem.detail, /^no pillar-api is ready: try again .*colonnade doctor/u);
  assert.match(problem.instance, /^urn:uuid:[\da-f-]{36}$/u);
});

test('events go to their own processes on any host, and to pillar-api if those are down', {
  skip: skipWithoutProxy(),
}, async (t) => {
  await using stack = new AsyncDisposableStack();
  const site = await openSite(stack, t.signal, { instances: { events: [HOSTS[1], HOSTS[1]] } });
  const names = ['api', 'first', 'second'];
  const apis = names.map(createApi);
  const portMap = new Map<number, number>();
  const polls: http.ServerResponse[] = [];
  for (const [index, { listener }] of apis.entries()) {
    const port = await findFreePort();
    portMap.set(site.ports['pillar-api'] + 100 * index, port);
    const server = http.createServer((request, response) =>
      request.url === '/events/next' ? polls.push(response) : listener(request, response),
    );
    stack.use(server.listen(port, HOSTS[0]));
  }
  for (const host of HOSTS.slice(0, 2)) await startProxy(stack, site, host, portMap);
  const ca = await readFile(site.secrets.path('ca.crt'));
  const send = (method: string, route: string, host: string = HOSTS[0]) =>
    https.request(`https://${host}:${site.ports.proxy}${route}`, { method, ca, agent: false }).end();
  const waitForBackend = (name: string, ...request: Parameters<typeof send>) =>
    waitFor(
      `an answer from ${name}`,
      async () => assert.equal(await text((await once(send(...request), 'response'))[0]), name) ?? true,
      { everyMs: 250 },
    );
  const hangUp = async () => {
    const request = send('POST', '/events/next').on('error', () => {});
    const poll = await waitFor('the poll', () => polls.pop());
    request.destroy();
    await waitFor('the hang-up to be passed on', () => poll.destroyed);
  };

  await waitForBackend('first', 'POST', '/events');
  await waitForBackend('second', 'POST', '/events/ack');
  await waitForBackend('api', 'GET', '/events');
  await hangUp();
  for (const api of apis.slice(1)) api.setFault('store: no answer');
  await waitForBackend('api', 'POST', '/events');
  await waitForBackend('second', 'GET', '/metrics?events=2', HOSTS[1]);
  assert.equal(await probeService(site, { part: 'pillar-api', host: HOSTS[1], copy: 1 }), 'ready');
  await hangUp();
});
