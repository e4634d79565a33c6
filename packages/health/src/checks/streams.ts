import {
  AUDIT_DEAD_STREAM,
  AUDIT_STREAM,
  CONSUMERS,
  EVENTS_STREAM,
  formatPercentFull,
  formatQuantity,
  getStreamCapacityAdvice,
  HEALTH_CHECKS,
  type HealthFinding,
  KMS_STATE_STREAM,
  KMS_USED_GRANTS_STREAM,
  LIMITS,
  type PartName,
  POSSIBLE_CONSUMERS,
  RESTART_NATS_ADVICE,
  SERVICE_EVENTS_STREAM,
  SHARED_FILES_STREAM,
  STREAMS,
  TASK_STATES_STREAM,
  type Vitals,
} from '@colonnade/contracts';
import { findStalledStreams } from '../ack-tracker.ts';
import type { ProcessPlacement } from '../deploy-metadata.ts';
import type { ConsumerLag, StreamStatus } from '../inspect.ts';

/** Above this fraction, the next message may not fit. */
const FULL_SHARE = 0.95;
/** AUDIT has a lower threshold, because it is normally almost empty and replacing a lost host can take days. */
const { usedShare: WARNING_SHARE, auditShare: AUDIT_WARNING_SHARE } = HEALTH_CHECKS.stream.limits;
const HOUR_MS = 3_600_000;
/** One service may use 80% of the service event stream. The margin allows for both byte counts being estimates. */
const MAX_SERVICE_SHARE = 0.79;
const PROVISION_COMMANDS = '"colonnade deploy apply" or "node lib/provision.cjs streams"';

/** The effect of each stream being full, and the remedy. Streams that are not listed drop their oldest messages. */
const FULL_STREAM_ADVICE: Readonly<Record<string, string>> = {
  [AUDIT_STREAM]:
    'When it is full, changes and merges are refused. It keeps each record until every audit-sink has it, so check that all of them run, and look in their logs.',
  [AUDIT_DEAD_STREAM]: `When it is full, a record that a backend refuses holds up the rest. "colonnade audit dead" says why they were refused. ${getStreamCapacityAdvice('audit')}`,
  [EVENTS_STREAM]: `When it is full, hooks, generations and subscribers get no new events. ${getStreamCapacityAdvice('events')}`,
  [SERVICE_EVENTS_STREAM]: `A service that holds 80 % cannot publish. Let that reader catch up. If a subscriber is gone, run "colonnade subscription delete SERVICE". ${getStreamCapacityAdvice('service_events')}`,
  [TASK_STATES_STREAM]:
    'When it is full, new tasks get no identity. End abandoned tasks with "colonnade task state ID cancelled", which frees their space an hour later, and create new ones with --expires-in.',
  [KMS_STATE_STREAM]:
    'When it is full, crypto-kms cannot change its keys. Destroy key versions that no value uses.',
  [KMS_USED_GRANTS_STREAM]:
    'When it is full, crypto-kms refuses changes to keys and tokens. It drains on its own, so slow down the program that is making so many changes.',
  [SHARED_FILES_STREAM]:
    'When it is full, minions cannot share files. Raise SHARED_FILES_MAX_MIB for "node lib/provision.cjs streams", or streams.shared_files_mib in colonnade.yaml.',
};

/** The slowest reader's backlog of service events, which is the only space that cannot be freed. */
export type ServiceEventBacklog = { reader: string; bytes: number };

type StreamUsage = Pick<StreamStatus, 'name' | 'bytes' | 'maxBytes'> & { firstAtMs?: number };

/** Checks the usage of every stream that rejects messages when full. */
export function checkStreamUsage(
  streams: readonly StreamUsage[],
  backlog: ServiceEventBacklog | undefined,
): HealthFinding[] {
  return streams.flatMap((stream): HealthFinding[] => {
    const { name, bytes, maxBytes } = stream;
    const advice = FULL_STREAM_ADVICE[name];
    if (advice === undefined || maxBytes <= 0) return [];
    const isAudit = name === AUDIT_STREAM;
    const isServiceEvents = name === SERVICE_EVENTS_STREAM;
    const usedBytes = isServiceEvents ? backlog?.bytes : bytes;
    if (usedBytes === undefined) return [];
    const used = usedBytes / maxBytes;
    const title = `The stream ${name} is ${formatPercentFull(used)}${isServiceEvents ? ` of events waiting for ${backlog?.reader}` : ''}`;
    const isFull = isServiceEvents
      ? used + LIMITS.serviceEventBytes / maxBytes >= MAX_SERVICE_SHARE
      : used >= FULL_SHARE;
    const detail = isAudit && !isFull ? `${describeTimeLeft(stream)}${advice}` : advice;
    const problem = { urgency: isFull ? 'now' : 'soon', title, detail } as const;
    const isFilling = used >= (isAudit ? AUDIT_WARNING_SHARE : WARNING_SHARE);
    return [{ check: 'stream', about: name, used, problem: isFilling ? problem : undefined }];
  });
}

/**
 * Estimates when a stream will be full, assuming that messages keep arriving at their average rate and none are
 * removed.
 */
