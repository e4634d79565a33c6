import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import type { Stack } from '@colonnade/embedded';
import { jetstreamManager, type StreamAPI } from '@nats-io/jetstream';
import { type ConnectionOptions, connect, nkeyAuthenticator } from '@nats-io/transport-node';
import { eventually } from './eventually.ts';

export type ExchangeTestClient = ReturnType<typeof createExchangeTestClient>;
export type EnrolledHost = Awaited<ReturnType<ExchangeTestClient['register']>>;
type ReceivedEvent = { id: string; type: string; data: Record<string, unknown> } & Record<string, unknown>;

/** Helpers for acting as an admin or an outside service on a stack that has an exchange. */
export function createExchangeTestClient(stack: Stack, exchange: ConnectionOptions = {}) {
  const withToken =
    (token: string) =>
    async (request: string, body?: unknown, headers: object = {}) => {
      const [method, path] = request.split(' ') as [string, string];
      const response = await fetch(stack.api.url + path, {
        method,
        headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json', ...headers },
        body: typeof body === 'string' || body instanceof Uint8Array ? body : JSON.stringify(body),
      });
      const text = await response.text();
      return { ...JSON.parse(text || '{}'), status: response.status, headers: response.headers, text };
    };
  const admin = withToken(stack.secrets.adminToken);
  const login = (user: string, pass: string) =>
    connect({
      servers: exchange.servers ?? stack.exchange?.url ?? assert.fail('no exchange'),
      user,
      pass,
      inboxPrefix: `_INBOX.${user}`,
      reconnect: false,
      noAsyncTraces: true,
      ...exchange,
    });
  /** Registers a service and enrolls one host with a key. */
  const register = async (
    id: string,
    fields: { types?: object[]; subscription?: object },
    creator = admin,
  ) => {
    const response = await admin('POST /services', { id, types: [], ...fields });
    assert.equal(response.status, 201, response.text);
    const enrollment = await creator(`POST /services/${id}/enrolments`);
    const { key, token } = await withToken(enrollment.token)('POST /identity/enrol', {
      secret: randomBytes(32).toString('hex'),
    });
    const call = withToken(token);
    /** Pulls and acknowledges events until at least `count` distinct ones have arrived. */
    const receive = async (count: number) => {
      const events = new Map<string, ReceivedEvent>();
      await eventually(`${count} events for ${id}`, async () => {
        const { items = [] } = await call('POST /events/next', { limit: 100, wait_s: 1 });
        for (const { event } of items) events.set(`${event.source} ${event.id}`, event);
        await call('POST /events/ack', {
          receipts: items.map(({ receipt }: { receipt: string }) => receipt),
        });
        return events.size >= count;
      });
      return [...events.values()];
    };
    return {
      id,
      url: stack.api.url,
      key: String(key),
      token: String(token),
      enrolment: String(enrollment.id),
      call,
      receive,
      login: () => login(id, key),
    };
  };
  const withStreams = async <T>(
    user: 'provisioner' | 'pillar-api',
    work: (streams: StreamAPI) => Promise<T>,
  ) => {
    const authenticator = nkeyAuthenticator(Buffer.from(stack.secrets.busNkeys[user].seed));
    await using nats = await connect({
      servers: stack.nats.url,
      authenticator,
      inboxPrefix: `_INBOX.${user}`,
    });
    return await work((await jetstreamManager(nats, { checkAPI: false })).streams);
  };
  return { withToken, admin, login, register, withStreams };
}
