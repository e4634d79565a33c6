import type { ColonnadeError } from '@colonnade/contracts';
import { readKubeconfig } from './kubeconfig.ts';
import { type Answer, createPoster, type Poster } from './post.ts';

/** A poster that can reload its kubeconfig file and the files that it refers to. */
export type ReloadingPoster = Disposable & {
  /** @param giveUp aborts the request, although the webhook may already have received it */
  post(body: Uint8Array, giveUp?: AbortSignal): Promise<Answer>;
  /** Rereads the files, and keeps the previous configuration if they are invalid. */
  reload(): void;
  /** Whether the file had credentials for a URL without TLS when it was first read. */
  isInClear: boolean;
};

/** As in the Kubernetes client, the timeout covers the whole request, including the response. */
const TIMEOUT_MS = 30_000;

/** @throws ColonnadeError `misconfigured` */
export function createReloadingPoster(
  file: string,
  onBadFile: (error: ColonnadeError) => void,
): ReloadingPoster {
  const first = readKubeconfig(file);
  let poster: Poster = createPoster(first);
  return {
    isInClear: first.isInClear === true,
    post: (body, giveUp) => poster.post(body, TIMEOUT_MS, giveUp),
    reload() {
      try {
        const next = createPoster(readKubeconfig(file));
        poster[Symbol.dispose]();
        poster = next;
      } catch (thrown) {
        onBadFile(thrown as ColonnadeError);
      }
    },
    [Symbol.dispose]: () => poster[Symbol.dispose](),
  };
}
