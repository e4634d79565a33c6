import type { ConsumerLag, ProcessPlacement, StreamStatus } from '@colonnade/bus';
import { findStalledStreams } from '@colonnade/bus/ack-tracker';
import {
  AUDIT_DEAD_STREAM,
  AUDIT_STREAM,
  CONSUMERS,
  EVENTS_STREAM,
  FREE_SPACE_ADVICE,
  formatQuantity,
  getStreamCapacityAdvice,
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
import type { HealthCheck, ProblemDefinition } from '../check.ts';
import type { BusEvidence, HealthEvidence, ServiceEventBacklog } from '../evidence.ts';
import { STREAM_DEPENDENTS } from '../evidence-sources.ts';
import { buildUnresponsiveFinding, formatPercentFull, type HealthFinding, TRY_AGAIN } from '../findings.ts';

const PROVISIONED_PROBLEM = {
  name: 'provisioned',
  kind: 'stream',
  needs: ['streams'],
  when: 'a NATS stream or reader is missing',
  alert: 'StreamIsMissing',
  summary: '@ is missing from NATS.',
  remedy:
    'First check that NATS [still has its volume](../operate/lost-data.md), because a new stream starts empty. Then run `colonnade deploy apply`, or [provision the streams](../operate/install-by-hand.md#1-nats) again if you installed by hand.',
} as const satisfies ProblemDefinition;

export const provisionedStreamsCheck: HealthCheck<BusEvidence> = {
  name: 'provisioned',
  part: 'nats',
  skipWithout: ['streams'],
  defines: [PROVISIONED_PROBLEM],
  run: ({ streams, consumers }) => checkStreamsProvisioned(streams, consumers),
};

const STORING_PROBLEM = {
  name: 'storing',
  kind: 'stream',
  needs: ['vitals', 'streams'],
  when: "a stream isn't acknowledging messages. After its disk fills up, nats-server stays in this state until it restarts",
  alert: 'NatsStoresNothing',
  summary: 'NATS cannot store messages in @.',
  remedy:
    "Free up space on nats-server's disk without deleting its own files. Colonnade then [restarts its own servers](../operate/outages.md#automatic-restarts). Restart any other server yourself.",
} as const satisfies ProblemDefinition;

export const stalledStreamsCheck: HealthCheck<BusEvidence> = {
  name: 'storing',
  part: 'nats',
  defines: [STORING_PROBLEM],
  run: ({ streams, vitals }) => checkStalledStreams(streams, vitals),
};

const COPIES_PROBLEM = {
  name: 'copies',
  kind: 'stream',
  needs: ['streams'],
  when: 'a NATS or exchange server is missing its copies of streams',
  alert: 'CopiesAreLost',
  summary: 'Stream replicas are missing from the @.',
  remedy:
    "If the server's host is down, bring it back or [replace it](../operate/hosts.md#replace-a-lost-host) before another one fails. Otherwise, check the server's disk. After a full disk it needs a restart, which is [automatic](../operate/outages.md#automatic-restarts) for the servers that Colonnade runs.",
} as const satisfies ProblemDefinition;

export const streamReplicasCheck: HealthCheck<BusEvidence> = {
  name: 'copies',
  part: 'nats',
  defines: [COPIES_PROBLEM],
  run: (evidence) => checkUnreachableReplicas('NATS server', evidence.streams, evidence.lostHosts),
};

export const STREAM_PROBLEM = {
  name: 'stream',
  kind: 'stream',
  needs: ['streams'],
  limits: { usedShare: 0.7, auditShare: 0.1, doctorShare: 0.8 },
  when: 'a stream that refuses messages when full has reached {usedShare}. For `AUDIT`, which is normally almost empty, the threshold is {auditShare}, and `health` estimates when it will be full. For `EVENTS_EXTERNAL`, only unhandled events count. The problem becomes urgent near 80%, because that is the most that one service can use. `doctor` fails above {doctorShare}',
  alert: 'StreamFills',
  summary: 'The stream @ is filling up.',
  remedy:
    'Follow the advice in `colonnade health`, which depends on the stream. For `AUDIT`, check that every audit-sink is running. For `EVENTS_EXTERNAL`, let the slowest subscriber catch up. If it has been retired, delete its subscription, which discards its waiting events. To gain time, [make the stream larger](../operate/monitoring.md#make-a-stream-larger).',
} as const satisfies ProblemDefinition;

export const streamUsageCheck: HealthCheck = {
  name: 'stream',
  part: 'nats',
  defines: [STREAM_PROBLEM],
  run: ({ streams, unhandled }) => checkStreamUsage(streams, unhandled),
};

export const unresponsiveStreamCheck: HealthCheck = {
  name: 'service',
  part: 'nats',
  run: checkUnresponsiveStream,
};

const READER_PROBLEM = {
  name: 'reader',
  kind: 'stream',
  needs: ['streams'],
  when: 'a reader has a backlog and nothing is consuming it, or its oldest message is over the limit of `waiting`',
  alert: 'ReaderIsBehind',
  summary: 'The reader @ has stopped, or is far behind.',
  remedy:
    'Start the service that `colonnade health` names, or read its log if it is already running. It catches up by itself.',
} as const satisfies ProblemDefinition;

export const absentReadersCheck: HealthCheck = {
  name: 'reader',
  defines: [READER_PROBLEM],
  run: (evidence) =>
    checkAbsentReaders(evidence.consumers, evidence.silent, evidence.notes.placement, evidence.lostHosts),
};

/** Above this fraction, the next message may not fit. */
const FULL_SHARE = 0.95;
/** AUDIT has a lower threshold, because it is normally almost empty and replacing a lost host can take days. */
const { usedShare: WARNING_SHARE, auditShare: AUDIT_WARNING_SHARE } = STREAM_PROBLEM.limits;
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
    const usedShare = usedBytes / maxBytes;
    const title = `The stream ${name} is ${formatPercentFull(usedShare)}${isServiceEvents ? ` of events waiting for ${backlog?.reader}` : ''}`;
    const isFull = isServiceEvents
      ? usedShare + LIMITS.serviceEventBytes / maxBytes >= MAX_SERVICE_SHARE
      : usedShare >= FULL_SHARE;
    const detail = isAudit && !isFull ? `${describeTimeLeft(stream)}${advice}` : advice;
    const problem = { urgency: isFull ? 'now' : 'soon', title, detail } as const;
    const isFilling = usedShare >= (isAudit ? AUDIT_WARNING_SHARE : WARNING_SHARE);
    return [{ check: STREAM_PROBLEM.name, about: name, usedShare, problem: isFilling ? problem : undefined }];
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
function checkStreamsProvisioned(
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
      check: PROVISIONED_PROBLEM.name,
      about: name,
      problem: {
        urgency: 'now',
        title: `NATS lacks ${name}`,
        detail: `Create it with ${PROVISION_COMMANDS}.`,
      },
    }));
}

