import {
  buildSubject,
  type CloudEvent,
  ColonnadeError,
  EVENT_DATA_SCHEMAS,
  eventMsgId,
  getExpectedEventSubject,
  parseServiceSource,
  readStoredEvent,
} from '@colonnade/contracts';
import {
  compareCodePoints,
  joinJsonMembers,
  splitJsonMembers,
  stringifyCanonical,
  stringifyOrdered,
  type Value,
} from '@colonnade/value';
import type { z } from 'zod';
import type { HookEventName } from './run/hook-events.ts';

/** The hook run that an event calls for. */
export type PlannedRun = {
  id: string;
  event: HookEventName;
  subject: string;
  /** The ID that an outside service gave the event. */
  eventId?: string;
  /** The name that the event's pillar had at the time, by which the history can be searched. */
  pillarName?: string;
  /** The minion that the event is about. Some hook parameters are derived from it. */
  minion?: { master: string; id: string };
  parameters: Readonly<Record<string, string>>;
  /** A rejected inventory, which the hooks receive as a file. */
  inventory?: string;
  /** If set, hooks that failed in an earlier attempt run again. Hooks that succeeded do not. */
  isRetry?: boolean;
};

/** The data that hooks get from minion and inventory events. Only inventory events always include a state and facts. */
const zMinionData = EVENT_DATA_SCHEMAS['minion.inventory-received'].partial({ state: true, facts: true });
type MinionData = z.infer<typeof zMinionData>;
const zPillarData = EVENT_DATA_SCHEMAS['pillar.updated'].pick({ name: true });

/**
 * Returns the hook run for an event from the stream, or undefined if no hooks apply.
 * @throws ZodError if a minion event has invalid data
 */
export function planRun(event: CloudEvent): PlannedRun | undefined {
  const type = /^colonnade\.(.+)\.v\d+$/u.exec(event.type)?.[1] ?? '';
  const id = `event:${eventMsgId(event)}`;
  const { subject, data } = event;
  if (type === 'minion.inventory-failed') {
    const { inventory, reason } = EVENT_DATA_SCHEMAS[type].parse(data);
    const parameters = { COLONNADE_ERROR_MESSAGE: reason };
    return { id, event: 'node-inventory-received-failed', subject, parameters, inventory };
  }
  const minionHooks = type === '' ? undefined : planMinionHooks(type, data);
  if (minionHooks !== undefined) {
    const { name, minion, parameters } = minionHooks;
    return { id, event: name, subject, minion: { master: minion.master, id: minion.id }, parameters };
  }
  const nativeEvent = NATIVE_HOOK_EVENTS[type.split('.', 1)[0] ?? ''];
  if (nativeEvent === undefined) return undefined;
  const pillar = type.startsWith('pillar.') ? zPillarData.safeParse(data).data : undefined;
  const parameters = buildEventParameters(event);
  return { id, event: nativeEvent, subject, parameters, ...(pillar && { pillarName: pillar.name }) };
}

const PILLAR_SUBJECTS = buildSubject('events', 'pillar.');

/**
 * Finds the hooks for a pillar event from its subject alone. These are the most common events, and this saves calling
 * `planRun` on them.
 */
export function findHookEventForSubject(subject: string): HookEventName | undefined {
  return subject.startsWith(PILLAR_SUBJECTS) ? NATIVE_HOOK_EVENTS.pillar : undefined;
}

/**
 * Checks that an event's type matches its subject. NATS grants permissions by subject, so without this check a user who
 * can only publish key events could forge a minion deletion.
 * @throws ColonnadeError `bad_request` if they don't match
 */
export function assertEventMatchesSubject(event: CloudEvent, subject: string): void {
  if (getExpectedEventSubject(event) === subject) return;
  throw new ColonnadeError(
    'bad_request',
    `an event on ${subject} has a type that does not match its subject`,
  );
}

/**
 * Plans the run for an event from an outside service. All such events use the same hooks, whatever their type.
 * @param payload the stored event, with numbers exactly as the service sent them
 */
