import type { ApiClient } from '@colonnade/embedded';

export type Balancer = Pick<ApiClient, 'send'> & {
  /** Drains one process, runs `work`, and then puts the process back into rotation. */
  without(id: string, work: () => Promise<void>): Promise<void>;
};

/** Distributes requests round-robin across pillar-api processes, like a load balancer. It never retries. */
export function createBalancer(clients: ReadonlyMap<string, ApiClient>): Balancer {
  const open = new Set<Promise<unknown>>();
  let drained: string | undefined;
  let turn = 0;
  return {
    send(...request) {
      const usable = [...clients].filter(([id]) => id !== drained).map(([, client]) => client);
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
