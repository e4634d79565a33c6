import { type Job, type JobLeaseOptions, startJob, startJobs } from '@colonnade/service-kit/jobs';
import { pause, waitForAbort } from '@colonnade/service-kit/scheduling';
import type { DeliveryTelemetry } from '../delivery-telemetry.ts';
import { type DeliveryDeps, serveSubscriber } from './deliver.ts';
import { DELIVERY_GROUPS, getDeliveryGroup, toGroupLease } from './groups.ts';
import { createRosterReader, type ServiceRoster } from './roster.ts';
import { createStreamScanner, SCAN_POLL_MS } from './scan.ts';
import { createDeliveryWorkers, type DeliveryWorkers } from './workers.ts';

/** How often a process checks which groups it should serve. */
const REBALANCE_INTERVAL_MS = 1000;

export function createFailureReporters(
  telemetry: DeliveryTelemetry,
  subscriber?: string,
): Pick<Job, 'countFailure' | 'logFailure'> {
  return {
    countFailure: () => telemetry.countFailure(),
    logFailure: (error) => telemetry.failed(error, subscriber),
  };
}

/** Delivers this process's share of the events until the signal aborts. */
export async function deliverEvents(
  deps: DeliveryDeps,
  lease: JobLeaseOptions,
  signal: AbortSignal,
): Promise<void> {
  const { exchange, telemetry } = deps;
  const whileConnected = {
    everyMs: 1000,
    when: () => exchange.isConnected(),
    ...createFailureReporters(telemetry),
  };
  const readRoster = createRosterReader(deps.store);
  const scan = createStreamScanner(deps.bus, async () => workers.reconcile(await readRoster()));
  const workers: DeliveryWorkers = createDeliveryWorkers((subscriber, checkLease) =>
    startJob({
      ...whileConnected,
      run: (round) => serveSubscriber({ ...deps, scan }, subscriber, { ...round, checkLease }),
      ...createFailureReporters(telemetry, subscriber.service),
      flow: telemetry.flow('inbox', subscriber.service),
    }),
  );
  using deliverers = exchange.joinDeliverers();
  const holdGroup = (group: number): Job => {
    const isAssigned = () => exchange.isConnected() && deliverers.ownsSlot(group);
    return {
      everyMs: REBALANCE_INTERVAL_MS,
      when: isAssigned,
      lease: toGroupLease(lease, group),
      async run(round) {
        // The subscriptions may have changed while the exchange was unreachable.
        workers.reconcile(await readRoster());
        using _counted = telemetry.countGroup();
        await using _serving = workers.serve(group, round.checkLease);
        while (isAssigned() && !round.signal.aborted)
          await pause(REBALANCE_INTERVAL_MS, round.signal, { ref: false });
      },
      ...createFailureReporters(telemetry),
    };
  };
  await using jobs = startJobs(
    {
      ...Object.fromEntries(DELIVERY_GROUPS.map((group) => [`holdGroup${group}`, holdGroup(group)])),
      scanStreams: {
        ...createFailureReporters(telemetry),
        // Hints can get lost, and the other services send none for their events.
        everyMs: SCAN_POLL_MS,
        backoff: { firstMs: 1000 },
        run: scan.read,
      },
      matchWorkers: { ...whileConnected, run: () => reconcileWorkers(deps, workers, readRoster) },
      // One process is enough for this.
      disconnectRevoked: {
        ...whileConnected,
        run: async () => (workers.isServing(0) ? disconnectRevoked(deps, await readRoster()) : undefined),
      },
    },
    telemetry,
  );
  using _hints = exchange.watchStored((stream) => {
    scan.markChanged(stream);
    jobs.scanStreams.wake();
  });
  await waitForAbort(signal);
}

/** Follows the subscriptions while no events arrive, and deletes the inboxes of those that have ended. */
async function reconcileWorkers(
  { exchange }: DeliveryDeps,
  workers: DeliveryWorkers,
  readRoster: () => Promise<ServiceRoster>,
): Promise<void> {
  // List inboxes first, so that one created in between is not mistaken for a leftover.
  const inboxes = await exchange.listInboxes();
  const roster = await readRoster();
  workers.reconcile(roster);
  for (const service of inboxes)
    if (roster.get(service)?.subscription === undefined && workers.isServing(getDeliveryGroup(service)))
      await exchange.getInbox(service).delete();
}

/** Closes the connections of hosts whose enrollment was revoked. */
async function disconnectRevoked({ exchange, store }: DeliveryDeps, roster: ServiceRoster): Promise<void> {
  await exchange.disconnect(async ({ service, enrolment }) => {
    if (roster.get(service)?.enrolmentIds.includes(enrolment)) return false;
    // The host may have enrolled since the roster was read.
    return !(await store.getService(service))?.enrolmentIds.includes(enrolment);
  });
}
