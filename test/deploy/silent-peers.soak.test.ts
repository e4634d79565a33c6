// Tests how the proxy and the exchange, as configured by `deploy`, behave when packets to one of three hosts are
// dropped.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import https from 'node:https';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { connectExchange } from '@colonnade/bus';
import { findNatsServer, startChild } from '@colonnade/embedded/servers';
import { skipWithoutNodes, startNetwork } from '@colonnade/test-support/kube-nodes/network';
import { skipWithoutProxy } from '@colonnade/test-support/programs';
import { runShellIn } from '@colonnade/test-support/protectors';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { connect } from '@nats-io/transport-node';
import { buildInstanceFiles } from '../../packages/deploy/src/config/files.ts';
import { buildNatsUrl } from '../../packages/deploy/src/config/nats.ts';
import { openInstallation } from '../../packages/deploy/src/index.ts';
import { getConfigDir, STATE_ROOT } from '../../packages/deploy/src/parts.ts';

const LONG_WAIT = { limitMs: 60_000, everyMs: 250 };
/** The recovery time that docs/operate/outages.md promises. */
const RECOVERY_WAIT = { limitMs: 20_000, everyMs: 250 };
const OPTIONS = { skip: skipWithoutNodes() || skipWithoutProxy(), timeout: 300_000 };

/** A stand-in for a peer's API. It responds with its own address, and never finishes a response to /held. */
const PEER_SCRIPT = `const [, file, address, port] = process.argv;
const pem = require('node:fs').readFileSync(file);
require('node:https').createServer({ key: pem, cert: pem }, (request, response) => {
  request.resume();
  if (request.url === '/held') response.write(address);
  else response.end(address);
}).listen(port, address);`;

/** An outside service that does nothing but stay connected. */
const CLIENT_SCRIPT = `const [, servers, caFile] = process.argv;
require('@nats-io/transport-node').connect({ servers, tls: { caFile }, user: 'shop', pass: 'key' })
  .then(() => console.log('logged in'));`;

/** Creates three network namespaces, numbered from 1. Only the last two have an API. */
async function startPeers(t: TestContext) {
  const resources = new AsyncDisposableStack();
  t.after(() => resources.disposeAsync());
  const dir = resources.use(await tempDir('peers')).path;
  const network = resources.use(await startNetwork(3));
  for (const number of [1, 2, 3]) await runShellIn(dir, `ip -n ${network.namespace(number)} link set lo up`);
  const hosts = [1, 2, 3].map(network.address);
  const file = path.join(dir, 'colonnade.yaml');
  await writeFile(
    file,
    JSON.stringify({ hosts, exchange: true, instances: { 'pillar-api': hosts.slice(1) } }),
  );
  const site = openInstallation(file, { version: '1', signal: t.signal, print() {}, createSecrets: true });
  return {
    resources,
    network,
    site,
    caFile: site.secrets.path('ca.crt'),
    /** @returns the folder that holds the component's files */
    async write(part: 'proxy' | 'exchange', number: number): Promise<string> {
      const folder = path.join(dir, String(number));
      await mkdir(folder);
      for (const [name, content] of Object.entries(
        buildInstanceFiles(site, { part, host: network.address(number) }),
      )) {
        const relocatedContent = String(content)
          .replaceAll(getConfigDir(part), folder)
          .replaceAll(STATE_ROOT, folder);
        await writeFile(path.join(folder, name), relocatedContent);
      }
      return folder;
    },
    /** @returns the path of the command's log file */
    async start(number: number, ...command: string[]): Promise<string> {
      const logFile = path.join(dir, `${crypto.randomUUID()}.log`);
      const args = ['netns', 'exec', network.namespace(number), ...command];
      const child = await startChild({ command: 'ip', args, logFile, cwd: import.meta.dirname });
      resources.defer(async () => {
        child.signal('SIGKILL');
        await child.exited;
      });
      return logFile;
    },
  };
}

