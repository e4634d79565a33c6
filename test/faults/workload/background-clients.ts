// Clients whose data is not checked. They exist so that the health oracle notices when they stop being served.
import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import type { ApiClient } from '@colonnade/embedded';
import { startFakeWebhook } from '@colonnade/test-support/fake-webhook';
import { fromPlain, toPlain } from '@colonnade/value';
import { getCallTime, type RunHistory, recordAttempt } from '../history.ts';

export type BackgroundClient = {
  name: string;
  /** Does the client's work once, and says whether it was served. */
  attempt(): Promise<boolean>;
};

/** A failure that leaves every process and connection intact. */
export type Obstacle = { raise(): Promise<void>; remove(): Promise<void> };

const PAUSE_MS = 2000;
/** Health checks alone produce an audit record this often, twice over. */
const RECORDS_EVERY_MS = 10_000;

export async function runBackgroundClient(
  { name, attempt }: BackgroundClient,
  history: RunHistory,
  stop: AbortSignal,
): Promise<void> {
  while (!stop.aborted) {
    const call = getCallTime();
    recordAttempt(history, name, call, await attempt().catch(() => false));
    await delay(PAUSE_MS, undefined, { signal: stop }).catch(() => {});
  }
}

/** Calls the API with plain values, and throws unless it succeeds. */
export async function callPlain(
  api: ApiClient,
  request: string,
  body?: object,
  headers?: Record<string, string>,
): Promise<Record<string, string>> {
  const [method = '', route = ''] = request.split(' ');
  const { value } = await api.call(method, route, body && fromPlain(body), headers);
  return toPlain(value ?? null) as Record<string, string>;
}

export const toBearerHeaders = (token: string | undefined): Record<string, string> => ({
  authorization: `Bearer ${token}`,
});

/** Registers a service that publishes events over HTTP. */
export async function createPublisher(api: ApiClient): Promise<BackgroundClient> {
  await callPlain(api, 'POST /services', { id: 'shop', types: [{ type: 'order.placed' }] });
  const enrollment = await callPlain(api, 'POST /services/shop/enrolments');
  const secret = randomUUID().replaceAll('-', '').repeat(2);
  const { key } = await callPlain(api, 'POST /identity/enrol', { secret }, toBearerHeaders(enrollment.token));
  return {
    name: 'the event publisher',
    async attempt() {
      const { token } = await callPlain(api, 'POST /identity/token', undefined, toBearerHeaders(key));
      await callPlain(
        api,
        'POST /events',
        { id: randomUUID(), type: 'order.placed', data: {} },
        toBearerHeaders(token),
      );
      return true;
    },
  };
}

/** Starts the audit webhook's receiver. While its obstacle is raised, it rejects every request with 400. */
export async function startAuditReceiver(
  resources: AsyncDisposableStack,
): Promise<BackgroundClient & Obstacle & { url: string }> {
  let isRejecting = false;
  let receivedMs = performance.now();
  const { url, accepted } = resources.use(
    await startFakeWebhook((_ids, response) => {
      // The records are not needed, and a long run has very many.
      accepted.length = 0;
      if (isRejecting) response.writeHead(400).end();
      else receivedMs = performance.now();
    }),
  );
  return {
    url,
    name: 'the audit receiver',
    attempt: async () => !isRejecting && performance.now() - receivedMs < RECORDS_EVERY_MS,
    async raise() {
      isRejecting = true;
    },
    async remove() {
      isRejecting = false;
    },
  };
}