function describeTimeLeft({ bytes, maxBytes, firstAtMs }: StreamUsage): string {
  if (firstAtMs === undefined || bytes === 0) return '';
  const hours = Math.floor(((Date.now() - firstAtMs) * (maxBytes / bytes - 1)) / HOUR_MS);
  if (hours < 1) return 'At this rate, it will be full within an hour. ';
  const timeLeft = hours < 48 ? formatQuantity(hours, 'hour') : formatQuantity(Math.floor(hours / 24), 'day');
  return `At this rate, it will be full in about ${timeLeft}. `;
}

/** Reports the required streams and readers that are missing from NATS. */
export function checkStreamsProvisioned(
  streams: readonly StreamStatus[],
  readers: readonly ConsumerLag[],
): HealthFinding[] {
  const existingNames = new Set([...streams.map(({ name }) => name), ...readers.map(formatReaderName)]);
  const requiredConsumers = CONSUMERS.filter(
    ({ stream, optional }) => !optional && existingNames.has(stream),
  );
  return [
    ...STREAMS,
    ...requiredConsumers.map(({ stream, durable }) => formatReaderName({ stream, name: durable })),
  ]
    .filter((name) => !existingNames.has(name))
    .map((name) => ({
      check: 'provisioned',
      about: name,
      problem: {
        urgency: 'now',
        title: `NATS lacks ${name}`,
        detail: `Create it with ${PROVISION_COMMANDS}.`,
      },
    }));
}

export function checkStalledStreams(
  streams: readonly StreamStatus[],
  vitals: readonly Vitals[],
): HealthFinding[] {
  return findStalledStreams(streams, vitals).map((name) => ({
    check: 'storing',
    about: name,
    problem: { urgency: 'now', title: `NATS stores nothing in ${name}`, detail: RESTART_NATS_ADVICE },
  }));
}

/**
 * Returns one problem for each server with missing copies.
 * @param kind for example, `NATS server`
 * @param lostHosts the hosts that are down. `colonnade deploy` names each server after its host
 */
export function checkUnreachableReplicas(
  kind: string,
  streams: readonly Pick<StreamStatus, 'behind'>[],
  lostHosts: readonly string[] = [],
): HealthFinding[] {
  const missingByServer = Map.groupBy(
    streams.flatMap(({ behind }) => behind),
    (server) => server,
  );
  return Array.from(missingByServer, ([server, { length }]) => ({
    check: 'copies',
    about: `${kind} ${server}`,
    problem: {
      urgency: 'soon',
      title: `The ${kind} ${server} is unreachable, so ${formatQuantity(length, 'stream is', 'streams are')} missing a copy`,
      detail: lostHosts.includes(server)
        ? 'Its host is down, so MongoDB, Redis and Sentinel have each lost a member too. Losing another of their hosts would stop the installation. Bring the host back, or replace it.'
        : 'If another server fails, these streams stop working. If the host is up, restart the server, because it does not recover from a full disk by itself: "systemctl restart colonnade-nats", or "colonnade-exchange" for the exchange.',
    },
  }));
}

/**
 * Reports readers that are absent.
 * @param silent the services that are already reported as down
 */
export function checkAbsentReaders(
  readers: readonly ConsumerLag[],
  silent: readonly string[],
  placement: ProcessPlacement = [],
  lostHosts: readonly string[] = [],
): HealthFinding[] {
  const [first, second] = placement.filter(({ service }) => service === 'audit-sink');
  const hasCopy = readers.some(({ name }) => name === 'copy');
  const logs = new Map([
    ['file', { name: hasCopy ? 'the first audit log' : 'the audit log', host: first?.host }],
    ['copy', { name: 'the copy of the audit log', host: second?.host }],
  ]);
  return readers.flatMap((reader): HealthFinding[] => {
    const { stream, name, pending } = reader;
    const user =
      POSSIBLE_CONSUMERS.find((consumer) => consumer.stream === stream && consumer.durable === name)?.user ??
      name;
    const isAbsent = reader.readers + reader.unacknowledged === 0 && pending > 0 && !silent.includes(user);
    if (!isAbsent) return [];
    const processName = name === 'copy' ? `the ${user} with AUDIT_LOG_COPY` : user;
    const log = logs.get(name);
    const description = {
      title: log ? `No ${user} is writing ${log.name}` : `${formatReaderName(reader)} has no active reader`,
      detail: `Start ${processName}, or check its log.`,
    };
    if (log?.host !== undefined && lostHosts.includes(log.host))
      description.detail = `Its host, ${log.host}, does not answer. The log catches up when the host is back.`;
    const about = formatReaderName(reader);
    return [
      {
        check: 'reader',
        part: getInstallationPartForReader(about),
        about,
        problem: { urgency: 'soon', ...description },
      },
    ];
  });
}

/** @param reader as `STREAM/NAME` */
export function getInstallationPartForReader(reader: string): PartName {
  if (!reader.startsWith(`${AUDIT_STREAM}/`)) return 'hook-runner';
  return reader === `${AUDIT_STREAM}/webhook` ? 'audit-webhook' : 'audit-log';
}

const formatReaderName = ({ stream, name }: Pick<ConsumerLag, 'stream' | 'name'>) => `${stream}/${name}`;
