import { z } from 'zod';
import { int } from '../bus/codec.ts';
import { zErrorDetails } from '../error-reasons.ts';
import { ERROR_CODES } from '../errors.ts';
import { documentedAs } from '../json-schema.ts';
import { LIMITS } from '../limits.ts';
import { getLookupName } from '../pillars/lookup-names.ts';

/** Decides whether a field's value must never be shown or recorded. */
export type FieldRedactionRule = {
  /**
   * @param parent the object that contains the field, in its wire form
   * @param accepted false if the request was rejected, in which case the sender's intent is unknown
   */
  isSecret: (parent: Readonly<Record<string, unknown>>, accepted: boolean) => boolean;
};

/**
 * The fields of HTTP bodies that contain secrets. The schema decides, not the field's name, because a pillar called
 * `password` can be public and a secret can have any name.
 */
export const secretFieldRegistry = z.registry<FieldRedactionRule>();

/** Marks a field as secret, always or by a rule. */
export function secretField<S extends z.ZodType>(
  schema: S,
  isSecret: FieldRedactionRule['isSecret'] = () => true,
): S {
  const marked = schema.clone() as S;
  secretFieldRegistry.add(marked, { isSecret });
  return marked;
}

/** Treats the value in a rejected request as secret, since it may have been meant for an existing secret. */
export function secretIfRefusedOrMarked(
  parent: Readonly<Record<string, unknown>>,
  accepted: boolean,
): boolean {
  return !accepted || secretIfMarked(parent);
}

/** Treats a pillar's value as secret if the pillar has `is_secret` set, or if its name makes it a lookup secret. */
export function secretIfMarked(parent: Readonly<Record<string, unknown>>): boolean {
  return (
    parent.is_secret === true || (typeof parent.name === 'string' && getLookupName(parent.name) !== undefined)
  );
}

/** Media type of every error (RFC 9457). */
export const PROBLEM_MEDIA_TYPE = 'application/problem+json';

/**
 * The problem document in every error response. `code` is stable, and `field` and `position` are included when known.
 */
export const zProblemDocument = z.strictObject({
  type: z.string(),
  title: z.string(),
  status: int({ min: 400, max: 599 }),
  detail: z.string(),
  /** The output of the hook that rejected the request. */
  said: secretField(z.string()).optional(),
  code: z.enum(ERROR_CODES),
  /** Not an enum, because later releases add reasons. */
  reason: z.string().optional(),
  details: zErrorDetails.optional(),
  /** `urn:uuid:` followed by the request ID, which is also its Audit-ID. */
  instance: z.string(),
  /** The request's trace ID, when tracing is enabled. */
  trace_id: z.string().optional(),
  field: z.string().optional(),
  /** The location of the error in the body. `offset` is in UTF-16 units, and lines and columns start at 1. */
  position: z.strictObject({ offset: int(), line: int(), column: int() }).optional(),
});
export type ProblemDocument = z.infer<typeof zProblemDocument>;

/** A `zTime` that serves as an ID. It has no `format`, because clients must send it back exactly as they got it. */
export const zTimestampId = z
  .string()
  .regex(/^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$/u, 'must be an RFC 3339 time in UTC')
  .refine((text) => isTime(text), 'there is no such time');

/** An RFC 3339 time in UTC with milliseconds. A date such as February 30 is rejected rather than rolled over. */
export const zTime = zTimestampId.meta({ format: 'date-time' });

function isTime(text: string): boolean {
  const ms = Date.parse(text);
  return !Number.isNaN(ms) && new Date(ms).toISOString() === text;
}

const RFC_3339 =
  /^\d{4}-\d\d-\d\dT(?:[01]\d|2[0-3]):[0-5]\d:[0-5]\d(?:\.\d{1,9})?(?:Z|[+-](?:[01]\d|2[0-3]):[0-5]\d)$/u;
const INVALID_TIME_MESSAGE = 'must be an RFC 3339 time such as 2026-01-31T12:00:00Z';

/**
 * A time supplied by a client: RFC 3339 in any offset, with optional fractions. `Date.parse` reads it to the
 * millisecond.
 */
export const zTimeInput = z
  .string(INVALID_TIME_MESSAGE)
  .regex(RFC_3339, { error: INVALID_TIME_MESSAGE, abort: true })
  .refine((text) => isTime(`${text.slice(0, 10)}T00:00:00.000Z`), 'there is no such time')
  .meta({ format: 'date-time' });

/** Where the next page begins; opaque to clients. */
export const zCursor = z.string().min(1, 'cursor is empty').max(1024, 'cursor is too long');

const limitMessage = `must be 1–${LIMITS.pageRows}`;
export const zPageLimit = int({ min: 1, max: LIMITS.pageRows });
/** Like `zPageLimit`, for a query string. */
export const zPageLimitText = documentedAs(
  z
    .string()
    .regex(/^[1-9][0-9]{0,3}$/u, { error: limitMessage, abort: true })
    .refine((text) => Number(text) <= LIMITS.pageRows, limitMessage),
  { type: 'integer', minimum: 1, maximum: LIMITS.pageRows },
);

export const zPageQuery = z.strictObject({ limit: zPageLimitText.optional(), cursor: zCursor.optional() });

/** One page; `next_cursor` is null on the last one. */
export function pageSchema<S extends z.ZodType>(item: S) {
  return z.strictObject({ items: z.array(item), next_cursor: zCursor.nullable() });
}

/** An empty request or response: either no body or `{}`. */
export const zEmpty = z.strictObject({}).optional();

/** Warnings about something that is allowed but is probably a mistake. Absent if there are none. */
export const zWarnings = z.array(z.string()).optional();

/** Starts the warning about a change that is allowed to break references. */
export const BROKEN_REFERENCES_WARNING = 'this breaks references';
