import { setTimeout as sleep } from 'node:timers/promises';
import { POSSIBLE_CONSUMERS, POSSIBLE_STREAMS } from '@colonnade/contracts';
import { jetstreamManager } from '@nats-io/jetstream';
import type { NatsConnection } from '@nats-io/transport-node';
import { findServerNames } from './deploy-metadata.ts';
import { isNotFound } from './not-found.ts';
import { isColonnadeStream } from './ownership.ts';
import { findUnreachableReplicas } from './replicas.ts';
import { fromNatsError } from './wire-error.ts';

export type StreamStatus = {
  name: string;
  messages: number;
  bytes: number;
  maxBytes: number;
  firstSeq: number;
  lastSeq: number;
  /** The Unix time at which the oldest remaining message was stored. */
  firstAtMs: number;
  /** The Unix time at which the last message was stored. */
  lastAtMs: number;
  /** The current time on the clock that set those two. */
  seenAtMs: number;
  /** `copies` is the number of servers that should hold the stream, and `behind` names the unreachable ones. */
  copies: number;
  behind: string[];
};

export type ConsumerLag = {
  stream: string;
  name: string;
  /**
   * `pending` counts undelivered messages, `unacknowledged` counts delivered ones, and `readers` counts waiting pull
   * requests.
   */
  pending: number;
  unacknowledged: number;
  readers: number;
  redelivered: number;
  /** Every message up to this one is acknowledged. */
  handledSeq: number;
};

export const INSPECT_TIMEOUT_MS = 5000;
/**
 * The maximum number of times to check the consumers within WAIT_MS. One check is not enough, because a reader appears
 * to be absent between pulls.
 */
const MAX_POLLS = 10;
const POLL_INTERVAL_MS = 80;

export async function listStreams(
  connection: NatsConnection,
  timeout = INSPECT_TIMEOUT_MS,
): Promise<StreamStatus[]> {
  const manager = await jetstreamManager(connection, { checkAPI: false, timeout });
  const requests = POSSIBLE_STREAMS.map((name) => manager.streams.info(name).catch(ignoreNotFound(name)));
  const infos = (await Promise.all(requests)).flatMap((info) =>
    info && isColonnadeStream(info.config) ? [info] : [],
  );
  const servers = findServerNames(infos);
  return infos.map((info) => {
    const { messages, bytes, first_seq: firstSeq, last_seq: lastSeq } = info.state;
    return {
      name: info.config.name,
      copies: info.config.num_replicas,
      behind: findUnreachableReplicas(info, servers),
      messages,
      bytes,
      maxBytes: info.config.max_bytes,
      firstSeq,
      lastSeq,
      firstAtMs: Math.max(0, Date.parse(info.state.first_ts)),
      lastAtMs: Math.max(0, Date.parse(info.state.last_ts)),
      seenAtMs: info.ts === undefined ? Date.now() : Date.parse(info.ts),
    };
  });
}

export async function listConsumers(
  connection: NatsConnection,
  timeout = INSPECT_TIMEOUT_MS,
): Promise<ConsumerLag[]> {
  const lagByKey = new Map<string, ConsumerLag>();
  for (let poll = 1; ; poll++) {
    for (const consumer of await readConsumerLags(connection, timeout)) {
      const key = `${consumer.stream}/${consumer.name}`;
      if (!lagByKey.get(key)?.readers) lagByKey.set(key, consumer);
    }
    const consumers = [...lagByKey.values()];
    if (poll === MAX_POLLS || consumers.every(({ readers }) => readers > 0)) return consumers;
    await sleep(POLL_INTERVAL_MS);
  }
}

async function readConsumerLags(connection: NatsConnection, timeout: number): Promise<ConsumerLag[]> {
  const manager = await jetstreamManager(connection, { checkAPI: false, timeout });
  const requests = POSSIBLE_CONSUMERS.map(async ({ stream, durable: name }): Promise<ConsumerLag[]> => {
    const info = await manager.consumers.info(stream, name).catch(ignoreNotFound(name));
    if (info === undefined) return [];
    const { num_pending: pending, num_ack_pending: unacknowledged, num_waiting: readers } = info;
    const redelivered = info.num_redelivered;
    const handledSeq = info.ack_floor.stream_seq;
    return [{ stream, name, pending, unacknowledged, readers, redelivered, handledSeq }];
  });
  return (await Promise.all(requests)).flat();
}

/** Turns "not found" into undefined, and rethrows any other failure. */
export function ignoreNotFound(label: string): (error: unknown) => undefined {
  return (error) => {
    if (isNotFound(error)) return undefined;
    throw fromNatsError(error, label);
  };
}
