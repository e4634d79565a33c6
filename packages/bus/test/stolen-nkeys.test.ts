import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import {
  AUDIT_ANCHOR_STREAM,
  AUDIT_DEAD_STREAM,
  AUDIT_STREAM,
  auditAnchorSubject,
  auditDeadSubject,
  auditSubject,
  BUS_USERS,
  type BusUser,
  buildSubject,
  ENDPOINTS,
  EVENTS_DEAD_STREAM,
  EVENTS_STREAM,
  inboxPrefix,
  KMS_SNAPSHOT_SUBJECT,
  KMS_STATE_STREAM,
  POSSIBLE_STREAMS,
  SERVICE_EVENTS_STREAM,
  TASK_STATES_STREAM,
  taskStateSubject,
} from '@colonnade/contracts';
import { isPermissionDenied } from '@colonnade/test-support/bus-refusal';
import { type RealBus, startRealBus } from '@colonnade/test-support/real-bus';
import type { NatsConnection } from '@nats-io/transport-node';

/**
 * The access that docs/reference/compromise.md promises for each user's nkey, written out by hand. Anything not listed
 * must be refused. permissions.test.ts checks the server against the computed permissions, while this file checks those
 * permissions against the promise.
 */
type Access = {
  /** The endpoints that the user may call, without `colonnade.` and the version. `*` matches the rest of the name. */
  endpoints: readonly string[];
  /** The events that the user may publish. */
  events?: readonly string[];
  /** Stream permissions, such as `read AUDIT as file`. */
  streams?: readonly string[];
  deadLetters?: boolean;
};

const EVENTS = [
  'generation.finished',
  'generation.other',
  'pillar.created',
  'task.state_changed',
  'estate.imported',
  'pillar.other',
  'estate.other',
  'tls.node_rotated',
  'tls.other',
  'key.rotated',
  'key.other',
  'audit.alert',
  'audit.other',
  'other',
];

const EXPECTED_ACCESS: Readonly<Record<BusUser, Access>> = {
  'pillar-api': {
    endpoints: [
      'kms.*.api',
      'kms.open.workload',
      'kms.keys-list',
      'kms.installation',
      'kms.jwks',
      'merger.explain',
      'hooks.*',
      'audit-log.search',
      'audit-log.search-copy',
      'tls.status',
    ],
    events: ['pillar.created', 'task.state_changed', 'estate.imported'],
    streams: [
      'say that a task lives',
      'an event of a service',
      'read which tasks live',
      'read a message of SHARED_FILES',
      ...POSSIBLE_STREAMS.map((stream) => `see ${stream}`),
      'read events directly',
      'read refused events',
      `empty ${SERVICE_EVENTS_STREAM}`,
    ],
  },
  'pillar-merger': {
    endpoints: [
      'kms.open.merger',
      'kms.bundle.merger',
      'kms.release.merger',
      'kms.jwks',
      'estate.register-minion',
      'estate.generate',
      'estate.incarnation',
      'estate.note-outcomes',
      'policies.accepted',
    ],
    streams: ['see AUDIT'],
  },
  'crypto-kms': {
    endpoints: [],
    events: ['key.rotated'],
    streams: ['read which tasks live', 'read the keys', 'write the keys', 'see AUDIT'],
  },
  'audit-sink': {
    endpoints: ['kms.installation'],
    events: ['audit.alert'],
    streams: ['read AUDIT as file', 'read AUDIT as webhook', 'let AUDIT go', 'anchor', 'see AUDIT'],
    deadLetters: true,
  },
  'tls-rotator': { endpoints: [], events: ['tls.node_rotated'] },
  'hook-runner': {
    endpoints: [
      'kms.installation',
      'merger.compile',
      'merger.refresh',
      'estate.list-touched',
      'estate.totals',
      'estate.note-verdicts',
    ],
    events: ['generation.finished'],
    streams: [
      'read EVENTS as hook-runner',
      'let EVENTS go',
      'see EVENTS',
      'read events of services as hook-runner',
      'see EVENTS_EXTERNAL',
      'see HOOK_HISTORY',
      'read the history of hooks',
      'read EVENTS for generations',
      'let EVENTS go for generations',
    ],
  },
  operator: {
    endpoints: ['kms.keys-list', 'kms.installation', 'kms.jwks', 'merger.explain', 'tls.*'],
    streams: [
      'read anchors',
      'read dead letters',
      'read refused events',
      ...POSSIBLE_STREAMS.map((stream) => `see ${stream}`),
    ],
  },
  provisioner: {
    endpoints: [],
    streams: POSSIBLE_STREAMS.flatMap((stream) => [`see ${stream}`, `make ${stream}`, `change ${stream}`]),
  },
};

/**
 * Operations on streams. Only the stream of service events can be purged. No user can delete a stream, remove a message
 * or read a whole stream.
 */
