import { isDeepStrictEqual } from 'node:util';
import {
  AUDIT_STREAM,
  auditCopyConsumer,
  CONSUMERS,
  type ConsumerDefinition,
  EVENTS_STREAM,
  formatQuantity,
  POSSIBLE_STREAMS,
  SERVICE_EVENTS_STREAM,
} from '@colonnade/contracts';
import {
  type ConsumerInfo,
  JetStreamApiError,
  type JetStreamManager,
  jetstreamManager,
  RetentionPolicy,
  type StreamConfig,
} from '@nats-io/jetstream';
import type { NatsConnection } from '@nats-io/transport-node';
import type { BusLogger } from './logger.ts';
import { undefinedIfNotFound } from './not-found.ts';
import { isColonnadeStream } from './ownership.ts';
import { supportsBatches } from './publish-batch.ts';
import { removeWebhookReader } from './remove-webhook-reader.ts';
import {
  checkProvisioningRequirements,
  logServerWarnings,
  rethrowWithAccessAdvice,
} from './requirements/check.ts';
import { explainLimitError, formatMib } from './requirements/limits.ts';
import { retryWhileLeaderless } from './retry-while-leaderless.ts';
import {
  buildConsumerConfig,
  computeDesiredStreams,
  type DesiredStream,
  type ExistingStreams,
  type StreamSettings,
} from './streams.ts';

/** One difference between the actual and the desired configuration. */
export type StreamConfigChange = {
  /** A description for the operator, such as `AUDIT: num_replicas 3 -> 1`. */
  text: string;
  /** The setting that removes copies, space or a reader. Undefined if nothing is lost. */
  removedBy?: keyof StreamSettings | undefined;
};

export type ProvisioningPlan = {
  changes: readonly StreamConfigChange[];
  /** Tells the operator about each stream that holds too much to shrink. */
  warnings: readonly string[];
  /**
   * Applies the changes in order.
   * @throws the server's error; earlier changes are not rolled back
   */
  apply(): Promise<void>;
};

/** A cluster may drop a request, so a step is retried unless `runsOnce` is set. */
type Step = {
  changes: readonly StreamConfigChange[];
  run(manager: JetStreamManager): Promise<unknown>;
  runsOnce?: true;
};

/** A stream shrinks only if it would be no fuller than this, because messages keep arriving meanwhile. */
const MAX_USAGE_AFTER_SHRINKING = 0.9;

/** Removing this reader loses no records, because the stream keeps them until the primary log's reader has them. */
const REMOVE_AUDIT_COPY: Step = {
  changes: [{ text: `${AUDIT_STREAM} ${auditCopyConsumer.durable}: removed` }],
  run: (manager) =>
    manager.consumers.delete(AUDIT_STREAM, auditCopyConsumer.durable).catch(undefinedIfNotFound),
};

/**
 * Compares the streams and their durable consumers with the settings, without changing anything. Requires the
 * `provisioner` user.
 *
 * AUDIT uses interest retention, which drops a message once every consumer has acknowledged it. Without consumers it
 * would drop messages immediately, so that policy is only set after they exist.
 * @throws ColonnadeError `misconfigured` if another application's stream or a limit is in the way; the server's error
 */
