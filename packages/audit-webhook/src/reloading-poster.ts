import { isDeepStrictEqual } from 'node:util';
import type { ColonnadeError } from '@colonnade/contracts';
import { readKubeconfig, type WebhookTarget } from './kubeconfig.ts';
import { type Answer, createPoster } from './post.ts';

/**
 * A poster that rereads its kubeconfig file, and the files that it refers to, before each request. It sends one request
 * at a time.
 */
export type ReloadingPoster = Disposable & {
  /** @param giveUp aborts the request, although the webhook may already have received it */
  post(body: Uint8Array, giveUp?: AbortSignal): Promise<Answer>;
  /** Whether the file had credentials for a URL without TLS when it was first read. */
  isInClear: boolean;
};

/** As in the Kubernetes client, the timeout covers the whole request, including the response. */
const TIMEOUT_MS = 30_000;

/**
 * @param onBadFile called once when the files become invalid. The previous configuration stays in use.
 * @throws ColonnadeError `misconfigured`
 */
export function createReloadingPoster(
  file: string,
  onBadFile: (error: ColonnadeError) => void,
): ReloadingPoster {
  let target = readKubeconfig(file);
  const connect = () => createPoster({ ...target, authorization: () => target.authorization() });
  let poster = connect();
  let reported: string | undefined;
  const reload = () => {
    const previous = target;
    try {
      target = readKubeconfig(file);
      reported = undefined;
    } catch (thrown) {
      const error = thrown as ColonnadeError;
      if (error.message !== reported) onBadFile(error);
      reported = error.message;
    }
    if (isSameConnection(previous, target)) return;
    poster[Symbol.dispose]();
    poster = connect();
  };
  return {
    isInClear: target.isInClear === true,
    post(body, giveUp) {
      reload();
      return poster.post(body, TIMEOUT_MS, giveUp);
    },
    [Symbol.dispose]: () => poster[Symbol.dispose](),
  };
}

function isSameConnection(a: WebhookTarget, b: WebhookTarget): boolean {
  return a.url.href === b.url.href && a.proxyUrl === b.proxyUrl && isDeepStrictEqual(a.tls, b.tls);
}