const ACTION_SUBJECTS: Readonly<Record<string, string>> = {
  'say that a task lives': taskStateSubject('t1'),
  'read which tasks live': `$JS.API.DIRECT.GET.${TASK_STATES_STREAM}`,
  'read the keys': `$JS.API.DIRECT.GET.${KMS_STATE_STREAM}`,
  'write the keys': KMS_SNAPSHOT_SUBJECT,
  'read the history of hooks': '$JS.API.DIRECT.GET.HOOK_HISTORY',
  'read anchors': `$JS.API.DIRECT.GET.${AUDIT_ANCHOR_STREAM}`,
  'read dead letters': `$JS.API.DIRECT.GET.${AUDIT_DEAD_STREAM}`,
  'read refused events': `$JS.API.DIRECT.GET.${EVENTS_DEAD_STREAM}`,
  'an event of a service': buildSubject('events-external', 'x.y'),
  'read events of services as hook-runner': `$JS.API.CONSUMER.MSG.NEXT.${SERVICE_EVENTS_STREAM}.hook-runner`,
  'read AUDIT as file': `$JS.API.CONSUMER.MSG.NEXT.${AUDIT_STREAM}.file`,
  'read AUDIT as webhook': `$JS.API.CONSUMER.MSG.NEXT.${AUDIT_STREAM}.webhook`,
  'read EVENTS as hook-runner': `$JS.API.CONSUMER.MSG.NEXT.${EVENTS_STREAM}.hook-runner`,
  'read EVENTS for generations': `$JS.API.CONSUMER.MSG.NEXT.${EVENTS_STREAM}.hook-runner-touches`,
  'let EVENTS go for generations': `$JS.ACK.${EVENTS_STREAM}.hook-runner-touches.1.1.1.1.1`,
  'let AUDIT go': `$JS.ACK.${AUDIT_STREAM}.file.1.1.1.1.1`,
  'let EVENTS go': `$JS.ACK.${EVENTS_STREAM}.hook-runner.1.1.1.1.1`,
  anchor: auditAnchorSubject('file'),
  'read records directly': `$JS.API.DIRECT.GET.${AUDIT_STREAM}`,
  'read events directly': `$JS.API.DIRECT.GET.${EVENTS_STREAM}`,
  'a stream of its own': '$JS.API.STREAM.CREATE.OTHER',
  ...Object.fromEntries(
    POSSIBLE_STREAMS.flatMap((stream) => [
      [`empty ${stream}`, `$JS.API.STREAM.PURGE.${stream}`],
      [`delete ${stream}`, `$JS.API.STREAM.DELETE.${stream}`],
      [`take a message out of ${stream}`, `$JS.API.STREAM.MSG.DELETE.${stream}`],
      [`read a message of ${stream}`, `$JS.API.STREAM.MSG.GET.${stream}`],
      [`a nameless consumer of ${stream}`, `$JS.API.CONSUMER.CREATE.${stream}`],
      [`a consumer of its own of ${stream}`, `$JS.API.CONSUMER.CREATE.${stream}.thief`],
      [`see ${stream}`, `$JS.API.STREAM.INFO.${stream}`],
      [`make ${stream}`, `$JS.API.STREAM.CREATE.${stream}`],
      [`change ${stream}`, `$JS.API.STREAM.UPDATE.${stream}`],
    ]),
  ),
};

function matchesPattern(pattern: string, name: string): boolean {
  const [head = '', tail] = pattern.split('*');
  return tail === undefined ? head === name : name.startsWith(head) && name.endsWith(tail);
}

describe('a stolen nkey', () => {
  let bus: RealBus;
  before(async () => {
    bus = await startRealBus({ auditWebhook: true });
  });
  after(() => bus[Symbol.asyncDispose]());

  for (const user of BUS_USERS) {
    const { endpoints, events = [], streams = [], deadLetters = false } = EXPECTED_ACCESS[user];
    const canPublish = (connection: NatsConnection, subject: string) =>
      isPermissionDenied(connection, (client) => client.publish(subject, '{}')).then((refused) => !refused);

    test(`of ${user} can call only the documented endpoints`, async () => {
      const connection = await bus.connectRaw(user);
      for (const { subject } of ENDPOINTS) {
        const name = subject.replace(/^colonnade\.([a-z-]+)\.v1/u, '$1');
        assert.equal(
          await canPublish(connection, subject),
          endpoints.some((pattern) => matchesPattern(pattern, name)),
          name,
        );
      }
      for (const pattern of endpoints)
        assert.ok(
          ENDPOINTS.some(({ subject }) =>
            matchesPattern(pattern, subject.replace('colonnade.', '').replace('.v1', '')),
          ),
          pattern,
        );
    });

    test(`of ${user} has only the documented access to streams`, async () => {
      const connection = await bus.connectRaw(user);
      for (const [action, subject] of Object.entries(ACTION_SUBJECTS))
        assert.equal(await canPublish(connection, subject), streams.includes(action), action);
      for (const action of streams) assert.ok(action in ACTION_SUBJECTS, action);
      for (const type of EVENTS)
        assert.equal(await canPublish(connection, buildSubject('events', type)), events.includes(type), type);
      for (const kind of ['file', 'webhook', 'ingest'] as const)
        assert.equal(
          await canPublish(connection, auditDeadSubject(kind)),
          deadLetters,
          `dead letter ${kind}`,
        );
    });

    test(`of ${user} cannot write records, subscribe or respond as another user`, async () => {
      const connection = await bus.connectRaw(user);
      for (const other of BUS_USERS) {
        const isOwn = other === user;
        assert.equal(
          await canPublish(connection, auditSubject(other)),
          // The operator is read-only.
          isOwn && user !== 'operator',
          `record of ${other}`,
        );
        const isInboxRefused = await isPermissionDenied(
          connection,
          (client) => void client.subscribe(`${inboxPrefix(other)}.>`, IGNORE_MESSAGES),
        );
        assert.equal(isInboxRefused, !isOwn, `inbox of ${other}`);
      }
      for (const { subject, server } of ENDPOINTS) {
        const options = { ...IGNORE_MESSAGES, queue: server };
        const isServeRefused = await isPermissionDenied(
          connection,
          (client) => void client.subscribe(subject, options),
        );
        assert.equal(isServeRefused, server !== user, `in place of ${server}: ${subject}`);
        assert.ok(
          await isPermissionDenied(connection, (client) => void client.subscribe(subject, IGNORE_MESSAGES)),
          `overheard: ${subject}`,
        );
      }
    });
  }
});

const IGNORE_MESSAGES = { callback: () => {} };