export async function planStreams(
  connection: NatsConnection,
  settings: StreamSettings,
  logger: BusLogger,
): Promise<ProvisioningPlan> {
  await logServerWarnings(connection, logger);
  const manager = await jetstreamManager(connection, { checkAPI: false });
  const { present, foreign, usedBytes } = await readStreams(manager).catch(rethrowWithAccessAdvice);
  const desiredStreams = computeDesiredStreams(settings, present, supportsBatches(connection));
  const { streams, warnings } = protectContents(desiredStreams, present, usedBytes);
  const steps = streams.map((desired) => planStreamStep(desired, present, settings));
  const consumers: ConsumerDefinition[] = [];
  const newConsumers: ConsumerDefinition[] = [];
  for (const consumer of [...CONSUMERS, ...(settings.auditCopy ? [auditCopyConsumer] : [])]) {
    const existing = present.has(consumer.stream) ? await findConsumerInfo(manager, consumer) : undefined;
    const isDesired = !consumer.optional || (settings.auditWebhook ?? existing !== undefined);
    if (isDesired) consumers.push(consumer);
    if (isDesired && existing === undefined) newConsumers.push(consumer);
    if (isDesired) steps.push(planConsumerStep(consumer, existing));
    else if (existing !== undefined) steps.push(planRemovalStep(connection, consumer, existing));
  }
  // Restoring a cluster's backup on a single host also restores this consumer. Nothing reads it there, so AUDIT would
  // fill up.
  if (
    settings.auditCopy === false &&
    present.has(AUDIT_STREAM) &&
    (await findConsumerInfo(manager, auditCopyConsumer))
  )
    steps.push(REMOVE_AUDIT_COPY);
  steps.push(planInterestRetentionStep(present.get(AUDIT_STREAM)));
  const changes = steps.flatMap((step) => step.changes);
  const isNew = !present.has(EVENTS_STREAM) && !present.has(SERVICE_EVENTS_STREAM);
  const requirements = { streams, consumers, present, newConsumers, foreign };
  if (changes.length > 0)
    await checkProvisioningRequirements(connection, requirements, logger).catch(rethrowWithAccessAdvice);
  return {
    changes,
    warnings,
    async apply() {
      for (const { run, runsOnce } of steps.filter(({ changes }) => changes.length > 0))
        await (runsOnce ? run(manager) : retryWhileLeaderless(() => run(manager))).catch((cause: Error) =>
          rethrowWithAccessAdvice(explainLimitError(cause, requirements)),
        );
      if (settings.hasDefaultEventSizes && isNew) await enlargeServiceEvents(manager, logger);
    },
  };
}

/** Leaves a stream's size alone if its contents wouldn't fit, because NATS would delete the oldest messages. */
function protectContents(
  desiredStreams: readonly DesiredStream[],
  present: ExistingStreams,
  usedBytes: ReadonlyMap<string, number>,
): { streams: DesiredStream[]; warnings: string[] } {
  const warnings: string[] = [];
  const streams = desiredStreams.map((desired) => {
    const { name, max_bytes: bytes = -1 } = desired;
    const currentBytes = present.get(name)?.max_bytes ?? 0;
    const used = usedBytes.get(name) ?? 0;
    // A size of -1 means no limit.
    const isShrinking = bytes > 0 && (bytes < currentBytes || currentBytes < 0);
    if (!isShrinking || used <= bytes * MAX_USAGE_AFTER_SHRINKING) return desired;
    warnings.push(
      `${name} keeps its size, because it holds ${formatMib(used)}, which is too much for ${formatMib(bytes)}. Choose a larger size, or try again when it holds less`,
    );
    return { ...desired, max_bytes: currentBytes };
  });
  return { streams, warnings };
}

/** This comes last and may be refused, so that an account with just enough space for the streams is still usable. */
async function enlargeServiceEvents(manager: JetStreamManager, logger: BusLogger): Promise<void> {
  try {
    await retryWhileLeaderless(() =>
      manager.streams.update(SERVICE_EVENTS_STREAM, { max_bytes: 2 * 1024 ** 3 }),
    );
  } catch (error) {
    if (!(error instanceof JetStreamApiError)) throw error;
    logger.warn(
      { why: error.message },
      `NATS refused 2048 MiB for ${SERVICE_EVENTS_STREAM}, so it has a quarter of the size of ${EVENTS_STREAM}. To choose its size, set SERVICE_EVENTS_MAX_MIB`,
    );
  }
}

async function readStreams(
  manager: JetStreamManager,
): Promise<Record<'present' | 'foreign', ExistingStreams> & { usedBytes: ReadonlyMap<string, number> }> {
  const present = new Map<string, StreamConfig>();
  const foreign = new Map<string, StreamConfig>();
  const usedBytes = new Map<string, number>();
  for (const name of POSSIBLE_STREAMS) {
    const info = await retryWhileLeaderless(() => manager.streams.info(name)).catch(undefinedIfNotFound);
    if (info === undefined) continue;
    (isColonnadeStream(info.config) ? present : foreign).set(name, info.config);
    usedBytes.set(name, info.state.bytes);
  }
  return { present, foreign, usedBytes };
}

