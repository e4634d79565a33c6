import { AUDIT_STREAM } from '../audit/audit.ts';
import { EVENTS_STREAM } from '../events/events.ts';
import { SERVICE_EVENTS_STREAM } from '../events/service-events.ts';
import type { BusUser } from './endpoints.ts';

/**
 * A durable pull consumer, created by the provisioner and read by a single user. Redeliveries are unlimited, so the
 * server never gives up on a message.
 */
export type ConsumerDefinition = {
  stream: string;
  durable: string;
  user: BusUser;
  /** With `all`, an acknowledgment covers all earlier messages. Use it only if there is one reader at a time. */
  ack: 'all' | 'explicit';
  /** A message is redelivered if the reader is silent for this long. A busy reader sends `working` to prevent that. */
  ackWaitMs: number;
  /** The maximum number of messages that are delivered but not yet acknowledged. */
  maxAckPending: number;
  /**
   * An optional consumer exists only if its reader runs, because it would otherwise retain the stream's messages
   * forever.
   */
  optional: boolean;
};

/** Kept short, because after a kill -9 the next reader waits this long for the dead reader's messages. */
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

/** Feeds a second log file on another host, so that losing a disk loses no records. This consumer is never removed. */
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
 * A second consumer of the same events, which records the minions that they affect. This way, a hook that hangs delays
 * later events but does not delay generations.
 */
export const affectedMinionsConsumer: ConsumerDefinition = {
  ...hooksConsumer,
  durable: 'hook-runner-touches',
};

/** Service events have their own consumer, so that a flood of them does not delay the estate's events. */
export const serviceEventHooksConsumer: ConsumerDefinition = {
  ...hooksConsumer,
  stream: SERVICE_EVENTS_STREAM,
  // Other services' events get past a backlog of this size. A shared NATS server need not allow more.
  maxAckPending: 4096,
};

/** The durable consumers that provisioning looks for in every installation. */
export const CONSUMERS: readonly ConsumerDefinition[] = [
  auditFileConsumer,
  auditWebhookConsumer,
  hooksConsumer,
  affectedMinionsConsumer,
  serviceEventHooksConsumer,
];

/** Every durable consumer that can exist. Permissions, `status` and `health` are derived from this list. */
export const POSSIBLE_CONSUMERS: readonly ConsumerDefinition[] = [...CONSUMERS, auditCopyConsumer];

/** The subjects that a reader needs in order to fetch messages, inspect its consumer and acknowledge. */
export function listReaderPermissions({ stream, durable }: ConsumerDefinition): readonly string[] {
  return [
    `$JS.API.CONSUMER.MSG.NEXT.${stream}.${durable}`,
    `$JS.API.CONSUMER.INFO.${stream}.${durable}`,
    `$JS.ACK.${stream}.${durable}.>`,
  ];
}

/** The subjects that the provisioner needs for a consumer. It can delete only optional consumers. */
export function listProvisionerPermissions({
  stream,
  durable,
  optional,
}: ConsumerDefinition): readonly string[] {
  return [
    `$JS.API.CONSUMER.CREATE.${stream}.${durable}`,
    `$JS.API.CONSUMER.INFO.${stream}.${durable}`,
    ...(optional ? [`$JS.API.CONSUMER.DELETE.${stream}.${durable}`] : []),
  ];
}
