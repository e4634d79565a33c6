import {
  AUDIT_ALERT_SUBJECT,
  AUDIT_ANCHOR_STREAM,
  AUDIT_DEAD_STREAM,
  AUDIT_STREAM,
  auditAnchorSubject,
  auditDeadSubject,
  auditSubject,
} from '../audit/audit.ts';
import { auditSearch, auditSearchLogCopy } from '../audit/search.ts';
import {
  ESTATE_EVENT_TYPES,
  EVENTS_STREAM,
  eventSubject,
  GENERATION_EVENT_TYPES,
  KEY_EVENT_TYPES,
  TLS_EVENT_TYPES,
} from '../events/events.ts';
import {
  EVENTS_DEAD_STREAM,
  EVENTS_DEAD_SUBJECTS,
  SERVICE_EVENTS_STREAM,
  SERVICE_EVENTS_SUBJECTS,
} from '../events/service-events.ts';
import { estateRecordGenerationVerdicts, estateRecordRequestOutcomes } from '../health/minion-states.ts';
import { peerSubject } from '../health/peer-messages.ts';
import { VITALS_SUBJECT } from '../health/vitals.ts';
import {
  HOOK_HISTORY_PREFIX,
  HOOK_HISTORY_STREAM,
  hookRunnerSubject,
  hooksRequestGeneration,
  hooksRetryServiceEvent,
  hooksRunVetoEvent,
} from '../hooks/hooks.ts';
import {
  hooksGenerationProgress,
  hooksGetGeneration,
  hooksHistory,
  hooksList,
  hooksListGenerations,
  hooksPolicyDiff,
  hooksRunManually,
} from '../hooks/views.ts';
import { SHARED_FILES_PREFIX, SHARED_FILES_STREAM } from '../http/shared-files.ts';
import { WORKLOAD_ENDPOINTS } from '../identity/workload.ts';
import {
  estateGetIncarnation,
  kmsDescribeInstallation,
  kmsRecordStore,
  READ_STREAMS_MARK_SUBJECT,
} from '../installation.ts';
import { kmsCreateAuthority, kmsListAuthorities, kmsRotateAuthority } from '../kms/authorities.ts';
import { kmsBundleSecrets, kmsReleaseBundleKeys } from '../kms/bundles.ts';
import { kmsChangeSecretFields } from '../kms/fields.ts';
import * as keys from '../kms/keys.ts';
import * as kms from '../kms/kms.ts';
import { kmsSignIn, kmsTradeTokenForSignIn } from '../kms/sign-in.ts';
import {
  KMS_READ_BARRIER_SUBJECT,
  KMS_SNAPSHOT_SUBJECT,
  KMS_STATE_STREAM,
  KMS_STREAMS,
  KMS_USED_GRANTS_PREFIX,
} from '../kms/state.ts';
import { hooksGetAcceptedPillar, hooksGetMinionPolicyStatus } from '../pillars/accepted.ts';
import {
  estateGenerateMinionValues,
  estateListAffectedMinions,
  estateRegisterMinion,
  estateTotals,
} from '../pillars/estate.ts';
import { mergerCompile, mergerExplain, mergerRequestMinionRefresh } from '../pillars/merger.ts';
import { TASK_STATES_STREAM, TASK_STATES_SUBJECTS } from '../pillars/task-states.ts';
import { tlsPreviewRotation, tlsStatus } from '../tls.ts';
import {
  auditCopyConsumer,
  listProvisionerPermissions,
  listReaderPermissions,
  POSSIBLE_CONSUMERS,
} from './consumers.ts';
import { BUS_USERS, type BusUser, type Endpoint } from './endpoints.ts';

/** All endpoints. Permissions, documentation and tests are generated from this list. */
export const ENDPOINTS: readonly Endpoint[] = [
  kms.kmsSeal,
  kmsChangeSecretFields,
  kms.kmsRevealSecret,
  kms.kmsVerifySuppliedCiphertext,
  kms.kmsResealMovedSecrets,
  kms.kmsCheckDecryptable,
  kms.kmsGetSecretValueTypes,
  kms.kmsRewrap,
  kms.kmsDecryptForMerger,
  kmsBundleSecrets,
  kmsReleaseBundleKeys,
  kms.kmsMac,
  kms.kmsRegisterGrantKey,
  kms.kmsDeleteGrantKey,
  kms.kmsHasBootstrapToken,
  kmsSignIn,
  kmsTradeTokenForSignIn,
  kms.kmsIssueMasterToken,
  kms.kmsRevokeIdentity,
  keys.kmsListKeys,
  keys.kmsRotateKey,
  keys.kmsSetMinVersion,
  keys.kmsDestroyKey,
  keys.kmsUndestroyKey,
  kmsListAuthorities,
  kmsCreateAuthority,
  kmsRotateAuthority,
  kms.kmsJwks,
  kmsDescribeInstallation,
  kmsRecordStore,
  estateGetIncarnation,
  ...WORKLOAD_ENDPOINTS,
  mergerExplain,
  estateRegisterMinion,
  estateGenerateMinionValues,
  hooksRunVetoEvent,
  hooksRequestGeneration,
  hooksGenerationProgress,
  hooksRetryServiceEvent,
  hooksList,
  hooksRunManually,
  hooksHistory,
  hooksListGenerations,
  hooksGetGeneration,
  hooksPolicyDiff,
  hooksGetAcceptedPillar,
  hooksGetMinionPolicyStatus,
  mergerCompile,
  mergerRequestMinionRefresh,
  estateListAffectedMinions,
  estateTotals,
  estateRecordRequestOutcomes,
  estateRecordGenerationVerdicts,
  auditSearch,
  auditSearchLogCopy,
  tlsStatus,
  tlsPreviewRotation,
];

