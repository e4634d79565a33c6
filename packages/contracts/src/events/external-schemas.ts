// Describes the events that outside services send and receive, for both the OpenAPI and the AsyncAPI document.
import { LIMITS } from '../limits.ts';

export const CLOUD_EVENT_MEDIA_TYPES = {
  structured: 'application/cloudevents+json',
  batched: 'application/cloudevents-batch+json',
} as const;

const stringSchema = (description: string) => ({ type: 'string', description });

/** Events are passed on byte for byte, so no zod schema validates them on the way out. */
export const DELIVERED_EVENT_SCHEMA = {
  type: 'object',
  description:
    'A CloudEvent as a subscriber receives it. Other fields are extensions, such as `traceparent`.',
  properties: {
    specversion: stringSchema('`1.0`'),
    id: stringSchema('Together with `source`, identifies the event across deliveries.'),
    source: stringSchema(
      "`urn:colonnade:service:NAME` for a service's event, then `#` and its own source, if any.",
    ),
    type: stringSchema('Such as `order.placed` or `colonnade.pillar.created.v1`.'),
    subject: stringSchema('The thing that the event is about.'),
    time: { ...stringSchema('When the event happened.'), format: 'date-time' },
    datacontenttype: stringSchema('The media type of the data.'),
    data: { description: 'Any JSON value, depending on `type`.' },
    data_base64: stringSchema('Binary data, instead of `data`.'),
    clock: stringSchema("Orders the estate's changes. It is `0` or absent for other events."),
    incarnation: stringSchema("For a service's event, the enrollment ID of the host that published it."),
  },
  required: ['specversion', 'id', 'source', 'type', 'time'],
  additionalProperties: true,
};

export const TRACE_HEADER_SCHEMAS = {
  traceparent: stringSchema('The W3C trace that the event belongs to.'),
  tracestate: stringSchema('The vendor data that goes with `traceparent`.'),
};

export const BINARY_MODE_HEADERS_SCHEMA = {
  type: 'object',
  properties: {
    'ce-specversion': stringSchema(
      "`1.0` selects binary mode, in which the body is the event's data, of any media type.",
    ),
    'ce-id': stringSchema("The event's `id`. Required in binary mode."),
    'ce-source': stringSchema("The event's `source`. Required in binary mode."),
    'ce-type': stringSchema("The event's `type`. Required in binary mode."),
    'ce-subject': stringSchema("The event's `subject` in binary mode."),
    'ce-time': stringSchema("The event's `time` in binary mode."),
    ...TRACE_HEADER_SCHEMAS,
  },
  required: ['ce-specversion', 'ce-id', 'ce-source', 'ce-type'],
};

export const WEBHOOK_DELIVERY_DOCS = {
  summary: "Colonnade posts each event to the subscription's webhook",
  description:
    'Verify the request with a Standard Webhooks library and the secret from `colonnade subscription secret`. ' +
    `A 2xx response within ${LIMITS.webhookAnswerMs / 1000} seconds acknowledges the event, a 422 makes it a dead letter, and anything else counts as a failed attempt. ` +
    `\`Retry-After\` sets the time of the event's next attempt. With 429 or 503 it instead pauses all requests for up to ${LIMITS.webhookPauseMs / 60_000} minutes, as a 410 does.`,
  headers: {
    type: 'object',
    properties: {
      'webhook-id': stringSchema('The same for every attempt to deliver one event.'),
      'webhook-timestamp': stringSchema('The time of this attempt, in seconds since 1970.'),
      'webhook-signature': stringSchema(
        '`v1,` and the HMAC-SHA256 of `ID.TIMESTAMP.BODY` in base64. For a day after the secret is rotated, there are several, separated by spaces.',
      ),
      ...TRACE_HEADER_SCHEMAS,
    },
    required: ['webhook-id', 'webhook-timestamp', 'webhook-signature'],
  },
};
