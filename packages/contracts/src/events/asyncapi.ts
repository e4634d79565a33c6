import type { z } from 'zod';
import {
  AUDIT_ANCHOR_SUBJECTS,
  AUDIT_DEAD_SUBJECTS,
  AUDIT_SUBJECTS,
  zAuditAnchor,
  zAuditEvent,
  zAuditEventList,
} from '../audit/audit.ts';
import { ENDPOINTS } from '../bus/permissions.ts';
import { toJsonSchema } from '../json-schema.ts';
import { EXCHANGE_ASYNCAPI_SECTIONS } from './asyncapi-exchange.ts';
import { type AnyEventType, EVENT_DATA_SCHEMAS } from './data.ts';
import { zDeadLetter } from './dead-letters.ts';
import { eventSubject, zCloudEvent } from './events.ts';
import { EVENTS_DEAD_SUBJECTS, SERVICE_EVENTS_SUBJECTS, zServiceEvent } from './service-events.ts';

type Json = Record<string, unknown>;

const INFO = {
  title: 'Colonnade on NATS',
  version: '1',
  description:
    'Outside services use the channels `publish`, `inbox` and `webhook`, on the servers `exchange` and `subscriber`. ' +
    "Actions are Colonnade's, so a service sends what Colonnade receives. The OpenAPI document covers publishing and polling over HTTP.",
  license: { name: 'Apache-2.0' },
};

const BUS = {
  host: '{address}',
  protocol: 'nats',
  description: "The internal bus, which only Colonnade's own services may join.",
  variables: { address: { description: 'The host and port in `NATS_URL`.' } },
};

/** Builds the AsyncAPI 3.0 document: first the exchange and webhooks, and then the internal bus. */
export function buildAsyncApi(): Json {
  const channels: Json = { ...EXCHANGE_ASYNCAPI_SECTIONS.channels };
  const operations: Json = { ...EXCHANGE_ASYNCAPI_SECTIONS.operations };
  for (const endpoint of ENDPOINTS) {
    channels[endpoint.name] = buildChannel(endpoint.subject, {
      request: buildMessage(endpoint.request),
      answer: buildMessage(endpoint.response),
    });
    operations[endpoint.name] = {
      action: 'receive',
      channel: { $ref: `#/channels/${endpoint.name}` },
      summary: `Served by ${endpoint.server}; called by ${endpoint.callers.join(', ')}.${endpoint.sealedReply ? ' The response is encrypted for the calling process.' : ''}`,
      messages: [{ $ref: `#/channels/${endpoint.name}/messages/request` }],
      reply: { messages: [{ $ref: `#/channels/${endpoint.name}/messages/answer` }] },
    };
  }
  for (const [type, data] of Object.entries(EVENT_DATA_SCHEMAS)) {
    const name = `event-${type}`;
    channels[name] = buildChannel(eventSubject(type as AnyEventType), {
      event: buildOpenMessage(zCloudEvent.extend({ data })),
    });
    operations[name] = { action: 'send', channel: { $ref: `#/channels/${name}` } };
  }
  channels.audit = buildChannel(AUDIT_SUBJECTS, {
    record: buildMessage(zAuditEvent),
    records: buildMessage(zAuditEventList),
  });
  operations.audit = { action: 'send', channel: { $ref: '#/channels/audit' } };
  channels['audit-dead'] = buildChannel(AUDIT_DEAD_SUBJECTS, { letter: buildMessage(zDeadLetter) });
  operations['audit-dead'] = { action: 'send', channel: { $ref: '#/channels/audit-dead' } };
  channels['events-external'] = buildChannel(SERVICE_EVENTS_SUBJECTS, {
    event: buildOpenMessage(zServiceEvent),
  });
  operations['events-external'] = { action: 'send', channel: { $ref: '#/channels/events-external' } };
  channels['events-dead'] = buildChannel(EVENTS_DEAD_SUBJECTS, { letter: buildOpenMessage(zDeadLetter) });
  operations['events-dead'] = { action: 'send', channel: { $ref: '#/channels/events-dead' } };
  channels['audit-anchors'] = buildChannel(AUDIT_ANCHOR_SUBJECTS, { anchor: buildMessage(zAuditAnchor) });
  operations['audit-anchors'] = { action: 'send', channel: { $ref: '#/channels/audit-anchors' } };
  return {
    asyncapi: '3.0.0',
    info: INFO,
    defaultContentType: 'application/json',
    servers: { ...EXCHANGE_ASYNCAPI_SECTIONS.servers, bus: BUS },
    channels,
    operations,
    components: { schemas: EXCHANGE_ASYNCAPI_SECTIONS.schemas },
  };
}

function buildChannel(address: string, messages: Json): Json {
  return { address, servers: [{ $ref: '#/servers/bus' }], messages };
}

function buildMessage(schema: z.ZodType): Json {
  return { payload: toJsonSchema(schema) };
}

/** Subscribers must accept new fields, such as the `traceparent` that an event gains on delivery. */
function buildOpenMessage(schema: z.ZodType): Json {
  const payload = toJsonSchema(schema, (part) => {
    if (part.additionalProperties === false) delete part.additionalProperties;
  });
  return { payload };
}
