// The background jobs of tls-rotator. packages/service-kit/README.md explains the fields. In addition, reconcile-jobs.ts
// keeps one job per IngressTLS, which the Kubernetes watches in kube/ wake up.
import { toColonnadeError } from '@colonnade/contracts';
import { STANDARD_JITTER } from '@colonnade/service-kit/backoff';
import type { FitnessMonitor } from '@colonnade/service-kit/fitness';
import type { JobTable } from '@colonnade/service-kit/jobs';
import type { LeaderElector } from './kube/lease.ts';
import type { DeferredBus } from './record/deferred-bus.ts';
import type { Spool } from './record/spool.ts';
import type { Telemetry } from './telemetry.ts';

type Deps = {
  leadership: LeaderElector;
  fitness: FitnessMonitor;
  leaseMs: number;
  bus: DeferredBus;
  spool: Spool;
  telemetry: Telemetry;
};

/** How long the spool may keep publishing during shutdown. Anything left stays on disk. */
const FLUSH_MS = 2000;

export function rotatorJobs({ leadership, fitness, leaseMs, bus, spool, telemetry }: Deps) {
  return {
    // Renews the Kubernetes Lease `tls-rotator`. Only the Lease holder changes the cluster.
    renewLease: {
      everyMs: leaseMs / 4,
      run: () => (fitness.isStandingDown() ? leadership.lapse() : leadership.renew()),
      finish: leadership.release,
      logFailure: (error) => telemetry.leaseFailed(toColonnadeError(error)),
    },
    // Retries until the first connection succeeds. After that, the client reconnects by itself.
    connectBus: {
      run: bus.connect,
      logFailure(error, { consecutiveFailures }) {
        if (bus.isConnected()) telemetry.servingFailed(error);
        else if (consecutiveFailures === 1) telemetry.busUnreachable(error);
      },
    },
    // Each new audit record or event wakes this job.
    publishSpool: {
      run: ({ signal }) => spool.drain(signal),
      finish: () => spool.drain(AbortSignal.timeout(FLUSH_MS)),
      backoff: { firstMs: 250, maxMs: 10_000, jitter: STANDARD_JITTER },
      logFailure: (error) => telemetry.publishFailed(toColonnadeError(error)),
    },
  } satisfies JobTable;
}
