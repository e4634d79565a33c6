import type { ApiClient } from '@colonnade/embedded';
import { startJob } from '../../../packages/service-kit/src/jobs/index.ts';

export type Balancer = Pick<ApiClient, 'send'> & {
  /** Drains one process, runs `work`, and then puts the process back into rotation. */
  without(id: string, work: () => Promise<void>): Promise<void>;
};

/** Distributes requests round-robin across pillar-api processes, like a load balancer. It never retries. */
export function createBalancer(
  clients: ReadonlyMap<string, ApiClient>,
  unfit: ReadonlySet<string> = new Set(),
): Balancer {
  const open = new Set<Promise<unknown>>();
  let drained: string | undefined;
  let turn = 0;
  return {
    send(...request) {
      const present = [...clients].filter(([id]) => id !== drained);
      const fit = present.filter(([id]) => !unfit.has(id));
      const usable = (fit.length > 0 ? fit : present).map(([, client]) => client);
      const answer = (usable[turn++ % usable.length] as ApiClient).send(...request);
      open.add(answer);
      return answer.finally(() => open.delete(answer));
    },
    async without(id, work) {
      drained = id;
      if (clients.has(id)) await Promise.allSettled(open);
      await work();
      drained = undefined;
    },
  };
}

/** Keeps a set of the pillar-api processes that call themselves unfit, as the proxy does. */
export function watchUnfit(
  urls: ReadonlyMap<string, string>,
  owner: AsyncDisposableStack,
): ReadonlySet<string> {
  const unfit = new Set<string>();
  for (const [id, url] of urls) {
    const run = async () => {
      const answer = await fetch(`${url}/healthz`, { signal: AbortSignal.timeout(5000) });
      if ((await answer.text()).includes('unfit')) unfit.add(id);
      else unfit.delete(id);
    };
    owner.use(startJob({ everyMs: 1000, run }));
  }
  return unfit;
}
