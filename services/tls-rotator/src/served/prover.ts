import { backoffMs, JITTER } from '@colonnade/service-kit/backoff';
import type { KubeClient } from '../kube/client.ts';
import { retryOf } from '../nodes/plan-node.ts';
import type { IngressTls } from '../spec.ts';
import type { Served } from '../status.ts';
import { checkHosts, type HostCheck } from './hosts.ts';

/** Checks ingress hosts in the background, so that an unresponsive host never delays a Secret. */
export type HostChecker = Disposable & {
  /**
   * Returns the last result for this source and spec, and the delay until the next check. Starts a check if one is due.
   */
  latest(ingress: IngressTls, check: HostCheck): { served: Served | undefined; againMs: number };
  forget(uid: string): void;
};

type Memory = { sign: string; served?: Served; dueAtMs: number; tries: number; stop: AbortController };

/**
 * @param everyMs the interval between checks. Failed checks are retried sooner, backing off to this interval.
 * @param onResult called with the IngressTLS's name when a check finishes
 */
export function createHostChecker(
  client: KubeClient,
  everyMs: number,
  onResult: (name: string) => void,
): HostChecker {
  const memories = new Map<string, Memory>();
  const forget = (uid: string) => {
    memories.get(uid)?.stop.abort();
    memories.delete(uid);
  };
  const run = async (name: string, check: HostCheck, memory: Memory) => {
    memory.dueAtMs = Number.POSITIVE_INFINITY;
    const served = await checkHosts(client, check, memory.stop.signal);
    if (memory.stop.signal.aborted) return;
    const isProven = served.other + served.unreachable === 0 && served.error === undefined;
    memory.served = served;
    memory.tries = isProven ? 0 : memory.tries + 1;
    memory.dueAtMs =
      performance.now() +
      (isProven ? everyMs : backoffMs(memory.tries, { firstMs: 1000, maxMs: everyMs, jitter: JITTER }));
    onResult(name);
  };
  return {
    forget,
    latest(ingress, check) {
      const { uid, name } = ingress.metadata;
      const sign = `${check.expected} ${retryOf(ingress)}`;
      if (memories.get(uid)?.sign !== sign) forget(uid);
      const memory = memories.get(uid) ?? { sign, dueAtMs: 0, tries: 0, stop: new AbortController() };
      memories.set(uid, memory);
      if (memory.dueAtMs <= performance.now()) void run(name, check, memory);
      return { served: memory.served, againMs: Math.min(memory.dueAtMs - performance.now(), everyMs) };
    },
    [Symbol.dispose]() {
      for (const uid of memories.keys()) forget(uid);
    },
  };
}
