import { randomUUID } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { startChild } from '@colonnade/embedded/servers';
import { createLogger } from '@colonnade/service-kit';
import { fromPlain, toPlain, type Value } from '@colonnade/value';
import { parseAllDocuments } from 'yaml';
import { readTlsRotatorConfig } from '../../../services/tls-rotator/src/config.ts';
import { createTlsRotator, type TlsRotator } from '../../../services/tls-rotator/src/service.ts';
import type { IngressTlsStatus } from '../../../services/tls-rotator/src/status.ts';
import { getProgramPath } from '../bundles.ts';
import type { Kube } from '../kube.ts';
import { type TempDir, tempDir } from '../temp.ts';
import { waitFor } from '../wait-for.ts';

export type Json = Record<string, unknown>;
export type KubeCall = Kube['call'];

const MANIFESTS = new URL('../../../infra/kubernetes/tls-rotator/', import.meta.url);
const INGRESS_TLS_PATH = '/apis/tls.dropapp.ru/v1alpha1/ingresstlses';

/** The API path for creating each kind of object in our manifests. */
const PATHS: Readonly<Record<string, (namespace: string) => string>> = {
  Namespace: () => '/api/v1/namespaces',
  CustomResourceDefinition: () => '/apis/apiextensions.k8s.io/v1/customresourcedefinitions',
  ServiceAccount: (namespace) => `/api/v1/namespaces/${namespace}/serviceaccounts`,
  ClusterRole: () => '/apis/rbac.authorization.k8s.io/v1/clusterroles',
  ClusterRoleBinding: () => '/apis/rbac.authorization.k8s.io/v1/clusterrolebindings',
  Role: (namespace) => `/apis/rbac.authorization.k8s.io/v1/namespaces/${namespace}/roles`,
  RoleBinding: (namespace) => `/apis/rbac.authorization.k8s.io/v1/namespaces/${namespace}/rolebindings`,
  Deployment: (namespace) => `/apis/apps/v1/namespaces/${namespace}/deployments`,
};

/** Applies the shipped manifests like `kubectl apply -f`, in the order given in docs/automation/tls-rotation.md. */
export async function applyManifests(call: KubeCall): Promise<void> {
  for (const file of ['namespace.yaml', 'crd.yaml', 'rbac.yaml', 'deployment.yaml']) {
    for (const document of parseAllDocuments(await readFile(new URL(file, MANIFESTS), 'utf8'))) {
      const object = document.toJS() as { kind: string; metadata: { namespace?: string } };
      const apiPath = PATHS[object.kind]?.(object.metadata.namespace ?? '') ?? '';
      // Validate strictly, because an unknown field is a bug in our manifests.
      await callOrThrow(call, 'POST', `${apiPath}?fieldValidation=Strict`, object as unknown as Json);
    }
  }
  await waitFor('the CRD', async () => (await call('GET', INGRESS_TLS_PATH)).status === 200, {
    limitMs: 60_000,
  });
}

export async function callOrThrow(
  call: KubeCall,
  method: string,
  apiPath: string,
  body?: Json,
  type?: string,
): Promise<Json> {
  const options = {
    ...(body === undefined ? {} : { body: fromPlain(body) }),
    ...(type === undefined ? {} : { type }),
  };
  const { status, value } = await call(method, apiPath, options);
  if (status >= 300) throw new Error(`${method} ${apiPath}: ${status} ${JSON.stringify(toPlainSafe(value))}`);
  return toPlainSafe(value) as Json;
}

function toPlainSafe(value: Value): unknown {
  return typeof value === 'string' ? value : toPlain(value);
}

/** Writes a kubeconfig for the service account, which has only the permissions in rbac.yaml. */
export async function writeRestrictedKubeconfig(
  kube: Pick<Kube, 'call' | 'url' | 'ca'>,
  dir: string,
): Promise<string> {
  const apiPath = '/api/v1/namespaces/colonnade/serviceaccounts/tls-rotator/token';
  const { status } = await callOrThrow(kube.call, 'POST', apiPath, { spec: { expirationSeconds: 7200 } });
  const { token } = status as { token: string };
  return writeKubeconfig(dir, { url: kube.url, ca: kube.ca, token });
}

