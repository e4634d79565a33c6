import https from 'node:https';
import { ColonnadeError, type ErrorCode, toColonnadeError } from '@colonnade/contracts';
import { expectServerName } from '@colonnade/service-kit/server-name';
import { VERSION } from '@colonnade/service-kit/version';
import { KubeConfig } from '@kubernetes/client-node';

type KubeRequest = {
  query?: Readonly<Record<string, string>>;
  body?: unknown;
  /** The content type, such as `application/merge-patch+json` for a PATCH. */
  type?: string;
  signal?: AbortSignal;
  timeoutMs?: number;
};

/** A minimal Kubernetes API client. It throws ColonnadeErrors, so callers can act on the error code. */
export type KubeClient = Disposable & {
  /** @throws ColonnadeError `not_found`, `conflict`, `expired` (410), `rate_limited`, `forbidden`, `unprocessable`, `unavailable` … */
  request<T>(method: string, path: string, options?: KubeRequest): Promise<T>;
  /**
   * Reads a watch line by line until it ends or the signal is aborted.
   * @throws ColonnadeError with the same codes as `request`
   */
  watch(
    path: string,
    query: Readonly<Record<string, string>>,
    onLine: (line: string) => void,
    signal: AbortSignal,
  ): Promise<void>;
  /** Returns the CA and bearer token, for querying one API server directly instead of through a load balancer. */
  credentials(): Promise<{ ca: Buffer | string | undefined; authorization: string | undefined }>;
};

const ERROR_CODE_BY_STATUS: Readonly<Record<number, ErrorCode>> = {
  400: 'bad_request',
  401: 'unauthorized',
  403: 'forbidden',
  404: 'not_found',
  409: 'conflict',
  410: 'expired',
  413: 'too_large',
  422: 'unprocessable',
  429: 'rate_limited',
};
/** The rotator's name in `managedFields`. GitOps tools are configured with it, so it must not change. */
export const FIELD_MANAGER = 'colonnade-tls-rotator';
const REQUEST_TIMEOUT_MS = 15_000;
/** How often to reload credentials, because Kubernetes renews a Pod's token on disk. */
const CREDENTIALS_TTL_MS = 30_000;
const MAX_RESPONSE_BYTES = 64 * 1024 * 1024;

type ClusterAccess = {
  options: https.RequestOptions;
  agent: https.Agent;
  tlsSignature: string;
  atMs: number;
};

/**
 * Creates a client that uses a kubeconfig's credentials, or the Pod's if no kubeconfig is given. It makes its own
 * requests instead of using the typed client, because a merge patch with a resourceVersion and an abortable watch take
 * only ten lines each to write.
 * @throws ColonnadeError `misconfigured` if the kubeconfig cannot be read
 */
export function createKubeClient(kubeconfigFile: string | undefined): KubeClient {
  let config = new KubeConfig();
  try {
    if (kubeconfigFile === undefined) config.loadFromCluster();
    else config.loadFromFile(kubeconfigFile);
  } catch (cause) {
    throw new ColonnadeError('misconfigured', 'KUBECONFIG_FILE is not a readable kubeconfig', { cause });
  }
  const server = config.getCurrentCluster()?.server;
  if (server === undefined)
    throw new ColonnadeError('misconfigured', 'the kubeconfig does not specify a cluster');
  let access: ClusterAccess | undefined;
  const getAccess = async (): Promise<ClusterAccess> => {
    if (access !== undefined && performance.now() - access.atMs < CREDENTIALS_TTL_MS) return access;
    const options: https.RequestOptions = {};
    await config.applyToHTTPSOptions(options);
    const { ca, cert, key, servername, rejectUnauthorized } = options;
    const tls = { ca, cert, key, servername, rejectUnauthorized };
    const tlsSignature = JSON.stringify(tls);
    // The CA or certificate was replaced on disk, and open connections still use the old one.
    if (access?.tlsSignature !== tlsSignature) access?.agent.destroy();
    const agent =
      access?.tlsSignature === tlsSignature
        ? access.agent
        : new https.Agent({ keepAlive: true, maxSockets: 64, ...tls, ...expectServerName(servername) });
    access = { options, agent, tlsSignature, atMs: performance.now() };
    return access;
  };
  const forgetCredentials = () => {
    if (access !== undefined) access.atMs = Number.NEGATIVE_INFINITY;
    // A KubeConfig keeps a Pod's token for a minute, but a copy reads the file again.
    const copy = new KubeConfig();
    copy.loadFromOptions(config);
    config = copy;
  };
  const open = async (method: string, path: string, requestOptions: KubeRequest) => {
    const response = await send(await getAccess(), `${server}${path}`, method, requestOptions);
    if (response.statusCode === 401) forgetCredentials();
    return response;
  };
  return {
    async request<T>(method: string, path: string, requestOptions: KubeRequest = {}): Promise<T> {
      const response = await open(method, path, requestOptions);
      const text = await readText(response, path);
      const status = response.statusCode ?? 0;
      if (status >= 300) throw parseErrorResponse(method, path, status, text);
      return parseResponse<T>(text, path);
    },
    async watch(path, query, onLine, signal) {
      const response = await open('GET', path, { query: { ...query, watch: 'true' }, signal, timeoutMs: 0 });
      if (response.statusCode !== 200)
        throw parseErrorResponse('GET', path, response.statusCode ?? 0, await readText(response, path));
      await readLines(response, path, onLine);
    },
    async credentials() {
      const { options } = await getAccess();
      const { authorization, Authorization } = (options.headers ?? {}) as Record<string, string | undefined>;
      return { ca: options.ca as Buffer | string | undefined, authorization: authorization ?? Authorization };
    },
    [Symbol.dispose]: () => access?.agent.destroy(),
  };
}

