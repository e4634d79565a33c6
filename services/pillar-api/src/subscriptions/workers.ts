import type { Round, RunningJob } from '@colonnade/service-kit/jobs';
import { groupOf } from './groups.ts';
import type { Roster } from './roster.ts';
import { type Subscriber, subscriberOf } from './subscriber.ts';

type CheckLease = Round['checkLease'];
type Worker = { group: number; subscription: string | undefined; job: RunningJob; stopping?: Promise<void> };

export type Workers = {
  /** Starts, restarts and stops jobs to match the subscriptions. An outdated job's signal is aborted at once. */
  match(roster: Roster): void;
  /** Serves a group's subscribers until the result is disposed of. */
  serve(group: number, checkLease: CheckLease): AsyncDisposable;
  serves(group: number): boolean;
};

/** Keeps one job for each subscriber in this process's groups, so that none waits for another. */
export function createWorkers(
  start: (subscriber: Subscriber, checkLease: CheckLease) => RunningJob,
): Workers {
  const workers = new Map<string, Worker>();
  const groups = new Map<number, CheckLease>();
  let roster: Roster = new Map();

  const startIfMissing = (id: string): void => {
    if (workers.has(id)) return;
    const [group, record] = [groupOf(id), roster.get(id)];
    const checkLease = groups.get(group);
    const subscriber = checkLease && subscriberOf({ ...record, id });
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
    match(latestRoster) {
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
    serves: (group) => groups.has(group),
  };
}