/**
 * The users that run as NATS micro services. They respond to the operator's `$SRV` requests even if they serve no
 * endpoints.
 */
export const SERVICES: ReadonlySet<BusUser> = new Set([
  'pillar-api',
  'pillar-merger',
  'crypto-kms',
  'hook-runner',
  'tls-rotator',
  'audit-sink',
]);

/**
 * The subjects that a NATS user may publish and subscribe to. Nothing else is allowed, and `allow_responses` is never
 * used.
 */
export type BusPermissions = { publish: readonly string[]; subscribe: readonly string[] };

/** Replies to a user arrive under this prefix, and the user cannot subscribe to any other inbox. */
export function inboxPrefix(user: BusUser): string {
  return `_INBOX.${user}`;
}

/** The prefixes that a service may reply to: the inboxes of its callers, and of the two users that monitor services. */
export function listReplyPrefixes(server: BusUser): readonly string[] {
  const callers = new Set(
    ENDPOINTS.filter((endpoint) => endpoint.server === server).flatMap((endpoint) => endpoint.callers),
  );
  if (SERVICES.has(server)) callers.add('operator').add('pillar-api');
  return [...callers].map((caller) => `${inboxPrefix(caller)}.`);
}

const streamInfoSubject = (stream: string) => `$JS.API.STREAM.INFO.${stream}`;
/** The streams in every installation. Only the provisioner can create them, and nobody can delete them. */
export const STREAMS: readonly string[] = [
  EVENTS_STREAM,
  AUDIT_STREAM,
  AUDIT_DEAD_STREAM,
  AUDIT_ANCHOR_STREAM,
  TASK_STATES_STREAM,
  SERVICE_EVENTS_STREAM,
  EVENTS_DEAD_STREAM,
];

/** `STREAMS` plus the optional streams. */
export const POSSIBLE_STREAMS: readonly string[] = [
  ...STREAMS,
  ...KMS_STREAMS,
  SHARED_FILES_STREAM,
  HOOK_HISTORY_STREAM,
];

/** The permission to read a stream's entries directly. It avoids a consumer, which could deliver to any subject. */
function directGetSubject(stream: string): string {
  return `$JS.API.DIRECT.GET.${stream}`;
}

