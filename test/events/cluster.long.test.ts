import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { getCliPath } from '@colonnade/test-support/bundles';
import { createTestAuthority } from '@colonnade/test-support/certificates';
import { eventually } from '@colonnade/test-support/eventually';
import { createExchangeTestClient } from '@colonnade/test-support/exchange-client';
import { startNatsCluster } from '@colonnade/test-support/nats-cluster';
import { formatDaysFromNow, loadTestCa } from '@colonnade/test-support/pki';
import { startTestStack } from '@colonnade/test-support/stack';
import { tempDir } from '@colonnade/test-support/temp';
import { jetstream } from '@nats-io/jetstream';

const ROOT = path.join(import.meta.dirname, '../..');

/** Sets up the shipped configuration as docs/automation/events.md describes, with its files in `dir`. */
async function configureExchange(dir: string) {
  await promisify(execFile)(process.execPath, [getCliPath(), 'bus', 'exchange', '--dir', dir]);
  const ca = loadTestCa(dir, await createTestAuthority(dir, 'ca'));
  const { certFile, keyFile } = ca.issue('exchange', { notAfter: formatDaysFromNow(2) });
  const accounts = await readFile(`${dir}/exchange-accounts.conf`, 'utf8');
  const configText = (await readFile(`${ROOT}/infra/nats/exchange.conf`, 'utf8'))
    .replace('include "exchange-accounts.conf"', () => accounts)
    .replace('/etc/colonnade/nats/tls.crt', certFile)
    .replace('/etc/colonnade/nats/tls.key', keyFile)
    .replace(/store_dir:.*/u, '');
  return { configText, caFile: ca.certFile };
}

test('a three-server exchange with TLS loses nothing when its leader is killed, and health names the lost server', async () => {
  await using resources = new AsyncDisposableStack();
  const dir = resources.use(await tempDir('exchange')).path;
  const { configText, caFile } = await configureExchange(dir);
  const cluster = resources.use(await startNatsCluster(configText));
  const env = {
    EXCHANGE_URL: cluster.urls,
    EXCHANGE_KEY_FILE: `${dir}/exchange.key`,
    EXCHANGE_CA_FILE: caFile,
    EXCHANGE_REPLICAS: '3',
    EVENTS_PER_MINUTE: '100000',
    DELIVERY_ATTEMPTS_S: Array(30).fill(4).join(),
  };
  const { stack } = resources.use(await startTestStack({ env }));
  const servers = cluster.urls.split(',');
  const { admin, register } = createExchangeTestClient(stack, { servers, tls: { caFile } });
  const host = await register('shop', { types: [{ type: 'note' }], subscription: { events: ['shop:*'] } });
  const login = async () => resources.adopt(await host.login(), (connection) => connection.close());
  const publish = (ids: string[]) =>
    eventually('the events to be stored', async () => {
      const stream = jetstream(await login());
      await Promise.all(
        ids.map((id) => stream.publish('colonnade.publish.v1.shop', JSON.stringify({ id, type: 'note' }))),
      );
      return stream;
    });
  const ids = Array.from({ length: 200 }, (_, index) => `n${index}`);
  const stream = await publish(ids.slice(0, 100));
  const leader = await eventually('events in the inbox', async () => {
    const info = await (await stream.consumers.get('INBOX_shop', 'shop')).info();
    return info.num_pending > 0 ? info.cluster?.leader : undefined;
  });
  await assert.rejects(createExchangeTestClient(stack, { servers }).login('shop', host.key), /certificate/u);
  await cluster.getServer(leader).kill('SIGKILL');
  await publish(ids.slice(100));
  assert.deepEqual(new Set((await host.receive(200)).map(({ id }) => id)), new Set(ids));
  for (const line of [
    new RegExp(`The exchange server ${leader} is unreachable, so 1 stream is missing a copy`, 'u'),
    /The certificate of the exchange at 127\.0\.0\.1:\d+ expires within 2 days/u,
  ])
    await eventually(`health to say ${line}`, async () => line.test((await admin('GET /health')).text));
  const nats = await login();
  await admin(`DELETE /services/shop/enrolments/${host.enrolment}`);
  await eventually('the revoked host to be disconnected', () => nats.isClosed());
});
