import { toColonnadeError } from '@colonnade/contracts';
import type { IngressTls } from '../spec.ts';
import { INGRESS_TLS_PATH, type KubeClient, type KubeList } from './client.ts';
import type { Reflector } from './reflector.ts';

/** Leaves time to answer from the cache before the caller gives up. */
const LIST_TIMEOUT_MS = 2000;

/**
 * Reads every IngressTLS from the API server, because a watch can fall behind for minutes without any error.
 * @returns the cached ones if that fails, with the reason in `outdated`
 */
export async function readCurrentIngressTlsList(
  client: KubeClient,
  cache: Pick<Reflector<IngressTls>, 'entries'>,
): Promise<{ ingresses: readonly IngressTls[]; outdated?: string }> {
  try {
    const signal = AbortSignal.timeout(LIST_TIMEOUT_MS);
    return {
      ingresses: (await client.request<KubeList<IngressTls>>('GET', INGRESS_TLS_PATH, { signal })).items,
    };
  } catch (error) {
    const { code, message } = toColonnadeError(error);
    if (code === 'internal') throw error;
    const ingresses = [...cache.entries()].map(([, ingress]) => ingress);
    return { ingresses, outdated: `tls-rotator cannot read the current state from Kubernetes (${message})` };
  }
}