function checkStalledStreams(streams: readonly StreamStatus[], vitals: readonly Vitals[]): HealthFinding[] {
  return findStalledStreams(streams, vitals).map((name) => ({
    check: STORING_PROBLEM.name,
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
    check: COPIES_PROBLEM.name,
    about: `${kind} ${server}`,
    problem: {
      urgency: 'soon',
      title: `The ${kind} ${server} is unreachable, so ${formatQuantity(length, 'stream is', 'streams are')} missing a copy`,
      detail: lostHosts.includes(server)
        ? 'Its host is down, so MongoDB, Redis and Sentinel have each lost a member too. Losing another of their hosts would stop the installation. Bring the host back, or replace it.'
        : `If another server fails, these streams stop working. If the host is up, its disk may have filled. ${FREE_SPACE_ADVICE}: "systemctl restart colonnade-nats", or "colonnade-exchange" for the exchange.`,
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
        check: READER_PROBLEM.name,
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

function checkUnresponsiveStream({ storageFailure }: HealthEvidence): HealthFinding[] {
  if (storageFailure === undefined) return [];
  const detail = `${storageFailure}. NATS may be electing a leader, so try again. ${TRY_AGAIN}`;
  return [buildUnresponsiveFinding('NATS', 'A NATS stream is not responding', detail, STREAM_DEPENDENTS)];
}
