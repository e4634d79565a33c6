import { hostname } from 'node:os';
import {
  decode,
  encodeOrdered,
  type ServiceVitals,
  VITALS_SUBJECT,
  type Vitals,
  zVitals,
} from '@colonnade/contracts';
import type { NatsConnection, Subscription } from '@nats-io/transport-node';
import type { BusLogger } from './logger.ts';
import { fromNatsError, isNoResponders } from './wire-error.ts';

/** Serves this process's vitals until the subscription ends. */
export function subscribeToVitalsRequests(
  connection: NatsConnection,
  service: string,
  read: () => Promise<ServiceVitals & Partial<Pick<Vitals, 'unanswered' | 'host'>>>,
  logger: BusLogger,
): Subscription {
  const defaults = { disks: [], certificates: [], master_tokens: [], unanswered: [] };
  return connection.subscribe(VITALS_SUBJECT, {
    callback(error, message) {
      if (error) return;
      read()
        .then((ownVitals) =>
          message.respond(
            encodeOrdered(zVitals, {
              service,
              host: hostname(),
              ...defaults,
              ...ownVitals,
              clock_ms: Date.now(),
            }),
          ),
        )
        .catch((err) => logger.warn({ err }, 'the vitals could not be sent'));
    },
  });
}

/** The vitals of every process that answers in time. @throws ColonnadeError `bus_unavailable` */
export async function collectVitals(
  connection: NatsConnection,
  waitMs: number,
  onProgress?: (vitals: Vitals[]) => void,
): Promise<Vitals[]> {
  try {
    const replies = await connection.requestMany(VITALS_SUBJECT, '', { strategy: 'timer', maxWait: waitMs });
    const vitals: Vitals[] = [];
    for await (const { data } of replies) {
      vitals.push(decode(zVitals, data));
      onProgress?.([...vitals]);
    }
    return vitals;
  } catch (error) {
    if (isNoResponders(error)) return [];
    throw fromNatsError(error, 'services');
  }
}