export function planExternalEventRun(event: CloudEvent, payload: Uint8Array): PlannedRun {
  const { COLONNADE_EVENT_CLOCK: _, ...parameters } = buildEventParameters(event);
  const eventJson = stringifyOrdered(readStoredEvent(payload) ?? {});
  const members = splitJsonMembers(eventJson);
  // Events from one service stay in order if they share a subject or have no subject.
  const subject = `${event.source}/${event.subject}`;
  return {
    id: `event:${eventMsgId(event)}`,
    event: 'external-event',
    subject,
    eventId: event.id,
    parameters: {
      ...parameters,
      COLONNADE_EVENT_SOURCE: event.source,
      COLONNADE_EVENT_SERVICE: parseServiceSource(event.source) ?? '',
      COLONNADE_EVENT_DATA: sortKeys(members.get('data_base64') ?? members.get('data') ?? 'null'),
      COLONNADE_EVENT_JSON: eventJson,
    },
  };
}

/** Sorts keys like `stringifyCanonical`, but preserves every digit of each number. */
function sortKeys(json: string): string {
  if (!/^[[{]/u.test(json)) return json;
  const members = Array.from(splitJsonMembers(json), ([name, member]) => [name, sortKeys(member)] as const);
  if (json.startsWith('[')) return `[${members.map(([, member]) => member).join(',')}]`;
  return joinJsonMembers(members.sort(([a], [b]) => compareCodePoints(a, b)));
}

/** The hook folders for Colonnade's own events, keyed by the first word of the event type. */
const NATIVE_HOOK_EVENTS: Readonly<Record<string, HookEventName>> = {
  pillar: 'pillar-changed',
  // An import publishes no events for individual pillars.
  estate: 'pillar-changed',
  proposal: 'review-changed',
  protection: 'review-changed',
  key: 'key-changed',
  tls: 'tls-rotated',
  audit: 'audit-alert',
};

type MinionHooks = { name: HookEventName; minion: MinionData; parameters: Record<string, string> };

function planMinionHooks(type: string, data: Value): MinionHooks | undefined {
  const buildPlan = (
    name: HookEventName,
    minion: MinionData,
    extraParameters: Record<string, string> = {},
  ): MinionHooks => ({
    name,
    minion,
    parameters: { ...buildNodeParameters(minion), ...extraParameters },
  });
  // Registering a minion counts as accepting it.
  if (type === 'minion.registered') return buildPlan('node-post-acceptance', zMinionData.parse(data));
  if (type === 'minion.deleted') {
    const minion = zMinionData.parse(data);
    return buildPlan('node-post-deletion', minion, {
      RUDDER_NODE_ROLES: minion.facts?.roles.join(',') ?? '',
    });
  }
  if (type !== 'minion.inventory-received') return undefined;
  const minion = zMinionData.parse(data);
  const name =
    minion.state === 'pending' ? 'node-inventory-received-pending' : 'node-inventory-received-accepted';
  return buildPlan(name, minion, buildSystemParameters(minion));
}

function buildNodeParameters({ master, id, facts }: MinionData): Record<string, string> {
  return {
    RUDDER_NODE_ID: id,
    RUDDER_NODE_HOSTNAME: facts?.hostname || id,
    RUDDER_NODE_POLICY_SERVER_ID: master,
    RUDDER_AGENT_TYPE: facts?.agent_type || 'salt',
  };
}

function buildSystemParameters({ facts }: MinionData): Record<string, string> {
  return {
    RUDDER_NODE_OS_NAME: facts?.os_name ?? '',
    RUDDER_NODE_OS_VERSION: facts?.os_version ?? '',
    RUDDER_NODE_OS_SP: facts?.os_service_pack ?? '',
    RUDDER_NODE_OS_STRING: facts?.os_string ?? '',
    RUDDER_NODE_IPS: facts?.ips.join(' ') ?? '',
  };
}

function buildEventParameters(event: CloudEvent) {
  return {
    COLONNADE_EVENT_ID: event.id,
    COLONNADE_EVENT_TYPE: event.type,
    COLONNADE_EVENT_SUBJECT: event.subject,
    COLONNADE_EVENT_TIME: event.time,
    COLONNADE_EVENT_CLOCK: event.clock,
    COLONNADE_EVENT_DATA: stringifyCanonical(event.data),
  };
}
