import type { ApiClient } from '@colonnade/embedded';
import { startJob } from '../../../packages/service-kit/src/jobs/index.ts';

export type Balancer = Pick<ApiClient, 'send'> & {
  /** Drains one process, runs `work`, and then puts the process back into rotation. */
  withDrained(id: string, work: () => Promise<void>): Promise<void>;
};

/** Distributes requests round-robin across pillar-api processes, like a load balancer. It never retries. */
export function createBalancer(
  clients: ReadonlyMap<string, ApiClient>,
  unhealthyIds: ReadonlySet<string> = new Set(),
): Balancer {
  const inFlight = new Set<Promise<unknown>>();
  let drainedId: string | undefined;
  let nextIndex = 0;
  return {
    send(...request) {
      const inRotation = [...clients].filter(([id]) => id !== drainedId);
      const healthy = inRotation.filter(([id]) => !unhealthyIds.has(id));
      const usable = (healthy.length > 0 ? healthy : inRotation).map(([, client]) => client);
      const response = (usable[nextIndex++ % usable.length] as ApiClient).send(...request);
      inFlight.add(response);
      return response.finally(() => inFlight.delete(response));
    },
    async withDrained(id, work) {
      drainedId = id;
      if (clients.has(id)) await Promise.allSettled(inFlight);
      await work();
      drainedId = undefined;
    },
  };
}

/** Keeps a set of the pillar-api processes that call themselves unfit, as the proxy does. */
export function watchUnhealthyApis(
  urls: ReadonlyMap<string, string>,
  resources: AsyncDisposableStack,
): ReadonlySet<string> {
  const unhealthyIds = new Set<string>();
  for (const [id, url] of urls) {
    const run = async () => {
      const response = await fetch(`${url}/healthz`, { signal: AbortSignal.timeout(5000) });
      if ((await response.text()).includes('unfit')) unhealthyIds.add(id);
      else unhealthyIds.delete(id);
    };
    resources.use(startJob({ everyMs: 1000, run }));
  }
  return unhealthyIds;
}
