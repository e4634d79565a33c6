import {
  SECRET_MASK,
  secretFieldRegistry,
  TRUNCATED_ANNOTATION,
  zProblemDocument,
} from '@colonnade/contracts';
import { parseValue, type Value } from '@colonnade/value';
import { z } from 'zod';
import { MAX_EVENT_BYTES } from '../event/build-event.ts';
import type { AuditOutcome } from '../event/request.ts';
import { type AuditLevel, isLevelAtLeast } from '../policy/types.ts';

type Bodies = {
  level: AuditLevel;
  status: number;
  /** The parsed body. Undefined if it was absent, unparsable or streamed. */
  request: Value | undefined;
  /** Whether the request had a body, parsed or not. */
  hasRequest: boolean;
  /** The payload as sent. Only strings and bytes are recorded. */
  response: unknown;
  requestSchema: z.ZodType | undefined;
  responseSchema: z.ZodType | undefined;
};

type BodyFields = Pick<AuditOutcome, 'requestObject' | 'responseObject' | 'annotations'>;

/** The annotations that explain why a body is missing from a record. */
const OMISSION_ANNOTATIONS = {
  request: 'colonnade/request-body',
  response: 'colonnade/response-body',
} as const;

/** Returns the bodies that the level requires, with their secrets masked. */
export function maskBodies(bodies: Bodies): BodyFields {
  const { level, status } = bodies;
  if (!isLevelAtLeast(level, 'Request')) return {};
  const accepted = status < 400;
  const request = maskRequestBody(bodies, accepted);
  if (level !== 'RequestResponse') return request;
  const response = maskResponseBody(bodies, accepted);
  return { ...request, ...response, annotations: { ...request.annotations, ...response.annotations } };
}

function maskRequestBody({ request, hasRequest, requestSchema }: Bodies, accepted: boolean): BodyFields {
  if (!hasRequest) return {};
  const masked =
    requestSchema === undefined || request === undefined
      ? undefined
      : maskBody(requestSchema, request, accepted);
  if (masked === undefined) return buildOmission('request', requestSchema);
  return { requestObject: masked };
}

function maskResponseBody({ response, responseSchema }: Bodies, accepted: boolean): BodyFields {
  const isBytes = typeof response === 'string' || response instanceof Uint8Array;
  if (!isBytes || response.length === 0) return {};
  if (response.length > MAX_EVENT_BYTES) return { annotations: { [TRUNCATED_ANNOTATION]: 'true' } };
  const schema = accepted ? responseSchema : zProblemDocument;
  const value = schema === undefined ? undefined : tryParse(response);
  const masked = schema === undefined || value === undefined ? undefined : maskBody(schema, value, accepted);
  return masked === undefined ? buildOmission('response', schema) : { responseObject: masked };
}

function tryParse(text: string | Uint8Array): Value | undefined {
  try {
    return parseValue(text);
  } catch {
    return undefined;
  }
}

function buildOmission(side: keyof typeof OMISSION_ANNOTATIONS, schema: z.ZodType | undefined): BodyFields {
  const reason = schema === undefined ? 'omitted: no schema' : 'omitted: not of its schema';
  return { annotations: { [OMISSION_ANNOTATIONS[side]]: reason } };
}

type Parent = Readonly<Record<string, unknown>>;

/**
 * Masks the secrets in a body. The route's schema marks the secret fields, whatever their names.
 * @param accepted whether the request succeeded
 * @returns undefined if the body does not match its schema, because its secrets cannot be located
 */
export function maskBody(schema: z.ZodType, body: Value, accepted: boolean): Value | undefined {
  if (!z.safeDecode(schema, body as never).success) return undefined;
  return mask(schema, body, {}, accepted);
}

function mask(schema: z.ZodType, node: Value, parent: Parent, accepted: boolean): Value {
  if (secretFieldRegistry.get(schema)?.isSecret(parent, accepted) === true) return SECRET_MASK;
  if (schema instanceof z.ZodNullable && node === null) return node;
  const inner = unwrap(schema);
  if (inner !== undefined) return mask(inner, node, parent, accepted);
  if (schema instanceof z.ZodUnion) return maskUnion(schema, node, parent, accepted);
  if (typeof node !== 'object' || node === null || isFreeForm(schema)) return node;
  if (Array.isArray(node)) {
    if (!(schema instanceof z.ZodArray)) return SECRET_MASK;
    return node.map((item) => mask(schema.element as z.ZodType, item, {}, accepted));
  }
  const getFieldSchema = createFieldLookup(schema);
  // An unknown schema type could hold a secret anywhere, so mask the whole value.
  if (getFieldSchema === undefined) return SECRET_MASK;
  const entries = Object.entries(node).map(([key, value]) => {
    const field = getFieldSchema(key);
    return [key, field === undefined ? SECRET_MASK : mask(field, value, node, accepted)] as const;
  });
  return Object.assign(Object.create(null), Object.fromEntries(entries)) as Value;
}

/** Returns the schema inside an optional or transforming wrapper. Masking works on the wire format. */
function unwrap(schema: z.ZodType): z.ZodType | undefined {
  if (schema instanceof z.ZodArray) return undefined;
  if (schema instanceof z.ZodPipe) {
    return (schema.in instanceof z.ZodTransform ? schema.out : schema.in) as z.ZodType;
  }
  return (schema as { unwrap?: () => z.ZodType }).unwrap?.();
}

/** Whether a schema accepts free-form values, which are shown or masked as a whole. */
function isFreeForm(schema: z.ZodType): boolean {
  return schema instanceof z.ZodCustom;
}

/** Returns a lookup from key to schema, or undefined if the schema is not an object or a record. */
function createFieldLookup(schema: z.ZodType): ((key: string) => z.ZodType | undefined) | undefined {
  if (schema instanceof z.ZodRecord) return () => schema.valueType as z.ZodType;
  if (schema instanceof z.ZodObject) return (key) => schema.shape[key] as z.ZodType | undefined;
  return undefined;
}

/** Masks a value according to the first alternative that it matches. */
function maskUnion(schema: z.ZodUnion, node: Value, parent: Parent, accepted: boolean): Value {
  const options = schema.options as readonly z.ZodType[];
  const matchingOption = options.find((option) => z.safeDecode(option, node as never).success);
  return matchingOption === undefined ? SECRET_MASK : mask(matchingOption, node, parent, accepted);
}