type Response = import('node:http').IncomingMessage;

function send(
  { options, agent }: ClusterAccess,
  url: string,
  method: string,
  requestOptions: KubeRequest,
): Promise<Response> {
  const { query, body, type = 'application/json', signal, timeoutMs = REQUEST_TIMEOUT_MS } = requestOptions;
  const parameters = new URLSearchParams(query);
  if (method === 'POST' || method === 'PATCH') parameters.set('fieldManager', FIELD_MANAGER);
  const search = parameters.size === 0 ? '' : `?${parameters}`;
  const headers: Record<string, string> = {
    accept: 'application/json',
    ...(options.headers as Record<string, string>),
    'user-agent': `${FIELD_MANAGER}/${VERSION}`,
  };
  const payload = body === undefined ? undefined : JSON.stringify(body);
  if (payload !== undefined) headers['content-type'] = type;
  const { promise, resolve, reject } = Promise.withResolvers<Response>();
  const request = https.request(
    `${url}${search}`,
    { ...options, headers, agent, method, ...(signal === undefined ? {} : { signal }), timeout: timeoutMs },
    resolve,
  );
  request.on('timeout', () => request.destroy(new Error('the request timed out')));
  request.on('error', (cause) => {
    reject(
      new ColonnadeError('unavailable', `${method} ${url}: the API server is not responding`, { cause }),
    );
  });
  request.end(payload);
  return promise;
}

async function readText(response: Response, path: string): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  try {
    for await (const chunk of response as AsyncIterable<Buffer>) {
      bytes += chunk.length;
      if (bytes > MAX_RESPONSE_BYTES)
        throw new ColonnadeError('too_large', `${path}: the response is too large`);
      chunks.push(chunk);
    }
  } catch (cause) {
    if (cause instanceof ColonnadeError) throw cause;
    throw new ColonnadeError('unavailable', `${path}: the response was cut off`, { cause });
  }
  return Buffer.concat(chunks).toString('utf8');
}

async function readLines(response: Response, path: string, onLine: (line: string) => void): Promise<void> {
  response.setEncoding('utf8');
  let rest = '';
  try {
    for await (const chunk of response as AsyncIterable<string>) {
      const lines = (rest + chunk).split('\n');
      rest = lines.pop() ?? '';
      for (const line of lines) if (line !== '') onLine(line);
    }
  } catch (cause) {
    throw new ColonnadeError('unavailable', `${path}: the watch was interrupted`, { cause });
  }
}

function parseResponse<T>(text: string, path: string): T {
  try {
    return JSON.parse(text) as T;
  } catch (cause) {
    throw new ColonnadeError('unavailable', `${path}: the response is not JSON`, { cause });
  }
}

export type KubeStatus = {
  reason?: string;
  message?: string;
  code?: number;
  details?: { causes?: readonly { field?: string; reason?: string }[] };
};

function parseErrorResponse(method: string, path: string, status: number, text: string): ColonnadeError {
  let kubeStatus: KubeStatus = {};
  try {
    kubeStatus = JSON.parse(text) as KubeStatus;
  } catch {
    // A body that is not JSON comes from a load balancer, so only the status is known.
  }
  return toKubeError(`${method} ${path}`, status, kubeStatus);
}

