import { AUDIT_STREAM } from './audit.ts';
import type { BusUser } from './endpoints.ts';
import { EVENTS_STREAM } from './events.ts';
import { SERVICE_EVENTS_STREAM } from './service-events.ts';

/**
 * A durable pull consumer: made by the provisioner only, read by one user only. Deliveries are unlimited, so nothing is
 * given up by the server.
 */
export type ConsumerDefinition = {
  stream: string;
  durable: string;
  user: BusUser;
  /** `all`: one acknowledgement covers everything before it, for a consumer that has one reader at a time. */
  ack: 'all' | 'explicit';
  /** Without a word from the reader for this long, a message is delivered again. The reader says `working` meanwhile. */
  ackWaitMs: number;
  /** Messages delivered and not yet acknowledged, at most. */
  maxAckPending: number;
  /** An optional consumer exists only where its reader runs. Otherwise it would hold the stream's messages for ever. */
  optional: boolean;
};

/** Short, because after a kill -9 the next reader waits this long for what the dead one had taken. */
const SHORT_ACK_WAIT_MS = 3000;

export const auditFileConsumer: ConsumerDefinition = {
  stream: AUDIT_STREAM,
  durable: 'file',
  user: 'audit-sink',
  ack: 'all',
  ackWaitMs: SHORT_ACK_WAIT_MS,
  maxAckPending: 4096,
  optional: false,
};

/** Feeds a second log file on another host, so that one lost disk loses no record. It is never removed. */
export const auditCopyConsumer: ConsumerDefinition = { ...auditFileConsumer, durable: 'copy' };

export const auditWebhookConsumer: ConsumerDefinition = {
  stream: AUDIT_STREAM,
  durable: 'webhook',
  user: 'audit-sink',
  ack: 'explicit',
  ackWaitMs: 15_000,
  maxAckPending: 8192,
  optional: true,
};

export const hooksConsumer: ConsumerDefinition = {
  stream: EVENTS_STREAM,
  durable: 'hook-runner',
  user: 'hook-runner',
  ack: 'explicit',
  ackWaitMs: SHORT_ACK_WAIT_MS,
  maxAckPending: 256,
  optional: false,
};

/**
 * A second reader of the same events, which notes the minions they touch. So a hanging hook delays later events, but no
 * generation.
 */
export const touchesConsumer: ConsumerDefinition = { ...hooksConsumer, durable: 'hook-runner-touches' };

/** Services' events have a consumer of their own, so that many of them do not delay the estate's events. */
export const serviceHooksConsumer: ConsumerDefinition = { ...hooksConsumer, stream: SERVICE_EVENTS_STREAM };

/** The durable consumers that provisioning looks for in every installation. */
export const CONSUMERS: readonly ConsumerDefinition[] = [
  auditFileConsumer,
  auditWebhookConsumer,
  hooksConsumer,
  touchesConsumer,
  serviceHooksConsumer,
];

/** Every durable consumer there can be; rights, `status` and `health` are made from this list. */
export const POSSIBLE_CONSUMERS: readonly ConsumerDefinition[] = [...CONSUMERS, auditCopyConsumer];

/** What the reader of a consumer may publish: ask for the next messages, look, acknowledge. */
export function readerRights({ stream, durable }: ConsumerDefinition): readonly string[] {
  return [
    `$JS.API.CONSUMER.MSG.NEXT.${stream}.${durable}`,
    `$JS.API.CONSUMER.INFO.${stream}.${durable}`,
    `$JS.ACK.${stream}.${durable}.>`,
  ];
}

/** What the provisioner may publish for a consumer; it may take away only an optional one. */
export function makerRights({ stream, durable, optional }: ConsumerDefinition): readonly string[] {
  return [
    `$JS.API.CONSUMER.CREATE.${stream}.${durable}`,
    `$JS.API.CONSUMER.INFO.${stream}.${durable}`,
    ...(optional ? [`$JS.API.CONSUMER.DELETE.${stream}.${durable}`] : []),
  ];
}
