import { isDeepStrictEqual } from 'node:util';
import type { ColonnadeError } from '@colonnade/contracts';
import type { WebhookBody } from './formats.ts';
import { readKubeconfig, type WebhookTarget } from './kubeconfig.ts';
import { createWebhookClient, type WebhookResponse } from './webhook-client.ts';

/**
 * A client that rereads its kubeconfig file, and the files that it refers to, before each request. It sends one request
 * at a time.
 */
export type ReloadingWebhookClient = Disposable & {
  /** @param signal aborts the request, although the webhook may already have received it */
  post(body: WebhookBody, signal?: AbortSignal): Promise<WebhookResponse>;
  /** Whether the file had credentials for a URL without TLS when it was first read. */
  hasCleartextCredentials: boolean;
};

/** As in the Kubernetes client, the timeout covers the whole request, including the response. */
const TIMEOUT_MS = 30_000;

/**
 * @param onBadFile called once when the files become invalid. The previous configuration stays in use.
 * @throws ColonnadeError `misconfigured`
 */
export function createReloadingWebhookClient(
  file: string,
  onBadFile: (error: ColonnadeError) => void,
): ReloadingWebhookClient {
  let target = readKubeconfig(file);
  const connect = () => createWebhookClient({ ...target, authorization: () => target.authorization() });
  let client = connect();
  let reportedMessage: string | undefined;
  const reload = () => {
    const previous = target;
    try {
      target = readKubeconfig(file);
      reportedMessage = undefined;
    } catch (caught) {
      const error = caught as ColonnadeError;
      if (error.message !== reportedMessage) onBadFile(error);
      reportedMessage = error.message;
    }
    if (isSameConnection(previous, target)) return;
    client[Symbol.dispose]();
    client = connect();
  };
  return {
    hasCleartextCredentials: target.hasCleartextCredentials === true,
    post(body, signal) {
      reload();
      return client.post(body, TIMEOUT_MS, signal);
    },
    [Symbol.dispose]: () => client[Symbol.dispose](),
  };
}

function isSameConnection(a: WebhookTarget, b: WebhookTarget): boolean {
  return a.url.href === b.url.href && a.proxyUrl === b.proxyUrl && isDeepStrictEqual(a.tls, b.tls);
}
