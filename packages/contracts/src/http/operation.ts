import { z } from 'zod';
import { zEmpty } from './common.ts';
import type { Permission } from './roles.ts';

export type HttpMethod = 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';

/** The names of the parameters in a path: `/masters/:master/minions/:id` has `master` and `id`. */
export type PathParams<Path extends string> = Path extends `${string}:${infer Param}/${infer Rest}`
  ? Param | PathParams<Rest>
  : Path extends `${string}:${infer Param}`
    ? Param
    : never;

/**
 * How an operation treats scoped roles.
 * `target`: the handler checks the permission for everything that it shows or changes.
 * `estate`: there is no single target, so the permission must cover the whole estate.
 * `none`: the operation shows nothing from the estate.
 */
export type OperationPermissionScope = 'target' | 'estate' | 'none';

/**
 * How an operation treats team roles.
 * `own`: they count, and the handler checks every place that it shows or changes, even if its scope is `estate`.
 * `never`: the router drops them before the handler runs.
 * `public`: the response holds nothing that belongs to a team.
 */
export type OperationTeamAccess = 'own' | 'never' | 'public';

/**
 * How a service's identity may use an operation without having its permission.
 * `own`: if the `id` in the path is its name.
 * `subscribed`: the handler shows it only what its subscription covers.
 */
export type OperationServiceAccess = 'own' | 'subscribed';

/**
 * A working request. A test runs all examples in the order of OPERATIONS, so each can use what earlier ones created.
 * Deletions run last, in reverse order. An example that uses a kept value waits until that value is available.
 */
export type OperationExample = {
  /** `$name` is replaced with a value from an earlier response; see `keep`. */
  params?: Readonly<Record<string, string>>;
  query?: Readonly<Record<string, string>>;
  /** A string that is exactly `$name` is replaced with the kept value, which can be a number. */
  body?: Readonly<Record<string, unknown>>;
  /** A body that is not JSON. */
  text?: { type: string; body: string };
  /** Sends `If-None-Match: *`. Otherwise, the example sends the current ETag if its operation has `ifMatch`. */
  ifNoneMatch?: true;
  /** Sends this kept token instead of the default one. */
  bearer?: string;
  /** Saves response fields, given as dotted paths, under names that other examples can use. */
  keep?: Readonly<Record<string, string>>;
  /** Waits for the examples of these operations, even though they are listed later. */
  after?: readonly string[];
  /** The result appears asynchronously, shortly after the earlier examples. */
  later?: true;
  /** The error status to expect, because the request cannot succeed in the test estate. */
  refused?: number;
};

/** Describes an operation. Its schemas validate both requests and responses. */
type OperationSpec<P, Q, B, A> = {
  summary: string;
  /** `anonymous` operations need no token. */
  permission: Permission | 'anonymous';
  scope: OperationPermissionScope;
  team: OperationTeamAccess;
  service?: OperationServiceAccess;
  /**
   * Whether the operation is recorded regardless of the audit policy, and waits for its record to be stored before
   * responding. Defaults to true for every method except GET. Set it to true for a GET that shows credentials, and to
   * false for a read-only request with a body.
   */
  floor?: boolean;
  /**
   * Overrides the names that audit policies match, which otherwise follow from the method and path. Null means none.
   */
  audited?: { verb?: string; resource?: string | null; subresource?: string | null };
  /**
   * With `kept`, the response is stored and replayed when an idempotency key is repeated. Use `refused` if the response
   * contains a secret. Defaults to `ignored`.
   */
  idempotency?: 'kept' | 'refused' | 'ignored';
  /**
   * A protection can hold the write, so the query also accepts `propose` and `emergency`, and the status can be 202.
   */
  reviewable?: true;
  /** By default, path parameters can be any string. */
  params?: P;
  query?: Q;
  body?: B;
  /** By default, the response has no body. */
  answer?: A;
  /** The success status. Defaults to 200, or 204 if the response has no body. */
  status?: number;
  /** The success status when the record already exists. */
  otherStatus?: number;
  /** The media types of a streamed request body, which can be any size. */
  accepts?: readonly string[];
  /** The media types of a streamed response. */
  answers?: readonly string[];
  /** The data of each server-sent event, by the name of the event. */
  events?: Readonly<Record<string, z.ZodType>>;
  /**
   * The path of the record whose ETag goes in If-Match: the operation's own path or a prefix of it. The header is
   * required unless `conditions` says otherwise. The CLI reads the ETag from this path.
   */
  ifMatch?: string;
  /**
   * The headers that only some requests need, each with a description of when it is needed. The handler checks them.
   */
  conditions?: { 'If-Match'?: string; 'If-None-Match'?: string };
  /** Descriptions of the query and body fields that `field-descriptions.ts` does not cover. */
  fields?: Readonly<Record<string, string>>;
  example?: OperationExample;
  /** Examples that are run but not published, because other examples need what they create. */
  moreExamples?: readonly OperationExample[];
};

