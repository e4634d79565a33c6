import { type ObjectRef, OPERATIONS, type Operation } from '@colonnade/contracts';
import { pillarRef } from '../event/request.ts';

/** A request's verb and object, in Kubernetes terms. */
export type Described = { verb: string; objectRef: ObjectRef | undefined };

export type RouteFacts = {
  method: string;
  /** The route pattern, such as `/pillars/:pid/reveal`. Undefined if no route matched. */
  route: string | undefined;
  params: Readonly<Record<string, string>>;
  query: Readonly<Record<string, unknown>>;
};

/** Resources that are nested under another resource, which serves as their namespace. */
const NESTED: ReadonlySet<string> = new Set(['minions']);
const VERBS: Readonly<Record<string, string>> = {
  POST: 'create',
  PUT: 'update',
  PATCH: 'patch',
  DELETE: 'delete',
};
const BY_NAME = new Map<string, Operation>(OPERATIONS.map((operation) => [operation.name, operation]));

/**
 * Maps an API request to a verb and an object. `GET /masters/m1/minions/web-1` is a `get` of the minion `web-1` in the
 * namespace `m1`, and `POST /pillars/{pid}/reveal` is a `create` of the pillar's `reveal` subresource. An operation can
 * override what its path implies. A request that matches no operation has no object: its verb is the lowercase method,
 * and policies match its URL.
 */
export function describeRequest({ method, route, params, query }: RouteFacts): Described {
  const operation = BY_NAME.get(`${method === 'HEAD' ? 'GET' : method} ${route}`);
  const { verb, resource, subresource } = operation?.audited ?? {};
  if (operation === undefined || resource === null)
    return { verb: method.toLowerCase(), objectRef: undefined };
  const found = objectOf(operation.path.split('/').slice(1), params);
  const named = {
    ...found,
    resource: resource ?? found.resource,
    subresource: subresource === undefined ? found.subresource : (subresource ?? undefined),
  };
  const isOne = named.name !== undefined || named.subresource !== undefined;
  return {
    verb: verb ?? VERBS[method] ?? (isOne ? 'get' : 'list'),
    objectRef: named.subresource === 'explain' ? explainRef(method === 'POST' ? {} : query) : asPillar(named),
  };
}

/**
 * Takes the resource from the first path segment, the name from the first ID, and the subresource from the next literal
 * segment.
 */
function objectOf(segments: readonly string[], params: Readonly<Record<string, string>>): ObjectRef {
  const [resource = '', ...rest] = segments;
  const ids = rest.filter((one) => one.startsWith(':')).map((one) => params[one.slice(1)]);
  const words = rest.filter((one) => !one.startsWith(':'));
  const [word] = words;
  if (word !== undefined && NESTED.has(word) && rest[0]?.startsWith(':'))
    return { resource: word, namespace: ids[0], name: ids[1], subresource: words[1] };
  return { resource, name: ids[0], subresource: word };
}

/** Moves the ID from `name` to `uid`, because a pillar's URL contains its pid rather than its name. */
function asPillar(ref: ObjectRef): ObjectRef {
  if (ref.resource !== 'pillars') return ref;
  return pillarRef(ref.name === undefined ? {} : { pid: ref.name }, ref.subresource);
}

/** Returns the minion that a `GET /explain` request refers to. */
function explainRef(fields: Readonly<Record<string, unknown>>): ObjectRef {
  return {
    resource: 'minions',
    subresource: 'explain',
    namespace: textOf(fields.master),
    name: textOf(fields.minion_id),
  };
}

/** Returns the minion that the unvalidated body of `POST /explain/preview` refers to. */
export function explainRefOfBody(body: unknown): ObjectRef {
  return explainRef(fieldsOf(body));
}

/** Returns the event in the unvalidated body of `POST /events`, with its service as the namespace. */
export function eventRefOfBody(body: unknown, service: string | undefined): ObjectRef {
  const { type, id } = fieldsOf(body);
  return { resource: 'events', namespace: service, name: textOf(type), uid: textOf(id) };
}

function fieldsOf(body: unknown): Readonly<Record<string, unknown>> {
  return (typeof body === 'object' && body !== null ? body : {}) as Record<string, unknown>;
}

/** Returns the pillar that the unvalidated body of `POST /pillars` or `POST /pillars/list` refers to. */
export function pillarRefOfBody(body: unknown, subresource?: string): ObjectRef {
  const fields = fieldsOf(body);
  const tgtType = textOf(fields.tgt_type);
  const tgtId = textOf(fields.collection_id) ?? textOf(fields.tgt_id);
  const name = textOf(fields.name);
  return pillarRef(
    {
      ...(tgtType === undefined ? {} : { tgtType }),
      ...(tgtId === undefined ? {} : { tgtId }),
      ...(name === undefined ? {} : { name }),
    },
    subresource,
  );
}

function textOf(value: unknown): string | undefined {
  return typeof value === 'string' && value !== '' ? value : undefined;
}
