import { z } from 'zod';
import { zNothing } from './common.ts';
import type { Permission } from './roles.ts';

export type Method = 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';

/** The names of the parameters in a path: `/masters/:master/minions/:id` has `master` and `id`. */
export type PathParams<Path extends string> = Path extends `${string}:${infer Param}/${infer Rest}`
  ? Param | PathParams<Rest>
  : Path extends `${string}:${infer Param}`
    ? Param
    : never;

/**
 * How far an operation looks at scoped roles. `target`: its code asks for the right to all that it shows or changes.
 * `estate`: it is about no single target, so the permission must hold for the whole estate. `none`: it shows nothing
 * of the estate.
 */
export type OperationScope = 'target' | 'estate' | 'none';

/**
 * One request that works. A test runs all examples in the order of OPERATIONS, so each may use what earlier ones made.
 * Deletions come last, in reverse order. An example that uses a kept value waits until it is there.
 */
export type Example = {
  /** `$name` stands for what an earlier answer gave; see `keep`. */
  params?: Readonly<Record<string, string>>;
  query?: Readonly<Record<string, string>>;
  /** A text that is `$name` and nothing else stands for what was kept, a number where that is one. */
  body?: Readonly<Record<string, unknown>>;
  /** A body that is not JSON. */
  text?: { type: string; body: string };
  /** Sends `If-None-Match: *`. Other examples send the present ETag if their operation has `ifMatch`. */
  ifNoneMatch?: true;
  /** Comes with this token, which was kept, in place of the reader's own. */
  bearer?: string;
  /** Keeps a field of the answer (a path with dots) under a name, for other examples. */
  keep?: Readonly<Record<string, string>>;
  /** Waits for the examples of these operations, though they stand further down. */
  after?: readonly string[];
  /** Its result appears by itself, a moment after the earlier examples. */
  later?: true;
  /** What the test's estate answers instead: there it cannot be done. */
  refused?: number;
};

/** The description of an operation. Its schemas check the requests and the answers. */
type Description<P, Q, B, A> = {
  /** What it does, in a line. */
  summary: string;
  /** `anonymous`: it needs no token. */
  permission: Permission | 'anonymous';
  scope: OperationScope;
  /**
   * The operation is recorded whatever the audit policy says, and gives no answer without its record. By default every
   * method but GET has a floor, since it changes something. A GET that shows credentials sets it, and a query with a
   * body clears it.
   */
  floor?: boolean;
  /** What audit policies call it, where that does not follow from its method and its path; null: nothing. */
  audited?: { verb?: string; resource?: string | null; subresource?: string | null };
  /** `kept`: answers are stored for repeated keys. `refused`: the answer holds a secret. Left out: `ignored`. */
  idempotency?: 'kept' | 'refused' | 'ignored';
  /** Left out: any text. */
  params?: P;
  query?: Q;
  body?: B;
  /** Left out: nothing. */
  answer?: A;
  /** The status of a success. Default: 200, or 204 when the answer has no body. */
  status?: number;
  /** The status of a success when the record already exists. */
  otherStatus?: number;
  /** Media types of a body that is read as it arrives, of any size. */
  accepts?: readonly string[];
  /** Media types of an answer that is a stream. */
  answers?: readonly string[];
  /** The data of each server-sent event, by the name of the event. */
  events?: Readonly<Record<string, z.ZodType>>;
  /**
   * The path of the record whose ETag a request sends in If-Match: the operation's own path, or its beginning.
   * The header is required, unless `conditions` says otherwise. Commands read the ETag from this path.
   */
  ifMatch?: string;
  /** Headers that only some requests need, and when. The handler checks them. */
  conditions?: { 'If-Match'?: string; 'If-None-Match'?: string };
  /** What fields of the query and the body mean, where `field-texts.ts` does not say it. */
  fields?: Readonly<Record<string, string>>;
  example?: Example;
  /** Further ones that are only run: other examples need what they make. */
  moreExamples?: readonly Example[];
};

/** One operation of the HTTP API: what routes, OpenAPI, audit records and commands know of it. */
export type Operation<
  Name extends string = string,
  P extends z.ZodType = z.ZodType,
  Q extends z.ZodType = z.ZodType,
  B extends z.ZodType = z.ZodType,
  A extends z.ZodType = z.ZodType,
> = Description<P, Q, B, A> &
  Required<Pick<Description<P, Q, B, A>, Defaulted>> & {
    name: Name;
    method: Method;
    /** `/services/:id` */
    path: string;
  };
type Defaulted = 'floor' | 'idempotency' | 'params' | 'query' | 'body' | 'answer' | 'status';

/** The `conditions` of a PUT that creates a record or changes it. */
export const CREATE_OR_CHANGE = {
  'If-Match': 'The ETag that was read. Required to change a record that exists.',
  'If-None-Match': '`*`. Required to create the record.',
};

/** Whether every request of an operation needs If-Match. */
export function requiresIfMatch({ ifMatch, conditions }: Operation): boolean {
  return ifMatch !== undefined && conditions === undefined;
}

const zAnyParams = z.record(z.string(), z.string());

/** Describes one operation, by its method and its path: `DELETE /services/:id`. */
export function operation<
  const Name extends `${Method} /${string}`,
  P extends z.ZodType<Readonly<Record<PathParams<Name>, string>>> = z.ZodType<
    Readonly<Record<PathParams<Name>, string>>
  >,
  Q extends z.ZodType = typeof zNothing,
  B extends z.ZodType = typeof zNothing,
  A extends z.ZodType = typeof zNothing,
  const Tagged extends string = never,
>(
  name: Name,
  description: Description<P, Q, B, A> & { ifMatch?: Tagged },
): Operation<Name, P, Q, B, A> & { ifMatch?: NoInfer<Tagged> } {
  const [method, path] = name.split(' ') as [Method, string];
  const { answer, answers } = description;
  return {
    floor: method !== 'GET',
    idempotency: 'ignored',
    params: zAnyParams as z.ZodType as P,
    query: zNothing as z.ZodType as Q,
    body: zNothing as z.ZodType as B,
    status: answer === undefined && answers === undefined ? 204 : 200,
    ...description,
    answer: answer ?? (zNothing as z.ZodType as A),
    name,
    method,
    path,
  };
}