/** The subjects that each user publishes to besides its requests and replies. */
const EXTRA_PUBLISH_SUBJECTS: Readonly<Record<BusUser, readonly string[]>> = {
  'pillar-api': [
    ...ESTATE_EVENT_TYPES.map(eventSubject),
    auditSubject('pillar-api'),
    READ_STREAMS_MARK_SUBJECT,
    // `GET /health` needs the running services, stream sizes and reader lag. None of these subjects exposes a message.
    '$SRV.PING',
    '$SRV.INFO',
    '$SRV.STATS',
    VITALS_SUBJECT,
    ...POSSIBLE_STREAMS.map(streamInfoSubject),
    ...POSSIBLE_CONSUMERS.map(({ stream, durable }) => `$JS.API.CONSUMER.INFO.${stream}.${durable}`),
    // Events from outside services, and dead letters for those that are rejected.
    SERVICE_EVENTS_SUBJECTS,
    EVENTS_DEAD_SUBJECTS,
    // pillar-api reads events in order to list them and to copy them into subscribers' inboxes.
    ...[EVENTS_STREAM, SERVICE_EVENTS_STREAM, EVENTS_DEAD_STREAM].map(directGetSubject),
    // To free up space, pillar-api purges the service events that every reader has handled.
    `$JS.API.STREAM.PURGE.${SERVICE_EVENTS_STREAM}`,
    // Only pillar-api writes task states. It also reads them, to correct entries left by an earlier process.
    TASK_STATES_SUBJECTS,
    directGetSubject(TASK_STATES_STREAM),
    `${SHARED_FILES_PREFIX}.>`,
    `$JS.API.STREAM.MSG.GET.${SHARED_FILES_STREAM}`,
  ],
  // Mergers and crypto-kms ask for the audit stream's size to check that they can reach its leader.
  'pillar-merger': [auditSubject('pillar-merger'), streamInfoSubject(AUDIT_STREAM)],
  'crypto-kms': [
    auditSubject('crypto-kms'),
    streamInfoSubject(AUDIT_STREAM),
    directGetSubject(TASK_STATES_STREAM),
    ...KEY_EVENT_TYPES.map(eventSubject),
    KMS_SNAPSHOT_SUBJECT,
    KMS_READ_BARRIER_SUBJECT,
    directGetSubject(KMS_STATE_STREAM),
    `${KMS_USED_GRANTS_PREFIX}.*`,
  ],
  'audit-sink': [
    auditSubject('audit-sink'),
    READ_STREAMS_MARK_SUBJECT,
    auditDeadSubject('file'),
    auditDeadSubject('webhook'),
    auditDeadSubject('ingest'),
    auditAnchorSubject('file'),
    // audit-sink only reads the stream's usage and identity. It needs no permission to trim the stream, which trims
    // itself.
    streamInfoSubject(AUDIT_STREAM),
    AUDIT_ALERT_SUBJECT,
  ],
  'tls-rotator': [...TLS_EVENT_TYPES.map(eventSubject), auditSubject('tls-rotator')],
  // Events whose hooks keep failing become dead letters.
  'hook-runner': [
    auditSubject('hook-runner'),
    READ_STREAMS_MARK_SUBJECT,
    ...[EVENTS_STREAM, SERVICE_EVENTS_STREAM].map(streamInfoSubject),
    EVENTS_DEAD_SUBJECTS,
    ...GENERATION_EVENT_TYPES.map(eventSubject),
    `${HOOK_HISTORY_PREFIX}.>`,
    streamInfoSubject(HOOK_HISTORY_STREAM),
    directGetSubject(HOOK_HISTORY_STREAM),
    hookRunnerSubject('*'),
  ],
  // `verify` depends on reading the anchors, which contain hashes but no records.
  operator: [
    '$SRV.>',
    '$JS.API.STREAM.NAMES',
    '$JS.API.STREAM.LIST',
    ...POSSIBLE_STREAMS.map(streamInfoSubject),
    // Shows each reader's lag without allowing access to messages.
    ...POSSIBLE_CONSUMERS.map(({ stream, durable }) => `$JS.API.CONSUMER.INFO.${stream}.${durable}`),
    `$JS.API.DIRECT.GET.${AUDIT_ANCHOR_STREAM}`,
    // The operator must be able to read dead letters: records with masked secrets, and refused events.
    ...[AUDIT_DEAD_STREAM, EVENTS_DEAD_STREAM].map(directGetSubject),
  ],
  provisioner: [
    // Before its first change, the provisioner checks the account's limits and looks for streams that are in the way.
    '$JS.API.INFO',
    '$JS.API.STREAM.NAMES',
    ...POSSIBLE_STREAMS.flatMap((stream) => [
      `$JS.API.STREAM.CREATE.${stream}`,
      `$JS.API.STREAM.UPDATE.${stream}`,
    ]),
    ...POSSIBLE_STREAMS.map(streamInfoSubject),
    ...POSSIBLE_CONSUMERS.flatMap(listProvisionerPermissions),
    `$JS.API.CONSUMER.DELETE.${AUDIT_STREAM}.${auditCopyConsumer.durable}`,
    // The provisioner writes an audit record of the messages that a removed reader will never receive.
    auditSubject('provisioner'),
  ],
};

export function getBusPermissions(user: BusUser): BusPermissions {
  const calledSubjects = ENDPOINTS.filter((endpoint) => endpoint.callers.includes(user)).map(
    (endpoint) => endpoint.subject,
  );
  const servedSubjects = ENDPOINTS.filter((endpoint) => endpoint.server === user).map(
    (endpoint) => `${endpoint.subject} ${user}`,
  );
  const replies = listReplyPrefixes(user).map((prefix) => `${prefix}>`);
  const consumerSubjects = POSSIBLE_CONSUMERS.filter((consumer) => consumer.user === user).flatMap(
    listReaderPermissions,
  );
  const isService = SERVICES.has(user);
  return {
    publish: [
      ...calledSubjects,
      ...replies,
      ...EXTRA_PUBLISH_SUBJECTS[user],
      ...consumerSubjects,
      ...(isService ? [peerSubject(user, '*')] : []),
    ],
    subscribe: [
      `${inboxPrefix(user)}.>`,
      ...servedSubjects,
      ...(user === 'hook-runner' ? [hookRunnerSubject('*')] : []),
      ...(isService ? ['$SRV.>', peerSubject('*', '*')] : []),
    ],
  };
}

export function getAllBusPermissions(): ReadonlyMap<BusUser, BusPermissions> {
  return new Map(BUS_USERS.map((user) => [user, getBusPermissions(user)]));
}
