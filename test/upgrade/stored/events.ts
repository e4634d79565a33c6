// The data that outside services and masters keep in the streams and the exchange.
import assert from 'node:assert/strict';
import { randomBytes, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { waitFor } from '@colonnade/test-support/wait-for';
import { Webhook } from 'standardwebhooks';
import type { StoredFormat } from './format.ts';
import { isSince, LONG_WAIT, type Site } from './site.ts';

type Receiver = Awaited<ReturnType<typeof startReceiver>>;

/** Starts a webhook that refuses every event until `isWorking` is set. */
export async function startReceiver() {
  const requests: { headers: Record<string, string>; body: string }[] = [];
  const server = createServer(async (request, response) => {
    const body = await text(request).catch(() => '');
    if (receiver.isWorking) requests.push({ headers: request.headers as Record<string, string>, body });
    response.writeHead(receiver.isWorking ? 200 : 500, { connection: 'close' }).end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const receiver = {
    origin,
    requests,
    isWorking: false,
    [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
  };
  return receiver;
}

/** Enrolls a host of a master or a service, and returns its long-lived key. */
async function enroll(site: Site, route: string): Promise<string> {
  const { token } = await site.send(`POST ${route}/enrolments`, {});
  return (await site.send('POST /identity/enrol', { secret: randomBytes(32).toString('hex') }, token)).key;
}

const fetchToken = async (site: Site, key: string): Promise<string> =>
  (await site.send('POST /identity/token', undefined, key)).token;

/** @returns the service's key */
export async function createService(site: Site, id: string, types: object[] = []): Promise<string> {
  await site.send('POST /services', { id, types });
  return await enroll(site, `/services/${id}`);
}

/** Receives and acknowledges events until there are `count`. */
export async function receiveEvents(site: Site, key: string, count: number) {
  const token = await fetchToken(site, key);
  const events: { id: string; data: { name?: string } }[] = [];
  const receive = async () => {
    for (const { event, receipt } of (await site.send('POST /events/next', { wait_s: 1 }, token)).items) {
      events.push(event);
      await site.send('POST /events/ack', { receipts: [receipt] }, token);
    }
    return events.length >= count;
  };
  await waitFor(`${count} events`, receive, LONG_WAIT);
  return events;
}

export const waitForBacklog = (site: Site, service: string, count: number) =>
  waitFor(
    `the inbox of ${service}`,
    async () => {
      assert.partialDeepStrictEqual(await site.send(`GET /services/${service}/subscription`), {
        waiting: count,
      });
      return true;
    },
    LONG_WAIT,
  );

async function publish(site: Site, key: string, id: string, type: string): Promise<void> {
  await site.send('POST /events', { id, type, data: { total: 42 } }, await fetchToken(site, key));
}

export const INBOXES: StoredFormat = {
  name: "services' keys, and the events that wait in an inbox",
  since: '0.2',
  routes: ['/services'],
  async write(release) {
    const shop = await createService(release, 'shop', [
      { type: 'order.placed', schema: { required: ['total'] } },
    ]);
    const billing = await createService(release, 'billing');
    await release.shell(`colonnade subscription set billing 'shop:order.*'`);
    await publish(release, shop, 'received', 'order.placed');
    await receiveEvents(release, billing, 1);
    for (const id of ['first', 'second']) await publish(release, shop, id, 'order.placed');
    await waitForBacklog(release, 'billing', 2);
    return async (site) => {
      await publish(site, shop, 'third', 'order.placed');
      const events = await receiveEvents(site, billing, 3);
      assert.deepEqual(
        events.map(({ id }) => id),
        ['first', 'second', 'third'],
      );
      // An editor may have created these keys.
      await assert.rejects(
        site.send('GET /identity/pillars', undefined, await fetchToken(site, shop)),
        /"status":403/u,
      );
    };
  },
};

export const describeWebhook = (receiver: Receiver): StoredFormat => ({
  name: "a webhook's secrets and dead letters",
  since: '0.2',
  routes: ['/services/pager/dead-letters'],
  async write(release) {
    const fetchSecret = async (site: Site) => (await site.send('POST /services/pager/webhook-secret')).secret;
    const webhook = `${receiver.origin}/events?from=colonnade`;
    const key = await createService(release, 'pager', [{ type: 'alarm' }]);
    await release.shell(`colonnade subscription set pager 'pager:alarm' --webhook '${webhook}'`);
    const secrets: string[] = [await fetchSecret(release)];
    // After two rotations, the earlier secrets are one without a salt and one with.
    while (isSince(release.release, '0.7') && secrets.length < 3)
      secrets.push((await release.send('POST /services/pager/webhook-secret/rotate')).secret);
    await publish(release, key, 'dead', 'alarm');
    const hasDied = async () => (await release.send('GET /services/pager/dead-letters')).items.length === 1;
    await waitFor('the dead letter', hasDied, LONG_WAIT);

    return async (site) => {
      assert.equal(await fetchSecret(site), secrets.at(-1));
      assert.partialDeepStrictEqual(await site.send('GET /services/pager/subscription'), { webhook });
      receiver.isWorking = true;
      await site.shell('colonnade events replay pager');
      const { body, headers } = await waitFor('the redelivery', () => receiver.requests[0], LONG_WAIT);
      for (const secret of secrets)
        assert.partialDeepStrictEqual(new Webhook(secret).verify(body, headers), {
          id: 'dead',
          data: { total: 42 },
        });
    };
  },
});

export const SHARED_FILES: StoredFormat = {
  name: "a shared file, and a master's identity",
  since: '0.2',
  async write(release) {
    const { token: enrollment } = await release.send('POST /masters/east/enrolments', {});
    const { token } = await release.send('POST /identity/enrol', {}, enrollment);
    const file = { source: 'web-1', target: 'db-1', name: randomUUID() };
    const { source } = file;
    const mac = randomBytes(32).toString('hex');
    // Minions do the encryption, so any bytes will do: two for the content, and sixteen for its tag.
    const data = randomBytes(18).toString('base64');
    const upload = { ...file, size: 2, ttl_s: 3600, signed_at_ms: Date.now(), fingerprint: mac };
    const { id, key } = await release.send('POST /shared-files', upload, token);
    await release.send(`PUT /shared-files/${id}/pieces/0`, { source, data }, token);
    await release.send(`POST /shared-files/${id}/finish`, { source, mac }, token);
    return async (site) => {
      assert.partialDeepStrictEqual(await site.send('POST /shared-files/open', file, token), {
        id,
        key,
        size: 2,
        mac,
      });
      const piece = await site.send(
        `GET /shared-files/${id}/pieces/0?${new URLSearchParams(file)}`,
        undefined,
        token,
      );
      assert.equal(piece.data, data);
    };
  },
};