test(
  'the proxy aborts requests to a silent peer, including uploads, and keeps those to the other peer',
  OPTIONS,
  async (t) => {
    const { resources, network, site, caFile, write, start } = await startPeers(t);
    for (const number of [2, 3]) {
      const pem = `${await write('proxy', number)}/tls.pem`;
      await start(
        number,
        process.execPath,
        '-e',
        PEER_SCRIPT,
        pem,
        network.address(number),
        `${site.ports.proxyPeers}`,
      );
    }
    await start(1, 'haproxy', '-db', '-f', `${await write('proxy', 1)}/haproxy.cfg`);
    const ca = await readFile(caFile);
    const send = async (method: string, route: string) => {
      const request = https.request(`https://${network.address(1)}:${site.ports.proxy}${route}`, {
        method,
        ca,
        agent: false,
      });
      resources.defer(() => void request.destroy());
      request.on('error', () => {});
      if (method === 'GET') request.end();
      else request.write('first part');
      const [response] = (await once(request, 'response')) as [IncomingMessage];
      return { request, response: response.on('error', () => {}) };
    };
    const fetchPeerAddress = async () => text((await send('GET', '/')).response);
    const holdRequest = (method: string, number: number) =>
      waitFor(
        `a ${method} on host ${number}`,
        async () => {
          const heldRequest = await send(method, '/held');
          return String(await once(heldRequest.response, 'data')) === network.address(number)
            ? heldRequest
            : undefined;
        },
        LONG_WAIT,
      );
    const waiting = await holdRequest('GET', 2);
    const upload = await holdRequest('POST', 2);
    const others = [await holdRequest('GET', 3), await holdRequest('POST', 3)];

    await network.setLink(2, 'down');
    // TCP does not send keepalives while data is unacknowledged.
    upload.request.write('second part');
    assert.deepEqual(
      await Promise.all([fetchPeerAddress(), fetchPeerAddress()]),
      Array(2).fill(network.address(3)),
    );
    await Promise.all(
      Object.entries({ waiting, upload }).map(([name, { response }]) =>
        waitFor(`the end of the request "${name}"`, () => response.destroyed, RECOVERY_WAIT),
      ),
    );
    assert.ok(others.every(({ response }) => !response.destroyed));
  },
);

test(
  "the exchange keeps working when a server goes silent, and drops that host's routes and clients",
  OPTIONS,
  async (t) => {
    const { resources, network, site, caFile, write, start } = await startPeers(t);
    const program = (await findNatsServer({ report() {} })).path;
    for (const number of [1, 2, 3])
      await start(number, program, '-c', `${await write('exchange', number)}/nats.conf`);
    const lostAddress = network.address(1);
    const survivor = `tls://${network.address(2)}:${site.ports.exchange}`;
    // Connect pillar-api to the server that is about to be lost.
    const connectApi = () =>
      connectExchange({
        servers: buildNatsUrl(site, 'exchange'),
        hostName: lostAddress,
        caFile,
        key: site.secrets.get('exchange-key'),
        replicas: 3,
        attemptsS: [60, 60],
        logger: { info() {}, warn() {}, error() {} },
        authenticate: async (service) => ({ service, enrolment: 'host' }),
        onPublication: ({ accept }) => accept({ seq: 1, duplicate: false }),
        fitness: undefined,
      });
    const listPeers = (port: number) =>
      runShellIn(
        '/',
        `ip netns exec ${network.namespace(2)} ss -Htn state established 'dst ${lostAddress} and ( sport = :${port} or dport = :${port} )'`,
      );
    const hasRoute = async () => (await listPeers(site.ports.exchangeRoutes)) !== '';
    await waitFor('the routes', hasRoute, LONG_WAIT);
    const inbox = resources.use(await waitFor('the exchange', connectApi, LONG_WAIT)).getInbox('shop');
    await waitFor('the inbox', () => inbox.prepare('first').then(() => true), LONG_WAIT);
    const log = await start(1, process.execPath, '-e', CLIENT_SCRIPT, survivor, caFile);
    await waitFor('its login', async () => (await readFile(log, 'utf8')).includes('logged in'), LONG_WAIT);
    assert.notEqual(await listPeers(site.ports.exchange), '');

    await network.setLink(1, 'down');
    const publish = async () => {
      const login = { user: 'shop', pass: 'key', inboxPrefix: '_INBOX.shop', timeout: 2000 };
      const nats = await connect({ servers: survivor, tls: { caFile }, ...login });
      return await nats.request('colonnade.publish.v1.shop', '{}').finally(() => nats.close());
    };
    const hasNoClient = async () => (await listPeers(site.ports.exchange)) === '';
    await Promise.all([
      waitFor('the routes to end', async () => !(await hasRoute()), RECOVERY_WAIT),
      waitFor('a login and a publication', publish, RECOVERY_WAIT),
      waitFor(
        'the inbox to store',
        () => inbox.put([{ id: 'a', payload: 'a' }]).then(() => true),
        RECOVERY_WAIT,
      ),
      waitFor('the client to be dropped', hasNoClient, LONG_WAIT),
    ]);
  },
);
