import type { ApiClient } from '@colonnade/embedded';

export type Balancer = Pick<ApiClient, 'send'> & {
  /** Sends one process no more requests, waits for its answers, and takes it back after `work`. */
  without(id: string, work: () => Promise<void>): Promise<void>;
};

/** Sends requests to several pillar-api in turn, as a load balancer does. It repeats no request. */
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
