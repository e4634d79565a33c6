import type { JobRoundContext, RunningJob } from '@colonnade/service-kit/jobs';
import { getDeliveryGroup } from './groups.ts';
import type { ServiceRoster } from './roster.ts';
import { type Subscriber, toSubscriber } from './subscriber.ts';

type CheckLease = JobRoundContext['checkLease'];
type Worker = { group: number; subscription: string | undefined; job: RunningJob; stopping?: Promise<void> };

export type DeliveryWorkers = {
  /** Starts, restarts and stops jobs to match the subscriptions. An outdated job's signal is aborted at once. */
  reconcile(roster: ServiceRoster): void;
  /** Serves a group's subscribers until the result is disposed of. */
  serve(group: number, checkLease: CheckLease): AsyncDisposable;
  isServing(group: number): boolean;
};

/** Keeps one job for each subscriber in this process's groups, so that none waits for another. */
export function createDeliveryWorkers(
  start: (subscriber: Subscriber, checkLease: CheckLease) => RunningJob,
): DeliveryWorkers {
  const workers = new Map<string, Worker>();
  const groups = new Map<number, CheckLease>();
  let roster: ServiceRoster = new Map();

  const startIfMissing = (id: string): void => {
    if (workers.has(id)) return;
    const group = getDeliveryGroup(id);
    const record = roster.get(id);
    const checkLease = groups.get(group);
    const subscriber = checkLease && toSubscriber({ ...record, id });
    if (checkLease === undefined || subscriber === undefined) return;
    workers.set(id, { group, subscription: record?.subscription, job: start(subscriber, checkLease) });
  };
  const stopWorker = (service: string, worker: Worker): Promise<void> => {
    worker.stopping ??= worker.job.stop().then(() => {
      workers.delete(service);
      startIfMissing(service);
    });
    return worker.stopping;
  };
  return {
    reconcile(latestRoster) {
      if (latestRoster === roster) return;
      roster = latestRoster;
      // A slow stop must not delay the other subscribers.
      for (const [service, worker] of workers)
        if (roster.get(service)?.subscription !== worker.subscription) void stopWorker(service, worker);
      for (const service of roster.keys()) startIfMissing(service);
    },
    serve(group, checkLease) {
      groups.set(group, checkLease);
      for (const service of roster.keys()) startIfMissing(service);
      return {
        async [Symbol.asyncDispose]() {
          groups.delete(group);
          const members = [...workers].filter(([, worker]) => worker.group === group);
          await Promise.all(members.map((member) => stopWorker(...member)));
        },
      };
    },
    isServing: (group) => groups.has(group),
  };
}