export async function writeKubeconfig(
  dir: string,
  access: { url: string; ca: string; token: string },
): Promise<string> {
  const file = path.join(dir, `kubeconfig-${randomUUID().slice(0, 8)}`);
  const config = {
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [
      {
        name: 'c',
        cluster: {
          server: access.url,
          'certificate-authority-data': Buffer.from(access.ca).toString('base64'),
        },
      },
    ],
    users: [{ name: 'u', user: { token: access.token } }],
    contexts: [{ name: 'x', context: { cluster: 'c', user: 'u' } }],
    'current-context': 'x',
  };
  await writeFile(file, JSON.stringify(config), { mode: 0o600 });
  return file;
}

export type TestRotator = AsyncDisposable & { service: TlsRotator; log: () => Json[]; spoolDir: string };

/** Starts the service in this process with short timeouts, and captures its log. */
export async function startRotator(
  kubeconfigFile: string,
  env: Readonly<Record<string, string>> = {},
): Promise<TestRotator> {
  const dir: TempDir = await tempDir('rotator');
  const lines: Json[] = [];
  const logger = createLogger({
    service: 'tls-rotator',
    level: 'debug',
    destination: { write: (line: string) => void lines.push(JSON.parse(line) as Json) },
  });
  const spoolDir = path.join(dir.path, 'spool');
  const config = readTlsRotatorConfig({ ...buildRotatorEnv(kubeconfigFile, spoolDir), ...env });
  const service = await createTlsRotator(config, { logger });
  return {
    service,
    log: () => lines,
    spoolDir,
    async [Symbol.asyncDispose]() {
      await service[Symbol.asyncDispose]();
      await dir[Symbol.asyncDispose]();
    },
  };
}

/** Returns settings with short timeouts and no reachable NATS server. */
function buildRotatorEnv(kubeconfigFile: string, spoolDir: string): Record<string, string> {
  return {
    KUBECONFIG_FILE: kubeconfigFile,
    ALLOWED_SOURCE_NAMESPACES: 'ingress',
    SPOOL_DIR: spoolDir,
    NATS_URL: 'nats://127.0.0.1:1',
    NATS_NKEY_SEED: 'none',
    OPS_PORT: '0',
    LEASE_MS: '2000',
    // Poll slowly, because each inspection starts dozens of processes on the node.
    NODE_POLL_MS: '400',
  };
}

export type RotatorProcess = AsyncDisposable & {
  log: () => Promise<Json[]>;
  /** Sends SIGKILL and waits for the process to exit. */
  kill(): Promise<void>;
};

export async function startRotatorProcess(
  kubeconfigFile: string,
  { dir, env = {} }: { dir: string; env?: Readonly<Record<string, string>> },
): Promise<RotatorProcess> {
  const logFile = path.join(dir, `rotator-${randomUUID().slice(0, 8)}.log`);
  const { PATH = '', NODE_COMPILE_CACHE = path.join(dir, 'compiled') } = process.env;
  const baseEnv = { PATH, NODE_COMPILE_CACHE, ...buildRotatorEnv(kubeconfigFile, path.join(dir, 'spool')) };
  const child = await startChild({
    command: process.execPath,
    args: [getProgramPath('tls-rotator')],
    logFile,
    env: { ...baseEnv, ...env },
  });
  return {
    async log() {
      const lines = (await readFile(logFile, 'utf8')).split('\n').filter((line) => line.startsWith('{'));
      return lines.flatMap((line) => (line.endsWith('}') ? [JSON.parse(line) as Json] : []));
    },
    async kill() {
      child.signal('SIGKILL');
      await child.exited;
    },
    [Symbol.asyncDispose]: () => child[Symbol.asyncDispose](),
  };
}

const base64 = (text: string) => Buffer.from(text).toString('base64');

