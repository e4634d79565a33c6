import { computeBackoffMs, STANDARD_JITTER } from '@colonnade/service-kit/backoff';
import type { KubeClient } from '../kube/client.ts';
import { getRetryKey } from '../nodes/plan-node.ts';
import type { IngressTls } from '../spec.ts';
import type { ServedCertificateStatus } from '../status.ts';
import { checkHosts, type HostCheckRequest } from './hosts.ts';

/** Checks ingress hosts in the background, so that an unresponsive host never delays a Secret. */
export type HostChecker = Disposable & {
  /**
   * Returns the last result for this source and spec, and the delay until the next check. Starts a check if one is due.
   */
  poll(
    ingress: IngressTls,
    check: HostCheckRequest,
  ): { served: ServedCertificateStatus | undefined; requeueMs: number };
  forget(uid: string): void;
};

type CheckState = {
  signature: string;
  served?: ServedCertificateStatus;
  dueAtMs: number;
  tries: number;
  stop: AbortController;
};

/**
 * @param intervalMs the interval between checks. Failed checks are retried sooner, backing off to this interval.
 * @param onResult called with the IngressTLS's name when a check finishes
 */
export function createHostChecker(
  client: KubeClient,
  intervalMs: number,
  onResult: (name: string) => void,
): HostChecker {
  const states = new Map<string, CheckState>();
  const forget = (uid: string) => {
    states.get(uid)?.stop.abort();
    states.delete(uid);
  };
  const run = async (name: string, check: HostCheckRequest, state: CheckState) => {
    state.dueAtMs = Number.POSITIVE_INFINITY;
    const served = await checkHosts(client, check, state.stop.signal);
    if (state.stop.signal.aborted) return;
    const isVerified = served.other + served.unreachable === 0 && served.error === undefined;
    state.served = served;
    state.tries = isVerified ? 0 : state.tries + 1;
    state.dueAtMs =
      performance.now() +
      (isVerified
        ? intervalMs
        : computeBackoffMs(state.tries, { firstMs: 1000, maxMs: intervalMs, jitter: STANDARD_JITTER }));
    onResult(name);
  };
  return {
    forget,
    poll(ingress, check) {
      const { uid, name } = ingress.metadata;
      const signature = `${check.expected} ${getRetryKey(ingress)}`;
      if (states.get(uid)?.signature !== signature) forget(uid);
      const state = states.get(uid) ?? { signature, dueAtMs: 0, tries: 0, stop: new AbortController() };
      states.set(uid, state);
      if (state.dueAtMs <= performance.now()) void run(name, check, state);
      return { served: state.served, requeueMs: Math.min(state.dueAtMs - performance.now(), intervalMs) };
    },
    [Symbol.dispose]() {
      for (const uid of states.keys()) forget(uid);
    },
  };
}
