import {
  AUDIT_ALERT_EVENT_TYPE,
  AUDIT_ANCHOR_STREAM,
  AUDIT_ANCHOR_SUBJECTS,
  AUDIT_DEAD_STREAM,
  AUDIT_DEAD_SUBJECTS,
  AUDIT_STREAM,
  AUDIT_SUBJECTS,
} from '../../packages/contracts/src/audit/audit.ts';
import { CONSUMERS } from '../../packages/contracts/src/bus/consumers.ts';
import { type AnyEventType, EVENT_DATA_SCHEMAS } from '../../packages/contracts/src/events/data.ts';
import {
  cloudEventType,
  ESTATE_EVENT_TYPES,
  EVENTS_STREAM,
  EVENTS_SUBJECTS,
  eventSubject,
  GENERATION_EVENT_TYPES,
  KEY_EVENT_TYPES,
  TLS_EVENT_TYPES,
} from '../../packages/contracts/src/events/events.ts';
import {
  EVENTS_DEAD_STREAM,
  EVENTS_DEAD_SUBJECTS,
  SERVICE_EVENTS_STREAM,
  SERVICE_EVENTS_SUBJECTS,
} from '../../packages/contracts/src/events/service-events.ts';
import { HOOK_HISTORY_PREFIX, HOOK_HISTORY_STREAM } from '../../packages/contracts/src/hooks/hooks.ts';
import { SHARED_FILES_PREFIX, SHARED_FILES_STREAM } from '../../packages/contracts/src/http/shared-files.ts';
import {
  KMS_SNAPSHOT_SUBJECT,
  KMS_STATE_STREAM,
  KMS_USED_GRANTS_PREFIX,
  KMS_USED_GRANTS_STREAM,
} from '../../packages/contracts/src/kms/state.ts';
import {
  TASK_STATES_STREAM,
  TASK_STATES_SUBJECTS,
} from '../../packages/contracts/src/pillars/task-states.ts';
import { inlineCode, renderPage, renderTable } from './markdown.ts';

const STREAMS: readonly (readonly [string, string, string])[] = [
  [EVENTS_STREAM, EVENTS_SUBJECTS, 'changes to the estate, as CloudEvents; kept for seven days'],
  [AUDIT_STREAM, AUDIT_SUBJECTS, 'audit records, until audit-sink has written them'],
  [
    SERVICE_EVENTS_STREAM,
    SERVICE_EVENTS_SUBJECTS,
    'events from outside services; kept for seven days, but handled events may be dropped sooner to make room',
  ],
  [EVENTS_DEAD_STREAM, EVENTS_DEAD_SUBJECTS, 'rejected events from outside services, with the reason'],
  [AUDIT_DEAD_STREAM, AUDIT_DEAD_SUBJECTS, 'audit records that no backend accepts, with the reason'],
  [KMS_STATE_STREAM, KMS_SNAPSHOT_SUBJECT, 'with `KMS_STATE=stream`: the state of crypto-kms, encrypted'],
  [KMS_USED_GRANTS_STREAM, `${KMS_USED_GRANTS_PREFIX}.*`, 'with `KMS_STATE=stream`: hashes of used grants'],
  [AUDIT_ANCHOR_STREAM, AUDIT_ANCHOR_SUBJECTS, "heads of the audit log's hash chain"],
  [
    SHARED_FILES_STREAM,
    `${SHARED_FILES_PREFIX}.>`,
    'with `SHARED_FILES_MAX_MIB`: files shared between minions, encrypted',
  ],
  [
    HOOK_HISTORY_STREAM,
    `${HOOK_HISTORY_PREFIX}.>`,
    "with `colonnade deploy`: hook-runner's lease, a copy of its history, and accepted policies for standbys",
  ],
  [TASK_STATES_STREAM, TASK_STATES_SUBJECTS, 'a key-value bucket that tracks which tasks are active'],
];

export function renderBusPage(): string {
  const events = [
    ...ESTATE_EVENT_TYPES.map((type) => [type, 'pillar-api'] as const),
    ...GENERATION_EVENT_TYPES.map((type) => [type, 'hook-runner'] as const),
    ...KEY_EVENT_TYPES.map((type) => [type, 'crypto-kms'] as const),
    ...TLS_EVENT_TYPES.map((type) => [type, 'tls-rotator'] as const),
    [AUDIT_ALERT_EVENT_TYPE, 'audit-sink'] as const,
  ];
  const similarEvents = Map.groupBy(events, ([type, publisher]) => `${publisher} ${formatEventFields(type)}`);
  const eventRows = [...similarEvents.values()].map((group) => [
    group.map(([type]) => inlineCode(cloudEventType(type))).join(', '),
    ...group.slice(0, 1).flatMap(([type, publisher]) => [publisher, formatEventFields(type)]),
  ]);
  return renderPage(
    'NATS subjects',
    'Each service has its own NATS user, with only the permissions that its subjects require. The full permissions are in `infra/nats/colonnade.conf`, and [the AsyncAPI document](../../packages/contracts/asyncapi.generated.json) describes the requests between services and the schema of every message.',
    '## Streams',
    renderTable(
      ['stream', 'subjects', 'holds', 'consumers'],
      STREAMS.map(([stream, subjects, contents]) => [
        inlineCode(stream),
        inlineCode(subjects),
        contents,
        formatConsumers(stream),
      ]),
    ),
    '## Events',
    `Each type has its own subject, so ${inlineCode(cloudEventType('pillar.created'))} is published on ${inlineCode(eventSubject('pillar.created'))}. Fields marked \`?\` are optional, and later releases may add more.`,
    renderTable(['types', 'published by', 'fields of `data`'], eventRows),
  );
}

function formatEventFields(type: AnyEventType): string {
  return Object.entries(EVENT_DATA_SCHEMAS[type].shape)
    .map(([name, field]) => inlineCode(field.type === 'optional' ? `${name}?` : name))
    .join(', ');
}

function formatConsumers(stream: string): string {
  return CONSUMERS.filter((consumer) => consumer.stream === stream)
    .map(({ durable, user }) => `${inlineCode(durable)} (${user})`)
    .join(', ');
}