/** Helpers that act on a cluster as its administrator. */
export function createClusterAdmin(call: KubeCall) {
  const secretPath = (namespace: string, name = 'ingress-tls') =>
    `/api/v1/namespaces/${namespace}/secrets/${name}`;
  const merge = (apiPath: string, body: Json) =>
    callOrThrow(call, 'PATCH', apiPath, body, 'application/merge-patch+json');
  return {
    merge,
    secretPath,
    createNamespace: (name: string) =>
      callOrThrow(call, 'POST', '/api/v1/namespaces', {
        apiVersion: 'v1',
        kind: 'Namespace',
        metadata: { name },
      }),
    async createSecret(
      namespace: string,
      texts: Readonly<Record<string, string>>,
      overrides: Json = {},
      name = 'ingress-tls',
    ) {
      const data = Object.fromEntries(Object.entries(texts).map(([key, text]) => [key, base64(text)]));
      const body = { apiVersion: 'v1', kind: 'Secret', metadata: { name, namespace }, data, ...overrides };
      return callOrThrow(call, 'POST', `/api/v1/namespaces/${namespace}/secrets`, body);
    },
    setSecret: (namespace: string, texts: Readonly<Record<string, string | null>>, name?: string) =>
      merge(secretPath(namespace, name), {
        data: Object.fromEntries(
          Object.entries(texts).map(([key, text]) => [key, text === null ? null : base64(text)]),
        ),
      }),
    async readSecretData(namespace: string, name?: string): Promise<Record<string, string> | undefined> {
      const { status, value } = await call('GET', secretPath(namespace, name));
      if (status === 404) return undefined;
      const { data = {} } = toPlain(value) as { data?: Record<string, string> };
      return Object.fromEntries(
        Object.entries(data).map(([key, text]) => [key, Buffer.from(text, 'base64').toString('utf8')]),
      );
    },
    readSecret: async (namespace: string, name?: string) =>
      callOrThrow(call, 'GET', secretPath(namespace, name)),
    createIngress: (name: string, spec: Json) =>
      callOrThrow(call, 'POST', INGRESS_TLS_PATH, {
        apiVersion: 'tls.dropapp.ru/v1alpha1',
        kind: 'IngressTLS',
        metadata: { name },
        spec,
      }),
    patchIngress: (name: string, spec: Json) => merge(`${INGRESS_TLS_PATH}/${name}`, { spec }),
    annotateIngress: (name: string, annotations: Json) =>
      merge(`${INGRESS_TLS_PATH}/${name}`, { metadata: { annotations } }),
    remove: (apiPath: string) => call('DELETE', apiPath),
    removeIngress: (name: string) => call('DELETE', `${INGRESS_TLS_PATH}/${name}`),
    hasIngress: async (name: string) => (await call('GET', `${INGRESS_TLS_PATH}/${name}`)).status === 200,
    async readStatus(
      name: string,
    ): Promise<IngressTlsStatus & { conditions: NonNullable<IngressTlsStatus['conditions']> }> {
      const { status = {} } = (await callOrThrow(call, 'GET', `${INGRESS_TLS_PATH}/${name}`)) as {
        status?: IngressTlsStatus;
      };
      return { conditions: [], ...status };
    },
    /**
     * Waits until a condition has the expected status and reason, such as `True Rotated`, and a matching message.
     * @returns the message
     */
    async waitForCondition(name: string, type: string, expected: string, pattern = /^/u): Promise<string> {
      const poll = async () => {
        const condition = (await this.readStatus(name)).conditions.find(
          (candidate) => candidate.type === type,
        );
        const isMatch =
          `${condition?.status} ${condition?.reason}` === expected && pattern.test(condition?.message ?? '');
        if (isMatch && (await this.readCondition(name, type)) === expected) return condition;
        throw new Error(JSON.stringify(condition));
      };
      return (await waitFor(`${type} ${expected}`, poll, { limitMs: 240_000, everyMs: 200 })).message;
    },
    /**
     * Waits for a Kubernetes Event that matches the pattern when formatted as `reportingComponent type reason message`.
     * @returns all matching events
     */
    waitForEvent(pattern: RegExp): Promise<string[]> {
      const poll = async () => {
        const { items } = await callOrThrow(call, 'GET', '/api/v1/namespaces/default/events');
        const lines = (items as Json[]).map((event) =>
          [event.reportingComponent, event.type, event.reason, event.message].join(' '),
        );
        const matches = lines.filter((line) => pattern.test(line));
        return matches.length > 0 ? matches : undefined;
      };
      return waitFor(`an Event ${pattern}`, poll, { limitMs: 60_000, everyMs: 200 });
    },
    async readCondition(name: string, type: string): Promise<string> {
      const { conditions, observedGeneration } = await this.readStatus(name);
      const condition = conditions.find((candidate) => candidate.type === type);
      const { metadata } = (await callOrThrow(call, 'GET', `${INGRESS_TLS_PATH}/${name}`)) as {
        metadata: { generation: number };
      };
      return observedGeneration === metadata.generation
        ? `${condition?.status} ${condition?.reason}`
        : 'not seen';
    },
  };
}

export type ClusterAdmin = ReturnType<typeof createClusterAdmin>;
