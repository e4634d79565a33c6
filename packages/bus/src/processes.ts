// Finds the processes that are running. NATS can't list them, so they are asked, and have a second to answer.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Vitals } from '@colonnade/contracts';
import { type ServiceInfo, type ServiceStats, Svcm } from '@nats-io/services';
import type { NatsConnection } from '@nats-io/transport-node';
import { fromNatsError, isNoResponders } from './wire-error.ts';

/** One process of a NATS micro service, as reported by PING, INFO and STATS. */
export type ServiceInstance = {
  name: string;
  id: string;
  version: string;
  description: string;
  started: string;
  /** The round-trip time of the PING that discovered the process. */
  rttMs: number;
  requests: number;
  endpoints: { name: string; subject: string; requests: number; averageMs: number }[];
};

export type Processes = { services: ServiceInstance[]; vitals: Vitals[] };

/** A service that takes longer than this to answer is not listed. */
export const WAIT_MS = 1000;
/** How long an unexpected process has to answer after the last expected one. */
const GRACE_MS = 10;
const NS_PER_MS = 1e6;

/** @param onProgress called after each reply, with the processes that have answered all three requests */
export async function listServices(
  connection: NatsConnection,
  waitMs = WAIT_MS,
  onProgress?: (services: ServiceInstance[]) => void,
): Promise<ServiceInstance[]> {
  const startMs = performance.now();
  const client = new Svcm(connection).client({ strategy: 'timer', maxWait: waitMs });
  const rttById = new Map<string, number>();
  const infoById = new Map<string, ServiceInfo>();
  const statsById = new Map<string, ServiceStats>();
  const list = (): ServiceInstance[] =>
    Array.from(statsById.values(), ({ id, name, version, started, endpoints = [] }) => ({
      name,
      id,
      version,
      started,
      description: infoById.get(id)?.description ?? '',
      rttMs: rttById.get(id) ?? waitMs,
      requests: endpoints.reduce((sum, endpoint) => sum + endpoint.num_requests, 0),
      endpoints: endpoints.map((endpoint) => ({
        name: endpoint.name,
        subject: endpoint.subject,
        requests: endpoint.num_requests,
        averageMs: endpoint.average_processing_time / NS_PER_MS,
      })),
    })).sort((a, b) => (`${a.name} ${a.started}` < `${b.name} ${b.started}` ? -1 : 1));
  const listen = async <T>(replies: Promise<AsyncIterable<T>>, keep: (reply: T) => void): Promise<void> => {
    for await (const reply of await replies) {
      keep(reply);
      onProgress?.(list().filter(({ id }) => rttById.has(id) && infoById.has(id)));
    }
  };
  await Promise.all([
    listen(client.ping(), ({ id }) => rttById.set(id, performance.now() - startMs)),
    listen(client.info(), (info) => infoById.set(info.id, info)),
    listen(client.stats(), (stats) => statsById.set(stats.id, stats)),
  ]).catch((error: unknown) => {
    if (!isNoResponders(error)) throw fromNatsError(error, 'services');
  });
  return list();
}

export type RollCall = {
  noteServices(services: ServiceInstance[]): void;
  noteVitals(vitals: Vitals[]): void;
  /** Resolves shortly after the expected processes have answered, and never if one doesn't. */
  answered: Promise<void>;
  /** The answers so far, if they come from exactly the expected processes. */
  readIfExpected(): Processes | undefined;
};

/** Compares the answers to a survey, as they arrive, with the processes that are expected. */
export function startRollCall(expected: Processes): RollCall {
  const roster = formatRoster(expected);
  const complete = Promise.withResolvers<void>();
  let answers: Processes = { services: [], vitals: [] };
  const readIfExpected = () => (formatRoster(answers) === roster ? answers : undefined);
  const note = (part: Partial<Processes>) => {
    answers = { ...answers, ...part };
    if (readIfExpected()) complete.resolve();
  };
  return {
    noteServices: (services) => note({ services }),
    noteVitals: (vitals) => note({ vitals }),
    answered: complete.promise.then(() => sleep(GRACE_MS)),
    readIfExpected,
  };
}

function formatRoster({ services, vitals }: Processes): string {
  const names = [...services.map(({ id }) => id), ...vitals.map(({ service, host }) => `${service} ${host}`)];
  return names.sort().join('\n');
}
