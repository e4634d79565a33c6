import { SECRET_MASK } from '@colonnade/contracts';
import type { Value, ValueObject } from '@colonnade/value';

const CREDENTIAL_RESOURCES: ReadonlySet<string> = new Set([
  'secrets',
  'serviceaccounts/token',
  'tokenreviews',
]);
/**
 * Annotations count because kubectl and other tools copy the whole object into one. Case is ignored because a patch is
 * recorded as it was typed.
 */
const CREDENTIAL_FIELD = /^(?:data|stringData|token|annotations)$/iu;
/** The targets of a JSON patch whose values cannot be credentials. */
const HARMLESS_PATH = /^\/(?:type|immutable|metadata\/(?:labels|finalizers|ownerReferences))(?:\/|$)/u;
/** The API server records a mutating webhook's patch in an annotation of the event. */
const WEBHOOK_PATCH = 'patch.webhook.admission.k8s.io/';
/** These errors name only the user and the object. Others may quote the object, even at the Metadata level. */
const HARMLESS_CODES: ReadonlySet<unknown> = new Set([401n, 403n, 404n, 409n, 429n]);

/**
 * Masks the credentials in a Kubernetes event about a Secret, a TokenRequest or a TokenReview. It goes by the request's
 * resource, because patches, tables and the items of a list don't state their kind.
 */
export function maskCredentials(event: ValueObject): ValueObject {
  const { resource, subresource } = isObject(event.objectRef) ? event.objectRef : ({} as ValueObject);
  const segments = [resource, subresource].filter((part) => typeof part === 'string' && part !== '');
  if (!CREDENTIAL_RESOURCES.has(segments.join('/'))) return event;
  return mapFields(event, (key, value) => {
    if (key === 'requestObject') return Array.isArray(value) ? value.map(maskOperation) : maskBody(value);
    if (key === 'responseStatus') return maskStatus(value);
    if (key === 'responseObject')
      return isObject(value) && value.kind === 'Status' ? maskStatus(value) : maskBody(value);
    if (key !== 'annotations' || !isObject(value)) return value;
    return mapFields(value, (name, text) => (name.startsWith(WEBHOOK_PATCH) ? SECRET_MASK : text));
  });
}

function maskBody(body: Value): Value {
  return isObject(body) ? maskFields(body, CREDENTIAL_FIELD) : maskAll(body);
}

function maskOperation(operation: Value): Value {
  if (!isObject(operation)) return maskAll(operation);
  if (typeof operation.path === 'string' && HARMLESS_PATH.test(operation.path)) return operation;
  return mapFields(operation, (key, value) =>
    ['op', 'path', 'from'].includes(key) ? value : maskAll(value),
  );
}

function maskStatus(status: Value): Value {
  return isObject(status) && HARMLESS_CODES.has(status.code) ? status : maskFields(status, /^message$/u);
}

/** Masks the fields with these names, at any depth. */
function maskFields(value: Value, names: RegExp): Value {
  if (Array.isArray(value)) return value.map((item) => maskFields(item, names));
  if (!isObject(value)) return value;
  return mapFields(value, (key, inner) => (names.test(key) ? maskAll(inner) : maskFields(inner, names)));
}

/** Keeps the keys, and the nulls with which a patch removes them, so that the record still shows what changed. */
function maskAll(value: Value): Value {
  if (Array.isArray(value)) return value.map(maskAll);
  if (isObject(value)) return mapFields(value, (_, inner) => maskAll(inner));
  return value === null ? null : SECRET_MASK;
}

function mapFields(object: ValueObject, transform: (key: string, value: Value) => Value): ValueObject {
  return Object.fromEntries(Object.entries(object).map(([key, value]) => [key, transform(key, value)]));
}

export function isObject(value: Value | undefined): value is ValueObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
