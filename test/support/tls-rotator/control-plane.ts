import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { type Kube, sendToKube, startKube } from '../kube.ts';
import { startTcpBalancer } from '../kube-nodes/balancer.ts';
import { startNodes, type TestNode, type TestNodes } from '../kube-nodes/nodes.ts';
import { type OidcIssuer, startOidcIssuer } from '../oidc/tls-issuer.ts';
import { createTestCa, type TestCa } from '../pki.ts';
import { tempDir } from '../temp.ts';
import { waitFor } from '../wait-for.ts';
import {
  applyManifests,
  type ClusterAdmin,
  callOrThrow,
  createClusterAdmin,
  type Json,
  type KubeCall,
  writeRestrictedKubeconfig,
} from './harness.ts';

export type SourceSecretData = { 'tls.crt': string; 'tls.key': string; 'ca.crt': string };

/** A fully set up control plane whose API servers use an OIDC issuer behind the ingress. */
export type ControlPlane = AsyncDisposable & {
  plane: TestNodes;
  call: KubeCall;
  cluster: ClusterAdmin;
  issuer: OidcIssuer;
  kubeconfig: string;
  /** Creates a new CA and an ingress certificate signed by it. */
  createMaterial(name: string, serial?: string): SourceSecretData;
  first: SourceSecretData;
  env: Readonly<Record<string, string>>;
  spec: (oidc?: Json, overrides?: Json) => Json;
  isReady(node: TestNode): Promise<boolean>;
  /** Sends a request to one node's API server as the administrator. */
  fetchFromNode(node: TestNode, apiPath: string): Promise<unknown>;
  /** Whether an API server accepts a token signed with a key that it cannot have cached yet. */
  acceptsFreshToken(node: TestNode): Promise<boolean>;
  readNodeCa(node: TestNode): Promise<string>;
};

const WAIT_OPTIONS = { limitMs: 120_000, everyMs: 200 };

export type ControlPlaneOptions = {
  count?: number;
  graceSeconds?: number;
  bindToNode?: boolean;
  /** Configures the issuer with an AuthenticationConfiguration instead of flags. */
  reload?: boolean;
  /**
   * Runs fake API servers on the nodes, because they restart cheaply. A separate real API server stores the objects.
   */
  standIn?: boolean;
};

/** The path of the AuthenticationConfiguration on the nodes when `reload` is set. */
export const CONFIG_PATH = '/etc/kubernetes/pki/authentication.yaml';

export async function startControlPlane(options: ControlPlaneOptions = {}): Promise<ControlPlane> {
  await using resources = new AsyncDisposableStack();
  const { path: dir } = resources.use(await tempDir('plane'));
  const authority = createTestCa(dir, 'first');
  let issuer: OidcIssuer | undefined;
  const { reload = false, ...nodeOptions } = options;
  const plane = resources.use(
    await startNodes({
      ...nodeOptions,
      pki: reload
        ? (url) => ({ 'authentication.yaml': buildAuthenticationConfig(url, authority.cert) })
        : { 'ingress-ca.crt': authority.cert },
      flags: reload ? () => [`--authentication-config=${CONFIG_PATH}`] : buildOidcFlags,
      async before(gateway) {
        const leaf = authority.issue('issuer', { names: [`IP:${gateway}`] });
        issuer = resources.use(await startOidcIssuer(gateway, leaf));
        return issuer.url;
      },
    }),
  );
  const caFile = path.join(dir, 'cluster-ca.crt');
  await writeFile(caFile, plane.ca);
  const api = options.standIn
    ? resources.use(await startKube())
    : await balanceNodes(plane, caFile, resources);
  return await finishSetup(resources, {
    plane,
    dir,
    issuer: issuer as unknown as OidcIssuer,
    authority,
    api,
    caFile,
  });
}

function buildOidcFlags(issuer: string): string[] {
  return [
    `--oidc-issuer-url=${issuer}`,
    '--oidc-client-id=colonnade-test',
    '--oidc-ca-file=/etc/kubernetes/pki/ingress-ca.crt',
    '--oidc-username-prefix=oidc:',
  ];
}

