// The part of the AsyncAPI document that outside services use. Its actions are Colonnade's, so a service sends what
// Colonnade receives.
import { z } from 'zod';
import { int } from '../bus/codec.ts';
import { zCloudEventPublish, zEventPublish, zEventPublished } from '../http/services.ts';
import { schemaRef, toJsonSchema } from '../json-schema.ts';
import {
  BINARY_MODE_HEADERS_SCHEMA,
  CLOUD_EVENT_MEDIA_TYPES,
  DELIVERED_EVENT_SCHEMA,
  TRACE_HEADER_SCHEMAS,
  WEBHOOK_DELIVERY_DOCS,
} from './external-schemas.ts';

const zStoredReply = z.object({
  stream: z.string(),
  seq: int({ min: 0 }),
  ...zEventPublished.omit({ id: true }).shape,
});
const zStatus = int({ min: 400, max: 599 });
const zRefusedReply = z.object({
  error: z.object({ code: zStatus, err_code: zStatus, description: z.string() }),
});
const zPull = z.object({
  batch: int({ min: 1 }).optional(),
  expires: int({ min: 0 }).optional().describe('Nanoseconds to wait for events.'),
  no_wait: z.boolean().optional(),
});

const servers = {
  exchange: {
    host: '{address}',
    protocol: 'nats',
    description:
      'The NATS server for outside services. Set the inbox prefix to `_INBOX.NAME`, or no reply arrives.',
    variables: { address: { description: 'The host and port in `COLONNADE_EXCHANGE_URL`.' } },
    security: [{ type: 'userPassword', description: "The service's name and its key." }],
  },
  subscriber: {
    host: '{address}',
    protocol: 'https',
    description: "The subscriber's own server, which may also use plain HTTP.",
    variables: { address: { description: 'The host and port of an origin in `WEBHOOK_ORIGINS`.' } },
  },
};

const onExchange = { servers: [{ $ref: '#/servers/exchange' }] };
const perService = { ...onExchange, parameters: { service: { description: "The service's own name." } } };
const headers = { type: 'object', properties: TRACE_HEADER_SCHEMAS };
const event = {
  contentType: CLOUD_EVENT_MEDIA_TYPES.structured,
  description:
    "The `event-*` channels describe the data of Colonnade's own events, but a subscription with a scope gets only the fields that it may see. " +
    '`colonnade.subscription.gap.v1` reports lost events, with `stream` and `missed_at_most` in its data.',
  payload: schemaRef('Event'),
};

const channels = {
  publish: {
    address: 'colonnade.publish.v1.{service}',
    ...perService,
    messages: {
      short: { headers, payload: schemaRef('EventPublish') },
      structured: {
        contentType: CLOUD_EVENT_MEDIA_TYPES.structured,
        headers,
        payload: schemaRef('CloudEvent'),
      },
      binary: {
        headers: BINARY_MODE_HEADERS_SCHEMA,
        payload: { description: "The event's data, of any media type." },
      },
    },
  },
  'publish-reply': {
    address: null,
    description: "The publisher's reply subject.",
    ...onExchange,
    messages: {
      stored: { payload: toJsonSchema(zStoredReply) },
      refused: { payload: toJsonSchema(zRefusedReply) },
    },
  },
  'inbox-pull': {
    address: '$JS.API.CONSUMER.MSG.NEXT.INBOX_{service}.{service}',
    ...perService,
    messages: { pull: { payload: toJsonSchema(zPull) } },
  },
  inbox: {
    address: 'colonnade.inbox.v1.{service}.event',
    description: 'Pulled events have this subject, but a service cannot subscribe to it.',
    ...perService,
    messages: { event: { ...event, headers } },
  },
  'inbox-ack': {
    address: null,
    description: "The event's reply subject, which begins with `$JS.ACK.INBOX_NAME.NAME`.",
    ...onExchange,
    messages: {
      ack: { contentType: 'text/plain', payload: { type: 'string', examples: ['+ACK', '-NAK', '+TERM'] } },
    },
  },
  webhook: {
    address: null,
    description: "The URL in the subscription's `webhook`.",
    servers: [{ $ref: '#/servers/subscriber' }],
    messages: { event: { ...event, headers: WEBHOOK_DELIVERY_DOCS.headers } },
  },
};

const channelRef = (name: keyof typeof channels) => ({ channel: { $ref: `#/channels/${name}` } });

const operations = {
  publish: {
    action: 'receive',
    ...channelRef('publish'),
    summary: 'A service publishes one event',
    description: 'Publish with JetStream, because a message without a reply subject can be lost unnoticed.',
    reply: channelRef('publish-reply'),
  },
  'inbox-pull': {
    action: 'receive',
    ...channelRef('inbox-pull'),
    summary: 'A subscriber asks for its next events',
    description: 'With a JetStream client, bind to the pull consumer `NAME` of the stream `INBOX_NAME`.',
    reply: channelRef('inbox'),
  },
  inbox: {
    action: 'send',
    ...channelRef('inbox'),
    summary: 'Colonnade delivers an event from the inbox',
    description:
      '`+ACK` acknowledges it, and `+TERM` drops it. `-NAK` with a delay postpones it, or rejects it if the delay is over seven days. Otherwise it is retried until it becomes a dead letter.',
    reply: channelRef('inbox-ack'),
  },
  webhook: {
    action: 'send',
    ...channelRef('webhook'),
    summary: WEBHOOK_DELIVERY_DOCS.summary,
    description: WEBHOOK_DELIVERY_DOCS.description,
    bindings: { http: { method: 'POST' } },
  },
};

const schemas = {
  Event: DELIVERED_EVENT_SCHEMA,
  EventPublish: toJsonSchema(zEventPublish),
  CloudEvent: toJsonSchema(zCloudEventPublish),
};

export const EXCHANGE_ASYNCAPI_SECTIONS = { servers, channels, operations, schemas };
