import { ColonnadeError, type Vitals } from '@colonnade/contracts';
import type { NatsConnection } from '@nats-io/transport-node';
import { readDeployMetadata } from './deploy-metadata.ts';
import { listServices, type Processes, startRollCall, WAIT_MS } from './processes.ts';
import { type ConsumerLag, listConsumers, listStreams, type StreamStatus } from './stream-status.ts';
import { collectVitals } from './vitals.ts';

export type BusSnapshot = Processes & {
  /** The span within which all the vitals were read. */
  vitalsWindowMs: number;
  streams: StreamStatus[];
  consumers: ConsumerLag[];
  notes: Awaited<ReturnType<typeof readDeployMetadata>>;
  storageFailure: string | undefined;
};

export type Surveyor = (isConclusive?: (snapshot: BusSnapshot) => boolean) => Promise<BusSnapshot>;

/**
 * Takes a snapshot of the services, their vitals, the streams and their readers. Takes one second. If the services
 * answer but a stream does not, as during an election, `storageFailure` says why and the lists from JetStream may be empty.
 * @param early gets a snapshot sooner, if exactly the expected processes answer and the streams are in order
 * @throws ColonnadeError `bus_unavailable`, `unavailable`
 */
export async function takeBusSnapshot(
  connection: NatsConnection,
  early?: { expected: Processes; deliver(snapshot: BusSnapshot): void },
): Promise<BusSnapshot> {
  const errors: ColonnadeError[] = [];
  const withFallback = <T>(promise: Promise<T>, fallback: NoInfer<T>) =>
    promise.catch((error: unknown) => {
      if (!(error instanceof ColonnadeError)) throw error;
      errors.push(error);
      return fallback;
    });
  const startMs = performance.now();
  const rollCall = early && startRollCall(early.expected);
  const storage = Promise.all([
    withFallback(listStreams(connection), []),
    withFallback(listConsumers(connection), []),
    withFallback(readDeployMetadata(connection), {
      lastBackup: undefined,
      certificates: [],
      placement: [],
      minimums: {},
    }),
  ]);
  const deliverEarly = async () => {
    const [[, consumers, notes]] = await Promise.all([storage, rollCall?.answered]);
    const streams = await listStreams(connection);
    const processes = rollCall?.readIfExpected();
    if (!processes || errors.length > 0 || streams.some(({ behind }) => behind.length > 0)) return;
    const vitalsWindowMs = performance.now() - startMs;
    early?.deliver({ ...processes, vitalsWindowMs, streams, consumers, notes, storageFailure: undefined });
  };
  // The full snapshot repeats each read, and reports its failure.
  if (early) deliverEarly().catch(() => {});
  const [services, firstVitals, [streamsBefore, consumers, notes]] = await Promise.all([
    listServices(connection, WAIT_MS, rollCall?.noteServices),
    collectTimedVitals(connection, rollCall?.noteVitals),
    storage,
  ]);
  // Vitals take longer than a ping, so give a busy process a second chance. Standbys answer no pings.
  const active = firstVitals.vitals.filter((report) => report.hook_runner?.role !== 'standby');
  const secondVitals = active.length < services.length ? await collectTimedVitals(connection) : firstVitals;
  const bestVitals = secondVitals.vitals.length > firstVitals.vitals.length ? secondVitals : firstVitals;
  const streamsAfter = errors.length > 0 ? [] : await withFallback(listStreams(connection), []);
  const [firstError] = errors;
  // Not even the caller's own service answered, so the connection is at fault.
  if (firstError !== undefined && services.length === 0) throw firstError;
  // A new leader has not heard from its peers yet, so a copy only counts as lost if it is still unreachable a second
  // later.
  const listPreviouslyBehind = (name: string) =>
    streamsBefore.find((stream) => stream.name === name)?.behind ?? [];
  const streams = streamsAfter.map((stream) => ({
    ...stream,
    behind: stream.behind.filter((server) => listPreviouslyBehind(stream.name).includes(server)),
  }));
  return { services, ...bestVitals, streams, consumers, notes, storageFailure: firstError?.message };
}

/**
 * Returns a function that takes snapshots. If the processes of the last survey all answer and `isConclusive` accepts
 * the result, the caller doesn't wait out the second. The survey itself always does, so the next one expects a new
 * process even if it is slow.
 */
export function createSurveyor(connection: NatsConnection): Surveyor {
  let expected: Processes | undefined;
  return (isConclusive) =>
    new Promise((resolve, reject) => {
      const deliver = (snapshot: BusSnapshot) => isConclusive?.(snapshot) && resolve(snapshot);
      takeBusSnapshot(connection, expected && isConclusive && { expected, deliver }).then((snapshot) => {
        expected = snapshot;
        resolve(snapshot);
      }, reject);
    });
}

async function collectTimedVitals(connection: NatsConnection, onProgress?: (vitals: Vitals[]) => void) {
  const startMs = performance.now();
  const vitals = await collectVitals(connection, WAIT_MS, onProgress);
  return { vitals, vitalsWindowMs: performance.now() - startMs };
}