export function buildAuthenticationConfig(issuer: string, ca: string): string {
  return `# as an installer has left it
apiVersion: apiserver.config.k8s.io/v1
kind: AuthenticationConfiguration
jwt:
  - issuer:
      url: ${issuer}
      audiences: [colonnade-test]
      certificateAuthority: |
        ${ca.trimEnd().replaceAll('\n', '\n        ')}
    claimMappings:
      username: {claim: sub, prefix: "oidc:"}
`;
}

type ClusterApi = Pick<Kube, 'url' | 'ca' | 'call'>;

/** Puts a load balancer in front of the nodes' API servers. */
async function balanceNodes(
  plane: TestNodes,
  caFile: string,
  resources: AsyncDisposableStack,
): Promise<ClusterApi> {
  const targets = plane.nodes.map(({ address }) => ({ host: address, port: 6443 }));
  const url = `https://127.0.0.1:${resources.use(await startTcpBalancer(targets)).port}`;
  // An API server that is shutting down still accepts connections and then drops them, so retry.
  const call: KubeCall = (method, apiPath, options = {}) =>
    waitFor(
      `${method} ${apiPath}`,
      () => sendToKube(`${url}${apiPath}`, caFile, method, options),
      WAIT_OPTIONS,
    );
  return { url, ca: plane.ca, call };
}

type Deps = {
  plane: TestNodes;
  dir: string;
  issuer: OidcIssuer;
  authority: TestCa;
  api: ClusterApi;
  /** The CA of the nodes' API servers. */
  caFile: string;
};

async function finishSetup(
  resources: AsyncDisposableStack,
  { plane, dir, issuer, authority, api, caFile }: Deps,
): Promise<ControlPlane> {
  const { call } = api;
  const sendToNode = (node: TestNode, apiPath: string, token: string | null) =>
    sendToKube(`https://${node.address}:6443${apiPath}`, caFile, 'GET', { token });
  const isReady = async (node: TestNode) =>
    (await sendToNode(node, '/readyz', null).catch(() => undefined))?.status === 200;
  for (const node of plane.nodes)
    await waitFor(`${node.name} to be ready`, () => isReady(node), { ...WAIT_OPTIONS, limitMs: 240_000 });
  const cluster = createClusterAdmin(call);
  await applyManifests(call);
  const issueMaterial = (ca: TestCa): SourceSecretData => {
    const intermediate = ca.intermediate('middle');
    const leaf = intermediate.issue('ingress', { names: [`IP:${plane.network.gateway}`] });
    return { 'tls.crt': leaf.cert + intermediate.cert, 'tls.key': leaf.key, 'ca.crt': ca.cert };
  };
  const first = issueMaterial(authority);
  await setUp(cluster, call, plane, first);
  resources.use(startFakeIngress(cluster, issuer, first));
  // tls-rotator also uses its kubeconfig's CAs to verify the nodes' API servers.
  const kubeconfig = await writeRestrictedKubeconfig({ ...api, ca: api.ca + plane.ca }, dir);
  const owned = resources.move();
  return {
    plane,
    call,
    cluster,
    issuer,
    kubeconfig,
    first,
    isReady,
    createMaterial: (name, serial) => issueMaterial(createTestCa(dir, name, serial)),
    env: { ALLOWED_NODE_ADDRESSES: `${plane.network.gateway}/24`, WATCH_SILENCE_MS: '70000' },
    spec: (oidc = {}, overrides = {}) => buildSpec(oidc, overrides),
    fetchFromNode: async (node, apiPath) => (await sendToNode(node, apiPath, 'admin-token')).value,
    acceptsFreshToken: async (node) =>
      (
        await sendToNode(node, '/api/v1/namespaces/default', issuer.freshToken('someone')).catch(
          () => undefined,
        )
      )?.status === 403,
    readNodeCa: (node) => readFile(node.file('etc/kubernetes/pki/ingress-ca.crt'), 'utf8'),
    [Symbol.asyncDispose]: () => owned.disposeAsync(),
  };
}