function findConsumerInfo(manager: JetStreamManager, { stream, durable }: ConsumerDefinition) {
  return retryWhileLeaderless(() => manager.consumers.info(stream, durable))
    .catch(undefinedIfNotFound)
    .catch(rethrowWithAccessAdvice);
}

function planStreamStep(desired: DesiredStream, present: ExistingStreams, settings: StreamSettings): Step {
  const { name } = desired;
  const existing = present.get(name);
  if (existing === undefined) {
    return {
      changes: [{ text: `${name}: new` }],
      run: (manager) =>
        manager.streams.add({ retention: RetentionPolicy.Limits, ...desired } as StreamConfig),
    };
  }
  const changes = listDifferences(name, existing, desired).map(
    ({ field, text, isDecrease }): StreamConfigChange => {
      if (!isDecrease) return { text };
      if (field === 'num_replicas') return { text, removedBy: 'replicas' };
      if (field !== 'max_bytes') return { text };
      if (name === SERVICE_EVENTS_STREAM && settings.maxServiceEventsBytes !== undefined)
        return { text, removedBy: 'maxServiceEventsBytes' };
      return { text, removedBy: name.startsWith(AUDIT_STREAM) ? 'maxAuditBytes' : 'maxEventsBytes' };
    },
  );
  return { changes, run: (manager) => manager.streams.update(name, desired) };
}

function planConsumerStep(consumer: ConsumerDefinition, existing: ConsumerInfo | undefined): Step {
  const { stream, durable } = consumer;
  const desired = buildConsumerConfig(consumer);
  if (existing === undefined) {
    return {
      changes: [{ text: `${stream} ${durable}: new` }],
      run: (manager) => manager.consumers.add(stream, desired),
    };
  }
  return {
    changes: listDifferences(`${stream} ${durable}`, existing.config, desired),
    run: (manager) => manager.consumers.update(stream, durable, desired),
  };
}

/** The server allows switching retention between limits and interest, although the client's type does not. */
function planInterestRetentionStep(existing: StreamConfig | undefined): Step {
  const config: Partial<StreamConfig> = { retention: RetentionPolicy.Interest };
  return {
    changes:
      existing?.retention === RetentionPolicy.Interest
        ? []
        : [{ text: `${AUDIT_STREAM}: drops a record once every reader has it` }],
    run: (manager) => manager.streams.update(AUDIT_STREAM, config),
  };
}

function planRemovalStep(
  connection: NatsConnection,
  consumer: ConsumerDefinition,
  existing: ConsumerInfo,
): Step {
  const waiting = existing.num_pending + existing.num_ack_pending;
  const text = `${consumer.stream} ${consumer.durable}: removed; ${formatQuantity(waiting, 'message waits', 'messages wait')} for it`;
  return {
    changes: [{ text, removedBy: 'auditWebhook' }],
    run: (manager) => removeWebhookReader(connection, manager),
    // A retry could lose the gap record or duplicate it.
    runsOnce: true,
  };
}

type Difference = { field: string; text: string; isDecrease: boolean };

/** Lists the fields of `desired` that differ from the current values. The server omits fields that are 0 or false. */
function listDifferences(name: string, existing: object, desired: object): readonly Difference[] {
  const currentValues = new Map<string, unknown>(Object.entries(existing));
  return Object.entries(desired).flatMap(([field, next]: [string, unknown]) => {
    const current = currentValues.get(field);
    if (isDeepStrictEqual(current || undefined, next || undefined)) return [];
    const text = `${name}: ${field} ${JSON.stringify(current)} -> ${JSON.stringify(next)}`;
    return [{ field, text, isDecrease: Number(next) < Number(current) }];
  });
}
