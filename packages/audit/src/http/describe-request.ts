import { type ObjectRef, OPERATIONS, type Operation } from '@colonnade/contracts';
import { buildPillarObjectRef } from '../event/request.ts';

/** A request's verb and object, in Kubernetes terms. */
export type RequestDescription = { verb: string; objectRef: ObjectRef | undefined };

export type RouteInfo = {
  method: string;
  /** The route pattern, such as `/pillars/:pid/reveal`. Undefined if no route matched. */
  route: string | undefined;
  params: Readonly<Record<string, string>>;
  query: Readonly<Record<string, unknown>>;
};

/** Resources that are nested under another resource, which serves as their namespace. */
const NESTED_RESOURCES: ReadonlySet<string> = new Set(['minions']);
const VERBS: Readonly<Record<string, string>> = {
  POST: 'create',
  PUT: 'update',
  PATCH: 'patch',
  DELETE: 'delete',
};
const OPERATIONS_BY_NAME = new Map<string, Operation>(
  OPERATIONS.map((operation) => [operation.name, operation]),
);

/**
 * Maps an API request to a verb and an object. `GET /masters/m1/minions/web-1` is a `get` of the minion `web-1` in the
 * namespace `m1`, and `POST /pillars/{pid}/reveal` is a `create` of the pillar's `reveal` subresource. An operation can
 * override what its path implies. A request that matches no operation has no object: its verb is the lowercase method,
 * and policies match its URL.
 */
export function describeRequest({ method, route, params, query }: RouteInfo): RequestDescription {
  const operation = OPERATIONS_BY_NAME.get(`${method === 'HEAD' ? 'GET' : method} ${route}`);
  const { verb, resource, subresource } = operation?.audited ?? {};
  if (operation === undefined || resource === null)
    return { verb: method.toLowerCase(), objectRef: undefined };
  const pathRef = parseObjectRef(operation.path.split('/').slice(1), params);
  const ref = {
    ...pathRef,
    resource: resource ?? pathRef.resource,
    subresource: subresource === undefined ? pathRef.subresource : (subresource ?? undefined),
  };
  const isSingleObject = ref.name !== undefined || ref.subresource !== undefined;
  return {
    verb: verb ?? VERBS[method] ?? (isSingleObject ? 'get' : 'list'),
    objectRef:
      ref.subresource === 'explain'
        ? buildExplainRef(method === 'POST' ? {} : query)
        : normalizePillarRef(ref),
  };
}

/**
 * Takes the resource from the first path segment, the name from the first ID, and the subresource from the next literal
 * segment.
 */
function parseObjectRef(segments: readonly string[], params: Readonly<Record<string, string>>): ObjectRef {
  const [resource = '', ...rest] = segments;
  const ids = rest.filter((segment) => segment.startsWith(':')).map((segment) => params[segment.slice(1)]);
  const literals = rest.filter((segment) => !segment.startsWith(':'));
  const [firstLiteral] = literals;
  if (firstLiteral !== undefined && NESTED_RESOURCES.has(firstLiteral) && rest[0]?.startsWith(':'))
    return { resource: firstLiteral, namespace: ids[0], name: ids[1], subresource: literals[1] };
  return { resource, name: ids[0], subresource: firstLiteral };
}

/** Moves the ID from `name` to `uid`, because a pillar's URL contains its pid rather than its name. */
function normalizePillarRef(ref: ObjectRef): ObjectRef {
  if (ref.resource !== 'pillars') return ref;
  return buildPillarObjectRef(ref.name === undefined ? {} : { pid: ref.name }, ref.subresource);
}

/** Returns the minion that a `GET /explain` request refers to. */
function buildExplainRef(fields: Readonly<Record<string, unknown>>): ObjectRef {
  return {
    resource: 'minions',
    subresource: 'explain',
    namespace: toNonEmptyString(fields.master),
    name: toNonEmptyString(fields.minion_id),
  };
}

/** Returns the minion that the unvalidated body of `POST /explain/preview` refers to. */
export function getExplainRefFromBody(body: unknown): ObjectRef {
  return buildExplainRef(toFields(body));
}

/** Returns the event in the unvalidated body of `POST /events`, with its service as the namespace. */
export function getEventRefFromBody(body: unknown, service: string | undefined): ObjectRef {
  const { type, id } = toFields(body);
  return { resource: 'events', namespace: service, name: toNonEmptyString(type), uid: toNonEmptyString(id) };
}

function toFields(body: unknown): Readonly<Record<string, unknown>> {
  return (typeof body === 'object' && body !== null ? body : {}) as Record<string, unknown>;
}

/** Returns the pillar that the unvalidated body of `POST /pillars` or `POST /pillars/list` refers to. */
export function getPillarRefFromBody(body: unknown, subresource?: string): ObjectRef {
  const fields = toFields(body);
  const tgtType = toNonEmptyString(fields.tgt_type);
  const tgtId = toNonEmptyString(fields.collection_id) ?? toNonEmptyString(fields.tgt_id);
  const name = toNonEmptyString(fields.name);
  return buildPillarObjectRef(
    {
      ...(tgtType === undefined ? {} : { tgtType }),
      ...(tgtId === undefined ? {} : { tgtId }),
      ...(name === undefined ? {} : { name }),
    },
    subresource,
  );
}

function toNonEmptyString(value: unknown): string | undefined {
  return typeof value === 'string' && value !== '' ? value : undefined;
}
