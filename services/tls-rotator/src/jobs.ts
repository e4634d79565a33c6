// Everything that tls-rotator does by itself. packages/service-kit/README.md explains the fields.
// Besides this table, pass-jobs.ts keeps one job for each IngressTLS. The Kubernetes watches in kube/ wake those jobs.
import { toColonnadeError } from '@colonnade/contracts';
import { JITTER } from '@colonnade/service-kit/backoff';
import type { JobTable } from '@colonnade/service-kit/jobs';
import type { Leadership } from './kube/lease.ts';
import type { LateBus } from './record/late-bus.ts';
import type { Spool } from './record/spool.ts';
import type { Telemetry } from './telemetry.ts';

type Parts = { leadership: Leadership; leaseMs: number; bus: LateBus; spool: Spool; telemetry: Telemetry };

/** At the stop, the spool has so long to publish what is left. The rest stays on disk. */
const FLUSH_MS = 2000;

export function rotatorJobs({ leadership, leaseMs, bus, spool, telemetry }: Parts) {
  return {
    // The Kubernetes Lease `tls-rotator`. Only its holder changes the cluster.
    renewLease: {
      everyMs: leaseMs / 4,
      run: leadership.renew,
      finish: leadership.release,
      logFailure: (error) => telemetry.leaseFailed(toColonnadeError(error)),
    },
    // Runs until it has succeeded once. After that, the client reconnects by itself.
    connectBus: {
      run: bus.connect,
      logFailure(error, { inARow }) {
        if (bus.isConnected()) telemetry.servingFailed(error);
        else if (inARow === 1) telemetry.busUnreachable(error);
      },
    },
    // Woken by each record and event.
    publishSpool: {
      run: ({ signal }) => spool.drain(signal),
      finish: () => spool.drain(AbortSignal.timeout(FLUSH_MS)),
      backoff: { firstMs: 250, maxMs: 10_000, jitter: JITTER },
      logFailure: (error) => telemetry.publishFailed(toColonnadeError(error)),
    },
  } satisfies JobTable;
}
