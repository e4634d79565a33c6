import { toColonnadeError } from '@colonnade/contracts';
import { type KubeClient, MERGE_PATCH, type ObjectMeta, undefinedIfNotFound } from './client.ts';

export type Leadership = {
  /** Takes or renews the Lease if that is allowed, and reports a change of the lead. @throws what the API server answers */
  renew(): Promise<void>;
  /** Gives the Lease back, so that the next process need not wait. Never rejects. */
  release(): Promise<void>;
  /** By our own clock, and false well before anyone else may take over. */
  isLeader(): boolean;
  /** The holder of the Lease at the last look. */
  holder(): string | undefined;
};

export type LeaseOptions = {
  namespace: string;
  name: string;
  /** The name of this process. No other ever has the same. */
  identity: string;
  /** For so long nobody else takes over, milliseconds. */
  durationMs: number;
  onGained: () => void;
  onLost: () => void;
};

type Lease = {
  metadata: ObjectMeta;
  spec?: {
    holderIdentity?: string | null;
    renewTime?: string;
    leaseDurationSeconds?: number;
    leaseTransitions?: number;
  };
};

/**
 * Leadership by a Lease of coordination.k8s.io. As in client-go the clocks of two machines are never compared: another
 * holder is taken for gone when its Lease has not changed for its duration, as we see it.
 */
export function createLeadership(client: KubeClient, options: LeaseOptions): Leadership {
  const base = `/apis/coordination.k8s.io/v1/namespaces/${encodeURIComponent(options.namespace)}/leases`;
  const path = `${base}/${encodeURIComponent(options.name)}`;
  let seen = { version: '', atMs: 0 };
  let leaderUntilMs = 0;
  let wasLeader = false;
  let holder: string | undefined;

  const spec = (lease?: Lease) => ({
    holderIdentity: options.identity,
    leaseDurationSeconds: Math.ceil(options.durationMs / 1000),
    renewTime: new Date().toISOString().replace('Z', '000Z'),
    leaseTransitions:
      (lease?.spec?.leaseTransitions ?? 0) + (lease?.spec?.holderIdentity === options.identity ? 0 : 1),
  });
  const mayTake = (lease: Lease): boolean => {
    const { holderIdentity, leaseDurationSeconds = 15 } = lease.spec ?? {};
    if (!holderIdentity || holderIdentity === options.identity) return true;
    const version = lease.metadata.resourceVersion;
    if (version !== seen.version) seen = { version, atMs: performance.now() };
    return performance.now() - seen.atMs > leaseDurationSeconds * 1000;
  };
  const tryOnce = async () => {
    const startMs = performance.now();
    const timeoutMs = options.durationMs / 3;
    const lease = await client.request<Lease>('GET', path, { timeoutMs }).catch(undefinedIfNotFound);
    if (lease === undefined) {
      const metadata = { name: options.name, namespace: options.namespace };
      await client.request('POST', base, { body: { metadata, spec: spec() }, timeoutMs });
    } else if (mayTake(lease)) {
      const metadata = { resourceVersion: lease.metadata.resourceVersion };
      await client.request('PATCH', path, {
        body: { metadata, spec: spec(lease) },
        type: MERGE_PATCH,
        timeoutMs,
      });
    } else {
      holder = lease.spec?.holderIdentity ?? undefined;
      return;
    }
    holder = options.identity;
    // The lead may have lapsed during a slow answer. Reporting the loss lets `onGained` repeat the passes that were refused.
    reportChange();
    // The last fifth is a margin for processes whose clock runs faster.
    leaderUntilMs = startMs + options.durationMs * 0.8;
  };
  const reportChange = () => {
    const is = performance.now() < leaderUntilMs;
    if (is === wasLeader) return;
    wasLeader = is;
    (is ? options.onGained : options.onLost)();
  };
  return {
    isLeader: () => performance.now() < leaderUntilMs,
    holder: () => holder,
    async renew() {
      try {
        await tryOnce();
      } catch (thrown) {
        // A conflict means that another process was first.
        if (toColonnadeError(thrown).code !== 'conflict') throw thrown;
      } finally {
        reportChange();
      }
    },
    async release() {
      if (performance.now() >= leaderUntilMs) return;
      leaderUntilMs = 0;
      await client
        .request('PATCH', path, {
          body: { spec: { holderIdentity: null } },
          type: MERGE_PATCH,
          timeoutMs: 2000,
        })
        .catch(() => undefined);
    },
  };
}
