// Describes the CloudEvents modes of `POST /events`, and the request that a webhook gets.
import {
  BINARY_MODE_HEADERS_SCHEMA,
  CLOUD_EVENT_MEDIA_TYPES,
  DELIVERED_EVENT_SCHEMA,
  type JsonSchema,
  LIMITS,
  schemaRef,
  toJsonSchema,
  WEBHOOK_DELIVERY_DOCS,
  zCloudEventPublish,
  zEventPublished,
} from '@colonnade/contracts';
import { BINARY_SCHEMA, toResponseSchema } from './schemas.ts';

export const PUBLISH_HEADERS = toHeaderParameters(BINARY_MODE_HEADERS_SCHEMA.properties, []);

export const PUBLISH_BODIES_BY_MEDIA_TYPE = {
  [CLOUD_EVENT_MEDIA_TYPES.structured]: { schema: schemaRef('CloudEvent') },
  // Given a bare array here, openapi-python-client generates code that fails in every mode. It skips this `allOf`.
  [CLOUD_EVENT_MEDIA_TYPES.batched]: {
    schema: { allOf: [schemaRef('CloudEventBatch'), { maxItems: LIMITS.eventsPerRequest }] },
  },
  'application/octet-stream': { schema: BINARY_SCHEMA },
};

export const WEBHOOKS = {
  event: {
    post: {
      operationId: 'receiveEvent',
      summary: WEBHOOK_DELIVERY_DOCS.summary,
      description: WEBHOOK_DELIVERY_DOCS.description,
      security: [],
      parameters: toHeaderParameters(
        WEBHOOK_DELIVERY_DOCS.headers.properties,
        WEBHOOK_DELIVERY_DOCS.headers.required,
      ),
      requestBody: {
        required: true,
        content: { [CLOUD_EVENT_MEDIA_TYPES.structured]: { schema: schemaRef('Event') } },
      },
      responses: {
        '2XX': { description: 'Acknowledges the event' },
        default: { description: 'Counts as a failed attempt' },
      },
    },
  },
};

export function buildEventSchemas(): Record<string, JsonSchema> {
  const published = toResponseSchema(zEventPublished);
  return {
    Event: DELIVERED_EVENT_SCHEMA,
    CloudEvent: toJsonSchema(zCloudEventPublish),
    CloudEventBatch: { type: 'array', items: schemaRef('CloudEvent') },
    PublishedEvent: published,
    // With a union, every caller would have to rule out a batch before it could read `duplicate`.
    PublishResult: {
      type: 'object',
      description: 'Has `id` and `duplicate` for one event, or `items` for a batch.',
      properties: {
        ...(published.properties as object),
        items: { type: 'array', items: schemaRef('PublishedEvent') },
      },
      if: { required: ['items'] },
      else: { required: published.required },
    },
  };
}

function toHeaderParameters(headers: Record<string, JsonSchema>, required: readonly string[]): JsonSchema[] {
  return Object.entries(headers).map(([name, { description, ...schema }]) => ({
    name,
    in: 'header',
    required: required.includes(name),
    description,
    schema,
  }));
}
