import { writeFile } from 'node:fs/promises';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import path from 'node:path';
import { fromPlain, parseValue, type Value, type ValueObject, valueToYaml } from '@colonnade/value';
import { findFreePort } from './free-port.ts';

/** Decides how the webhook responds to a list of events. Undefined means 200. */
export type WebhookBehavior = (
  ids: readonly string[],
  response: ServerResponse,
  request: IncomingMessage,
) => Promise<void> | void;

/** Starts a webhook that records the events it accepts. */
export async function startFakeWebhook(initialBehavior?: WebhookBehavior) {
  const accepted: Value[] = [];
  const batches: string[][] = [];
  let behavior = initialBehavior;
  const server = createServer((request, response) => {
    void (async () => {
      const chunks: Buffer[] = [];
      try {
        for await (const chunk of request) chunks.push(chunk as Buffer);
      } catch {
        // The connection closed before the whole list arrived.
        return;
      }
      const list = parseValue(Buffer.concat(chunks), { maxDepth: 512 }) as ValueObject;
      const items = list.items as ValueObject[];
      const ids = items.map((event) => String(event.auditID));
      batches.push(ids);
      await behavior?.(ids, response, request);
      if (response.headersSent || response.destroyed) return;
      accepted.push(...items);
      response.writeHead(200).end('{}');
    })();
  });
  const port = await findFreePort();
  const listen = () => new Promise<void>((resolve) => server.listen(port, '127.0.0.1', () => resolve()));
  await listen();
  return {
    url: `http://127.0.0.1:${port}/audit`,
    accepted,
    batches,
    ids: () => accepted.map((event) => String((event as ValueObject).auditID)),
    setBehavior: (next: WebhookBehavior | undefined) => {
      behavior = next;
    },
    /** Stops listening, so that connections are refused. */
    stop: () =>
      new Promise<void>((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
    start: listen,
    [Symbol.asyncDispose]: async () => {
      if (!server.listening) return;
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}

/** Writes a kubeconfig file for one cluster. */
export async function writeKubeconfig(dir: string, cluster: object, user: object = {}): Promise<string> {
  const file = path.join(dir, `webhook-${Math.random().toString(36).slice(2)}.kubeconfig`);
  const config = fromPlain({
    apiVersion: 'v1',
    kind: 'Config',
    'current-context': 'main',
    contexts: [{ name: 'main', context: { cluster: 'sink', user: 'sender' } }],
    clusters: [{ name: 'sink', cluster }],
    users: [{ name: 'sender', user }],
  });
  await writeFile(file, valueToYaml(config), { mode: 0o600 });
  return file;
}