/** Matches the forms in which an admission message might quote a key: PEM, base64 and byte lists. */
const KEY_MATERIAL =
  /-----BEGIN [\s\S]*?(?:-----END [A-Z ]+-----|$)|[A-Za-z0-9+/]{32,}=*|(?:(?:0x)?[\da-f]{1,3},? ){16,}/gu;

/**
 * Explains why a request for a Secret was refused. Validation errors can quote any value, so only their field names and
 * reasons are kept.
 */
function describeSecretRefusal(status: number, { message = '', details }: KubeStatus): string {
  const isPolicy = status === 403 || /denied (?:the )?request|failed calling webhook/u.test(message);
  if (isPolicy) return message.replaceAll(KEY_MATERIAL, '*******');
  const causes = (details?.causes ?? []).map(({ field = '', reason = '' }) => `${field} ${reason}`.trim());
  return causes.slice(0, 4).join(', ');
}

/** Converts an API server's error status and reason into a ColonnadeError. */
export function toKubeError(operation: string, status: number, kubeStatus: KubeStatus): ColonnadeError {
  const code = ERROR_CODE_BY_STATUS[status] ?? 'unavailable';
  const message = (
    operation.includes('/secrets') ? describeSecretRefusal(status, kubeStatus) : (kubeStatus.message ?? '')
  ).slice(0, 300);
  const detail = [kubeStatus.reason, message].filter((part) => part !== undefined && part !== '').join(': ');
  return new ColonnadeError(code, `${operation}: ${status}${detail === '' ? '' : ` ${detail}`}`);
}

/** A `catch` handler that turns `not_found` into undefined and rethrows everything else. */
export function undefinedIfNotFound(error: unknown): undefined {
  if (toColonnadeError(error).code !== 'not_found') throw error;
}

export const MERGE_PATCH = 'application/merge-patch+json';

/** The following types list only the Kubernetes fields that tls-rotator uses. */
export type ObjectMeta = {
  name: string;
  namespace?: string;
  uid: string;
  resourceVersion: string;
  generation?: number;
  creationTimestamp?: string;
  deletionTimestamp?: string;
  finalizers?: readonly string[];
  annotations?: Readonly<Record<string, string>>;
  labels?: Readonly<Record<string, string>>;
  managedFields?: readonly { manager?: string; fieldsV1?: Readonly<Record<string, object>> }[];
};

export type KubeObject = { kind?: string; apiVersion?: string; metadata: ObjectMeta };
export type KubeSecret = KubeObject & {
  type?: string;
  immutable?: boolean;
  data?: Readonly<Record<string, string>>;
};
export type KubeNamespace = KubeObject & { status?: { phase?: string } };
export type KubeNode = KubeObject & { status?: { addresses?: readonly { type: string; address: string }[] } };
export type KubeList<T> = { metadata: { resourceVersion: string; continue?: string }; items: readonly T[] };

export const API_GROUP = 'tls.dropapp.ru';
export const API_VERSION = 'v1alpha1';
export const INGRESS_TLS_PATH = `/apis/${API_GROUP}/${API_VERSION}/ingresstlses`;
/** Marks a Secret as created by us. The value is the UID of its IngressTLS. */
export const CREATED_FOR_ANNOTATION = `${API_GROUP}/created-for`;
export const FINALIZER = `${API_GROUP}/finish`;
/** Changing this annotation restarts a stopped rollout. */
export const RETRY_ANNOTATION = `${API_GROUP}/retry`;
/**
 * An IngressTLS annotation that approves a certificate that is self-signed or no longer covers some hosts. The value is
 * the certificate's SHA-256.
 */
export const CONFIRM_ANNOTATION = `${API_GROUP}/confirm`;

/**
 * Whether the API serves IngressTLS objects. It asks for the list, because a 404 for one object may also come from a
 * load balancer or from a server that is still starting.
 */
export function isApiServing(client: KubeClient, signal: AbortSignal): Promise<boolean> {
  return client.request('GET', INGRESS_TLS_PATH, { query: { limit: '1' }, signal }).then(
    () => true,
    () => false,
  );
}

export function secretPath(namespace: string, name?: string): string {
  const base = `/api/v1/namespaces/${encodeURIComponent(namespace)}/secrets`;
  return name === undefined ? base : `${base}/${encodeURIComponent(name)}`;
}

export function ingressTlsPath(name: string, subresource?: 'status'): string {
  const base = `${INGRESS_TLS_PATH}/${encodeURIComponent(name)}`;
  return subresource === undefined ? base : `${base}/${subresource}`;
}
