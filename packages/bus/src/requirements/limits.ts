import { ColonnadeError, type ConsumerDefinition, formatQuantity } from '@colonnade/contracts';
import type { JetStreamAccountStats } from '@nats-io/jetstream';
import { millis } from '@nats-io/transport-node';
import type { DesiredStream, ExistingStreams } from '../streams.ts';

/** The streams that should exist after provisioning, and those that exist now. */
export type StreamRequirements = {
  streams: readonly DesiredStream[];
  consumers: readonly ConsumerDefinition[];
  present: ExistingStreams;
  newConsumers: readonly ConsumerDefinition[];
};

type Usage = Omit<JetStreamAccountStats, 'api'>;

const LOWER_SIZES_ADVICE = 'or lower AUDIT_MAX_MIB, EVENTS_MAX_MIB or SERVICE_EVENTS_MAX_MIB';

export const formatMib = (bytes: number) => `${Math.ceil(bytes / 1024 ** 2)} MiB`;
const getMaxBytes = ({ max_bytes = 0 }: DesiredStream) => Math.max(max_bytes, 0);
const getReplicatedBytes = (stream: DesiredStream) => getMaxBytes(stream) * (stream.num_replicas ?? 1);
const sum = (numbers: readonly number[]) => numbers.reduce((total, value) => total + value, 0);
const getMaxAckPending = (consumers: StreamRequirements['consumers']) =>
  Math.max(0, ...consumers.map((consumer) => consumer.maxAckPending));

/** Lists the account's limits at which provisioning would stop. Whatever already exists is never held against it. */
export function checkAccountLimits(
  account: JetStreamAccountStats,
  requirements: StreamRequirements,
): string[] {
  const { tiers } = account;
  if (tiers === undefined) return checkUsage(account, requirements, getReplicatedBytes);
  // A tier holds the streams with one number of copies, and counts the size of each stream only once.
  return [...Map.groupBy(requirements.streams, (stream) => stream.num_replicas ?? 1)].flatMap(
    ([copies, streams]) => {
      const tier = tiers[`R${copies}`];
      if (tier === undefined) {
        const availableTiers = Object.keys(tiers).join(', ');
        return `the account has no JetStream tier R${copies}, only ${availableTiers}: add that tier, or change NATS_REPLICAS`;
      }
      const present = new Map(
        [...requirements.present].filter(([, config]) => config.num_replicas === copies),
      );
      const newConsumers = requirements.newConsumers.filter((consumer) =>
        streams.some(({ name }) => name === consumer.stream),
      );
      return checkUsage(tier, { ...requirements, streams, present, newConsumers }, getMaxBytes);
    },
  );
}

function checkUsage(
  usage: Usage,
  requirements: StreamRequirements,
  countBytes: typeof getMaxBytes,
): string[] {
  const { limits } = usage;
  const { streams, consumers, present, newConsumers } = requirements;
  const existing = streams.flatMap(({ name }) => present.get(name) ?? []);
  const added = streams.length - existing.length;
  const grown = streams.filter((stream) => getMaxBytes(stream) > (present.get(stream.name)?.max_bytes ?? 0));
  const neededBytes = sum(streams.map(countBytes));
  const ownBytes = sum(existing.map(countBytes));
  // Before 2.15.4, NATS reports reservations without their copies, so other applications may have more than this.
  const foreignBytes = Math.max(0, (usage.reserved_storage ?? 0) - ownBytes);
  const space = neededBytes > ownBytes ? neededBytes + foreignBytes : 0;
  const consumerCounts = newConsumers.map(
    ({ stream }) => consumers.filter((consumer) => consumer.stream === stream).length,
  );
  return [
    ...checkSizeLimit('max_file', limits.max_storage, space),
    ...checkSizeLimit(
      'disk_max_stream_bytes',
      limits.storage_max_stream_bytes || -1,
      Math.max(0, ...grown.map(getMaxBytes)),
    ),
    ...checkCountLimit('max_streams', limits.max_streams, added > 0 ? usage.streams + added : 0),
    ...checkCountLimit('max_consumers', limits.max_consumers, Math.max(0, ...consumerCounts)),
    ...checkCountLimit('max_ack_pending', limits.max_ack_pending, getMaxAckPending(newConsumers)),
  ];
}

function checkSizeLimit(setting: string, limit: number, needed: number): string[] {
  if (limit < 0 || needed <= limit) return [];
  return [
    `the account's ${setting} is ${formatMib(limit)}: raise it to at least ${formatMib(needed)}, ${LOWER_SIZES_ADVICE}`,
  ];
}

function checkCountLimit(setting: string, limit: number, needed: number): string[] {
  return limit > 0 && needed > limit
    ? [`the account's ${setting} is ${limit}: raise it to at least ${needed}`]
    : [];
}

/**
 * Adds the setting and the required value to the server's refusal. This covers the limits that cannot be checked in
 * advance, because NATS doesn't show the server's own limits to an account.
 */
export function explainLimitError(cause: Error, { streams, consumers }: StreamRequirements): Error {
  const windowS = millis(Math.max(...streams.map((stream) => stream.duplicate_window ?? 0))) / 1000;
  const fixes: readonly (readonly [RegExp, string])[] = [
    // A cluster also reports "insufficient resources" while a stream gains copies, but that is temporary.
    [
      /insufficient storage/u,
      `the streams need ${formatMib(sum(streams.map(getMaxBytes)))} on each NATS server: raise max_file_store in its configuration and the account's max_file if it has one, ${LOWER_SIZES_ADVICE}`,
    ],
    [
      /duplicates window .* server limit/u,
      `the streams need a longer duplicate window: raise duplicate_window to ${windowS}s in the server's JetStream limits`,
    ],
    [
      /max ack pending exceeds/u,
      `the consumers need a max_ack_pending of ${getMaxAckPending(consumers)}: raise it in the JetStream limits of the server and the account`,
    ],
    [
      /maximum number of streams/u,
      `Colonnade needs ${formatQuantity(streams.length, 'stream')}: raise the account's max_streams`,
    ],
  ];
  const [, fix] = fixes.find(([pattern]) => pattern.test(cause.message)) ?? [];
  return fix ? new ColonnadeError('misconfigured', `${fix} (${cause.message})`, { cause }) : cause;
}
