import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import http from 'node:http';
import https from 'node:https';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { freePort, startChild } from '@colonnade/embedded/servers';
import { createHealth, createMetrics, opsRoutes } from '@colonnade/service-kit';
import { skipWithoutProxy } from '../../../test/deploy/programs.ts';
import { tempDir } from '../../../test/support/temp.ts';
import { waitFor } from '../../../test/support/wait-for.ts';
import { proxyFiles } from '../src/config/proxy.ts';
import { openInstallation } from '../src/installation.ts';
import { configDir } from '../src/parts.ts';

const HOSTS = ['127.0.0.1', '127.0.0.2', '127.0.0.3'] as const;

/** Imitates a pillar-api. It serves the real `/healthz`, and answers everything else with its name. */
function createApi(name: string) {
  const health = createHealth();
  const alive = opsRoutes(health, createMetrics('pillar-api')).find((route) => route.path === '/healthz');
  const listener: http.RequestListener = async ({ url }, response) =>
    response.end(url === '/healthz' ? (await alive?.answer())?.body : name);
  return { listener, setFault: (fault?: string) => health.setFitness({ fault, standsDown: false }) };
}

test('the proxy avoids an unfit pillar-api, unless all are unfit, and explains if there is none', {
  skip: skipWithoutProxy(),
}, async (t) => {
  await using owned = new AsyncDisposableStack();
  const dir = owned.use(await tempDir('proxy')).path;
  const file = path.join(dir, 'colonnade.yaml');
  await writeFile(file, JSON.stringify({ hosts: HOSTS }));
  const usual = openInstallation(file, { version: '1', signal: t.signal, say() {}, createSecrets: true });
  const ports = { proxy: await freePort(), proxyPeers: await freePort(), 'pillar-api': await freePort() };
  const site = { ...usual, ports: { ...usual.ports, ...ports } };
  for (const [name, content] of Object.entries(proxyFiles(site, HOSTS[0]))) {
    const moved = String(content)
      .replaceAll(configDir('proxy'), dir)
      // Since 3.3, HAProxy does this by default.
      .replaceAll('default-server ', 'default-server sni req.hdr(host),field(1,:) ')
      .replaceAll('bind :', `bind ${HOSTS[0]}:`);
    await writeFile(path.join(dir, name), moved);
  }
  const [local, peer] = [createApi('local'), createApi('peer')];
  const pem = await readFile(path.join(dir, 'tls.pem'));
  const apis = owned.use(new AsyncDisposableStack());
  for (const server of [
    http.createServer(local.listener).listen(ports['pillar-api'], HOSTS[0]),
    https.createServer({ key: pem, cert: pem }, peer.listener).listen(ports.proxyPeers, HOSTS[1]),
  ])
    apis.use(server);
  const args = ['-db', '-f', path.join(dir, 'haproxy.cfg')];
  const proxy = await startChild({ command: 'haproxy', args, logFile: path.join(dir, 'haproxy.log') });
  owned.defer(async () => {
    proxy.signal('SIGKILL');
    await proxy.exited;
  });
  const ca = await readFile(site.secrets.path('ca.crt'));
  const ask = async () => {
    const request = https.get(`https://${HOSTS[0]}:${ports.proxy}/`, {
      ca,
      agent: false,
      servername: '',
      headers: { host: 'only-this-host.example' },
    });
    return await text((await once(request, 'response'))[0]);
  };
  const untilAnsweredBy = (name: string) =>
    waitFor(`an answer from ${name}`, async () => assert.equal(await ask(), name) ?? true, { everyMs: 250 });

  await untilAnsweredBy('local');
  local.setFault('store: no answer');
  await untilAnsweredBy('peer');
  peer.setFault('store: no answer');
  await untilAnsweredBy('local');
  peer.setFault();
  await untilAnsweredBy('peer');
  local.setFault();
  await untilAnsweredBy('local');

  await apis.disposeAsync();
  const problem = await waitFor('an error', async () => JSON.parse(await ask()), { everyMs: 250 });
  assert.deepEqual([problem.code, problem.status], ['unavailable', 503]);
  assert.match(problem.detail, /backup/u);
  assert.match(problem.instance, /^urn:uuid:[\da-f-]{36}$/u);
});
