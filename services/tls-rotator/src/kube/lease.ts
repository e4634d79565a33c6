import { toColonnadeError } from '@colonnade/contracts';
import { type KubeClient, MERGE_PATCH, type ObjectMeta, undefinedIfNotFound } from './client.ts';

export type LeaderElector = {
  /**
   * Acquires or renews the Lease if possible, and reports any change in leadership.
   * @throws any error from the API server
   */
  renew(): Promise<void>;
  /** Call this instead of `renew` to let the Lease expire, which gives a pass in progress time to stop. */
  lapse(): void;
  /** Releases the Lease so that the next process does not have to wait. Never rejects. */
  release(): Promise<void>;
  /**
   * Whether this replica is the leader. It uses the local clock, and becomes false well before another replica can take
   * over.
   */
  isLeader(): boolean;
  /** The holder of the Lease as of the last check. */
  holder(): string | undefined;
};

export type LeaseOptions = {
  namespace: string;
  name: string;
  /** The name of this process, which must be unique and never reused. */
  identity: string;
  /** How long other replicas wait before taking over. */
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
 * Elects a leader with a coordination.k8s.io Lease. As in client-go, clocks on different machines are never compared.
 * Another holder is considered gone once we have seen its Lease stay unchanged for the full duration.
 */
export function createLeaderElector(client: KubeClient, options: LeaseOptions): LeaderElector {
  const base = `/apis/coordination.k8s.io/v1/namespaces/${encodeURIComponent(options.namespace)}/leases`;
  const path = `${base}/${encodeURIComponent(options.name)}`;
  let lastObserved = { version: '', atMs: 0 };
  let leaderUntilMs = 0;
  let wasLeader = false;
  let holder: string | undefined;

  const buildSpec = (lease?: Lease) => ({
    holderIdentity: options.identity,
    leaseDurationSeconds: Math.ceil(options.durationMs / 1000),
    renewTime: new Date().toISOString().replace('Z', '000Z'),
    leaseTransitions:
      (lease?.spec?.leaseTransitions ?? 0) + (lease?.spec?.holderIdentity === options.identity ? 0 : 1),
  });
  const canAcquire = (lease: Lease): boolean => {
    const { holderIdentity, leaseDurationSeconds = 15 } = lease.spec ?? {};
    if (!holderIdentity || holderIdentity === options.identity) return true;
    const version = lease.metadata.resourceVersion;
    if (version !== lastObserved.version) lastObserved = { version, atMs: performance.now() };
    return performance.now() - lastObserved.atMs > leaseDurationSeconds * 1000;
  };
  const tryAcquire = async () => {
    const startMs = performance.now();
    const timeoutMs = options.durationMs / 3;
    const lease = await client.request<Lease>('GET', path, { timeoutMs }).catch(undefinedIfNotFound);
    if (lease === undefined) {
      const metadata = { name: options.name, namespace: options.namespace };
      await client.request('POST', base, { body: { metadata, spec: buildSpec() }, timeoutMs });
    } else if (canAcquire(lease)) {
      const metadata = { resourceVersion: lease.metadata.resourceVersion };
      await client.request('PATCH', path, {
        body: { metadata, spec: buildSpec(lease) },
        type: MERGE_PATCH,
        timeoutMs,
      });
    } else {
      holder = lease.spec?.holderIdentity ?? undefined;
      return;
    }
    holder = options.identity;
    // Leadership may have lapsed during a slow response. Report that first, so that `onGained` fires again and reruns
    // the passes that were refused.
    reportChange();
    // The last fifth of the duration is a safety margin for processes with faster clocks.
    leaderUntilMs = startMs + options.durationMs * 0.8;
  };
  const reportChange = () => {
    const isLeader = performance.now() < leaderUntilMs;
    if (isLeader === wasLeader) return;
    wasLeader = isLeader;
    (isLeader ? options.onGained : options.onLost)();
  };
  return {
    isLeader: () => performance.now() < leaderUntilMs,
    holder: () => holder,
    async renew() {
      try {
        await tryAcquire();
      } catch (error) {
        // A conflict means that another process got there first.
        if (toColonnadeError(error).code !== 'conflict') throw error;
      } finally {
        reportChange();
      }
    },
    lapse: reportChange,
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
