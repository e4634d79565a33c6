import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { request } from 'node:https';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { findFreePort } from '@colonnade/embedded/servers';
import { eventually } from '@colonnade/test-support/eventually';
import { createExchangeTestClient } from '@colonnade/test-support/exchange-client';
import { createTestCa } from '@colonnade/test-support/pki';
import { startTestStack } from '@colonnade/test-support/stack';
import { tempDir } from '@colonnade/test-support/temp';
import { startControlPlane } from '@colonnade/test-support/tls-rotator/control-plane';
import { startRotatorProcess } from '@colonnade/test-support/tls-rotator/harness';
import { MASTER } from './estate.ts';

export type TestSystem = Awaited<ReturnType<typeof startTestSystem>>;

/** Starts an empty installation with an exchange, an audit webhook, and a port for a cluster's audit records. */
export async function startTestSystem() {
  await using setup = new AsyncDisposableStack();
  const { path: dir } = setup.use(await tempDir('system'));
  /** The status with which each webhook responds, and the bodies that the subscriber's has accepted. */
  const receiver = { audit: 200, events: 500, accepted: [] as string[] };
  const server = createServer(async (incoming, response) => {
    const body = await text(incoming);
    const isAudit = incoming.url === '/audit';
    if (!isAudit && receiver.events < 300) receiver.accepted.push(body);
    response.writeHead(isAudit ? receiver.audit : receiver.events).end();
  }).listen(0, '127.0.0.1');
  setup.defer(() => void server.close().closeAllConnections());
  await once(server, 'listening');
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const write = async (name: string, content: string) => {
    await writeFile(path.join(dir, name), content, { mode: 0o600 });
    return path.join(dir, name);
  };
  const kubeconfig = {
    'current-context': 'main',
    contexts: [{ name: 'main', context: { cluster: 'siem' } }],
    clusters: [{ name: 'siem', cluster: { server: `${origin}/audit` } }],
  };
  const ca = createTestCa(dir, 'ingest');
  const { cert, key } = ca.issue('ingest', { names: ['IP:127.0.0.1'] });
  const ingest = { port: await findFreePort(), token: crypto.randomUUID() };
  const world = setup.use(
    await startTestStack({
      exchangePort: 0,
      auditWebhookFile: await write('webhook.kubeconfig', JSON.stringify(kubeconfig)),
      env: {
        DELIVERY_ATTEMPTS_S: '1',
        WEBHOOK_ORIGINS: origin,
        AUDIT_WEBHOOK_BATCH_MAX_WAIT_MS: '500',
        INGEST_PORT: String(ingest.port),
        INGEST_TOKEN: ingest.token,
        INGEST_TLS_CERT_FILE: await write('ingest.crt', cert),
        INGEST_TLS_KEY_FILE: await write('ingest.key', key),
      },
    }),
  );
  const { admin, register } = createExchangeTestClient(world.stack);
  const resources = setup.move();
  return {
    world,
    admin,
    register,
    webhook: `${origin}/events`,
    receiver,
    /** Adds three tasks for the minion `shop-1.example`. */
    async addTasks() {
      await admin('POST /tasks/templates', { id: 'deploy', name: 'Deploy', schema: { type: 'object' } });
      const addTask = async (state: string) => {
        const { id } = await admin('POST /tasks', {
          tpl_id: 'deploy',
          minions: [{ master: MASTER, minion_id: 'shop-1.example' }],
          pillars: [
            { name: 'version', value: '2026.11.3' },
            { name: 'rollout', value: { batch: 5, drain: true } },
            { name: 'registry_password', value: 'correct horse', is_secret: true },
          ],
          expires_in_s: 3600,
        });
        await admin(`POST /tasks/${id}/state`, { state });
      };
      for (const state of ['succeeded', 'failed', 'running']) await addTask(state);
    },
    /** Has `shop` publish events that the webhook of `billing` refuses. */
    async addDeadLetters(ids: readonly string[]) {
      const shop = await register('shop', { types: [{ type: 'order.placed' }, { type: 'cart.filled' }] });
      await register('billing', { subscription: { events: ['shop:order.*'], webhook: `${origin}/events` } });
      const data = { total: 42, currency: 'EUR', items: ['kettle', 'tea'] };
      for (const id of ids)
        await shop.call('POST /events', { id, type: 'order.placed', subject: '/orders', data });
      await eventually(
        'the dead letters',
        async () => (await admin('GET /services/billing/subscription')).dead_letters === ids.length,
      );
      return shop;
    },
    /** Sends records as the API server of the cluster `prod` would. Each is a user, a verb, a resource and a name. */
    async sendFromCluster(records: readonly (readonly [string, string, string, string])[]) {
      const timestamp = new Date().toISOString().replace('Z', '000Z');
      const items = records.map(([username, verb, resource, name]) => ({
        level: 'Metadata',
        auditID: crypto.randomUUID(),
        stage: 'ResponseComplete',
        requestURI: `/apis/example/v1/${resource}/${name}`,
        verb,
        user: { username },
        objectRef: { resource, name },
        responseStatus: { code: 200 },
        requestReceivedTimestamp: timestamp,
        stageTimestamp: timestamp,
      }));
      const headers = { authorization: `Bearer ${ingest.token}`, 'content-type': 'application/json' };
      const clientRequest = request(`https://127.0.0.1:${ingest.port}/clusters/prod`, {
        method: 'POST',
        ca: ca.cert,
        headers,
      });
      clientRequest.end(JSON.stringify({ kind: 'EventList', apiVersion: 'audit.k8s.io/v1', items }));
      const [response] = await once(clientRequest, 'response');
      if (response.statusCode !== 200) throw new Error(await text(response));
      response.resume();
    },
    /** Starts tls-rotator on a cluster of two nodes, and replaces the CA. The first node then stays stopped for ten minutes. */
    async beginRotation() {
      const plane = resources.use(await startControlPlane({ count: 2, standIn: true }));
      const { nats, secrets } = world.stack;
      const bus = { NATS_URL: nats.url, NATS_NKEY_SEED: secrets.busNkeys['tls-rotator'].seed };
      const env = { ...plane.env, ...bus, LEASE_MS: '15000' };
      const rotator = await startRotatorProcess(plane.kubeconfig, { dir, env });
      // A graceful stop would wait for the node.
      resources.defer(() => rotator.kill());
      await plane.cluster.createIngress('common-tls', plane.spec({ restart: { minimumWaitSeconds: 600 } }));
      await plane.cluster.waitForCondition('common-tls', 'Ready', 'True Rotated');
      await plane.cluster.setSecret('ingress', plane.createMaterial('second'));
      return rotator;
    },
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}