/** Performs the setup that docs/automation/tls-rotation.md requires before the first IngressTLS. */
async function setUp(
  cluster: ClusterAdmin,
  call: KubeCall,
  plane: TestNodes,
  first: SourceSecretData,
): Promise<void> {
  for (const name of ['ingress', 'dex', 'shop']) await cluster.createNamespace(name);
  await cluster.createSecret('ingress', first, { type: 'kubernetes.io/tls' });
  for (const name of ['dex', 'shop']) {
    await cluster.createSecret(
      name,
      { 'tls.crt': first['tls.crt'], 'tls.key': first['tls.key'] },
      { type: 'kubernetes.io/tls' },
    );
  }
  await cluster.createSecret('colonnade', { 'ssh-privatekey': plane.sshKey }, {}, 'tls-rotator-ssh');
  await cluster.createSecret('colonnade', { known_hosts: plane.knownHosts }, {}, 'tls-rotator-known-hosts');
  for (const { name, address } of plane.nodes) {
    const labels = { 'node-role.kubernetes.io/control-plane': '' };
    await callOrThrow(call, 'POST', '/api/v1/nodes', {
      apiVersion: 'v1',
      kind: 'Node',
      metadata: { name, labels },
    });
    const status = {
      addresses: [
        { type: 'Hostname', address: name },
        { type: 'InternalIP', address },
      ],
    };
    await callOrThrow(
      call,
      'PATCH',
      `/api/v1/nodes/${name}/status`,
      { status },
      'application/merge-patch+json',
    );
  }
}

function buildSpec(oidc: Json, overrides: Json): Json {
  return {
    sourceSecretRef: { namespace: 'ingress', name: 'ingress-tls' },
    namespaces: ['dex', 'shop'],
    ...overrides,
    apiServerOIDC: {
      enabled: true,
      dropOldCAAfterSeconds: 3600,
      ssh: {
        keySecretRef: { name: 'tls-rotator-ssh' },
        knownHostsSecretRef: { name: 'tls-rotator-known-hosts' },
      },
      restart: { minimumWaitSeconds: 1, stopTimeoutSeconds: 60, readyTimeoutSeconds: 120 },
      ...oidc,
    },
  };
}

/** Simulates the ingress in front of the issuer, which serves the certificate from its namespace's Secret. */
export function startFakeIngress(
  cluster: ClusterAdmin,
  issuer: OidcIssuer,
  first: SourceSecretData,
): AsyncDisposable {
  const serve = (material: Pick<SourceSecretData, 'tls.crt' | 'tls.key'>) =>
    issuer.serve({ cert: material['tls.crt'], key: material['tls.key'] });
  serve(first);
  let served = first['tls.crt'];
  let isStopped = false;
  const loop = (async () => {
    while (!isStopped) {
      const current = await cluster.readSecretData('dex').catch(() => undefined);
      if (current?.['tls.crt'] !== undefined && current['tls.crt'] !== served) {
        served = current['tls.crt'];
        serve(current as SourceSecretData);
      }
      await new Promise((resolve) => setTimeout(resolve, 500));
    }
  })();
  return {
    async [Symbol.asyncDispose]() {
      isStopped = true;
      await loop;
    },
  };
}

/** Sets the source, and waits until the IngressTLS `common` has rolled it out to the nodes and Secrets. */
export async function rotateTo(plane: ControlPlane, next: SourceSecretData): Promise<void> {
  await plane.cluster.setSecret('ingress', next);
  await waitUntilRotated(plane, next);
}

/** Waits until the Secrets hold this certificate, and the IngressTLS `common` is ready. */
export async function waitUntilRotated({ cluster }: ControlPlane, next: SourceSecretData): Promise<void> {
  const hasArrived = async () => (await cluster.readSecretData('dex'))?.['tls.crt'] === next['tls.crt'];
  await waitFor('the Secret', hasArrived, { ...WAIT_OPTIONS, limitMs: 240_000 });
  await cluster.waitForCondition('common', 'Ready', 'True Rotated');
}

/** Waits until every API server accepts a token signed with a new key, which proves that it trusts the ingress. */
export async function waitUntilFreshTokensAccepted({
  plane,
  acceptsFreshToken,
}: ControlPlane): Promise<void> {
  for (const node of plane.nodes)
    await waitFor(`${node.name} to take a token with a new key`, () => acceptsFreshToken(node), {
      ...WAIT_OPTIONS,
      everyMs: 500,
    });
}