/** An HTTP API operation, as used by the routes, the OpenAPI document, audit records and the CLI. */
export type Operation<
  Name extends string = string,
  P extends z.ZodType = z.ZodType,
  Q extends z.ZodType = z.ZodType,
  B extends z.ZodType = z.ZodType,
  A extends z.ZodType = z.ZodType,
> = OperationSpec<P, Q, B, A> &
  Required<Pick<OperationSpec<P, Q, B, A>, DefaultedKey>> & {
    name: Name;
    method: HttpMethod;
    /** `/services/:id` */
    path: string;
  };
type DefaultedKey = 'floor' | 'idempotency' | 'params' | 'query' | 'body' | 'answer' | 'status';

/** The `conditions` for a PUT that either creates or updates a record. */
export const UPSERT_PRECONDITION_HEADER_DOCS = {
  'If-Match': "The record's ETag. Required to change an existing record.",
  'If-None-Match': '`*`. Required to create the record.',
};

/** Whether every request of an operation needs If-Match. */
export function requiresIfMatch({ ifMatch, conditions }: Operation): boolean {
  return ifMatch !== undefined && conditions === undefined;
}

const zFlag = z.enum(['true', 'false'], 'must be "true" or "false"').optional();
const zPropose = z.enum(['true', 'false', 'git'], 'must be "true", "false" or "git"').optional();

/**
 * Adds `propose` and `emergency` to the query. They are not headers because a misspelled or stripped header would
 * be ignored, and the write performed.
 */
function withReviewFields(query: z.ZodType | undefined): z.ZodType {
  const shape = query instanceof z.ZodObject ? query.shape : {};
  return z.strictObject({ ...shape, propose: zPropose, emergency: zFlag });
}

const zAnyParams = z.record(z.string(), z.string());

/** Defines an operation, named by its method and path, as in `DELETE /services/:id`. */
export function defineOperation<
  const Name extends `${HttpMethod} /${string}`,
  P extends z.ZodType<Readonly<Record<PathParams<Name>, string>>> = z.ZodType<
    Readonly<Record<PathParams<Name>, string>>
  >,
  Q extends z.ZodType = typeof zEmpty,
  B extends z.ZodType = typeof zEmpty,
  A extends z.ZodType = typeof zEmpty,
  const Tagged extends string = never,
>(
  name: Name,
  spec: OperationSpec<P, Q, B, A> & { ifMatch?: Tagged },
): Operation<Name, P, Q, B, A> & { ifMatch?: NoInfer<Tagged> } {
  const [method, path] = name.split(' ') as [HttpMethod, string];
  const { answer, answers, query, reviewable } = spec;
  return {
    floor: method !== 'GET',
    idempotency: 'ignored',
    params: zAnyParams as z.ZodType as P,
    query: zEmpty as z.ZodType as Q,
    body: zEmpty as z.ZodType as B,
    status: answer === undefined && answers === undefined ? 204 : 200,
    ...spec,
    ...(reviewable && { query: withReviewFields(query) as Q }),
    answer: answer ?? (zEmpty as z.ZodType as A),
    name,
    method,
    path,
  };
}

/** Whether an operation writes one pillar. A purge has no outcome, because it must not repeat any value. */
export function hasWriteOutcome({ path, reviewable }: Operation): boolean {
  return Boolean(reviewable) && path.startsWith('/pillars') && !path.endsWith('/purge');
}
