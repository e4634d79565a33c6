import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import type { TestContext } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { startNetwork } from '@colonnade/test-support/kube-nodes/network';
import { type KubeadmCluster, startKubeadm } from '@colonnade/test-support/kubeadm/cluster';
import type { ApiServerSetup } from '@colonnade/test-support/kubeadm/kubeadm';
import type { KubeadmNode } from '@colonnade/test-support/kubeadm/node';
import { type OidcIssuer, startOidcIssuer } from '@colonnade/test-support/oidc/tls-issuer';
import { createTestCa, type TestCa } from '@colonnade/test-support/pki';
import { tempDir } from '@colonnade/test-support/temp';
import {
  buildAuthenticationConfig,
  CONFIG_PATH,
  type SourceSecretData,
  startFakeIngress,
} from '@colonnade/test-support/tls-rotator/control-plane';
import {
  type ClusterAdmin,
  createClusterAdmin,
  type Json,
} from '@colonnade/test-support/tls-rotator/harness';
import { waitFor } from '@colonnade/test-support/wait-for';
import { toPlain } from '@colonnade/value';
import { type InstalledRotator, installRotator } from './kubeadm-install.ts';

export const CA_PATH = '/etc/kubernetes/pki/ingress-ca.crt';
export const MANIFEST_PATH = '/etc/kubernetes/manifests/kube-apiserver.yaml';
export const WAIT_OPTIONS = { limitMs: 480_000, everyMs: 1000 };
/** The namespace of the source, which the shipped Deployment allows. */
const SOURCE_NAMESPACE = 'dapp-ingress';

/** kubeadm nodes whose API servers use an OIDC issuer behind the ingress, and the IngressTLS `common` that manages them. */
export type KubeadmPlane = InstalledRotator & {
  kube: KubeadmCluster;
  cluster: ClusterAdmin;
  issuer: OidcIssuer;
  first: SourceSecretData;
  /** Creates a CA with this name and an ingress certificate signed by it. */
  createMaterial(name: string): SourceSecretData;
  setSource(next: SourceSecretData): Promise<unknown>;
};

/** Starts the cluster, and waits until logins work. The IngressTLS keeps its default timeouts. */
export async function startKubeadmPlane({ count = 1, reload = false } = {}): Promise<KubeadmPlane> {
  await using resources = new AsyncDisposableStack();
  const dir = resources.use(await tempDir('plane')).path;
  const network = resources.use(await startNetwork(count));
  const issueMaterial = (ca: TestCa): SourceSecretData => {
    const { cert, key } = ca.issue('ingress', { names: [`IP:${network.gateway}`] });
    return { 'tls.crt': cert, 'tls.key': key, 'ca.crt': ca.cert };
  };
  const first = issueMaterial(createTestCa(dir, 'first'));
  const issuer = resources.use(
    await startOidcIssuer(network.gateway, { cert: first['tls.crt'], key: first['tls.key'] }),
  );
  const kube = resources.use(
    await startKubeadm(network, count, buildApiServerSetup(issuer, first['ca.crt'], reload)),
  );
  const { tls } = resources.use(await installRotator(kube, network.gateway, dir));
  const cluster = createClusterAdmin(kube.call);
  for (const namespace of [SOURCE_NAMESPACE, 'dex']) {
    await cluster.createNamespace(namespace);
    await cluster.createSecret(namespace, first, { type: 'kubernetes.io/tls' });
  }
  resources.use(startFakeIngress(cluster, issuer, first));
  const applyOptions: Json = reload
    ? { reload: { enabled: true, configPath: CONFIG_PATH, issuerURL: issuer.url } }
    : { restart: { allowDowntime: count === 1 } };
  await cluster.createIngress('common', {
    sourceSecretRef: { namespace: SOURCE_NAMESPACE, name: 'ingress-tls' },
    namespaces: ['dex'],
    apiServerOIDC: { enabled: true, ...applyOptions },
  });
  await cluster.waitForCondition('common', 'Ready', 'True Rotated');
  await waitUntilLoginsWork({ kube, issuer });
  const owned = resources.move();
  return {
    kube,
    cluster,
    issuer,
    first,
    tls,
    createMaterial: (name) => issueMaterial(createTestCa(dir, name)),
    setSource: (next) => cluster.setSecret(SOURCE_NAMESPACE, next),
    [Symbol.asyncDispose]: () => owned.disposeAsync(),
  };
}

function buildApiServerSetup({ url, clientId }: OidcIssuer, ca: string, reload: boolean): ApiServerSetup {
  if (reload)
    return {
      flags: { 'authentication-config': CONFIG_PATH },
      pki: { 'authentication.yaml': buildAuthenticationConfig(url, ca) },
    };
  return {
    flags: {
      'oidc-issuer-url': url,
      'oidc-client-id': clientId,
      'oidc-ca-file': CA_PATH,
      'oidc-username-prefix': 'oidc:',
    },
    pki: { 'ingress-ca.crt': ca },
  };
}

export const readNodeFile = (node: KubeadmNode, file: string): Promise<string> =>
  readFile(node.file(file), 'utf8');

/** Returns the name under which a node's API server knows the token's owner, or else its answer or error. */
export async function logIn(kube: KubeadmCluster, node: KubeadmNode, token: string): Promise<string> {
  const apiPath = '/apis/authentication.k8s.io/v1/selfsubjectreviews';
  return await kube
    .callOn(node)('POST', apiPath, { token, body: '{}' })
    .then(
      ({ status, value }) =>
        status === 201
          ? (toPlain(value) as { status: { userInfo: { username: string } } }).status.userInfo.username
          : `status ${status}`,
      (error: Error) => error.message,
    );
}

/** Each token has a new key, so the API server must reach the issuer through the certificate that it serves now. */
export async function waitUntilLoginsWork({
  kube,
  issuer,
}: Pick<KubeadmPlane, 'kube' | 'issuer'>): Promise<void> {
  for (const node of kube.nodes) {
    const canLogIn = async () => {
      assert.equal(await logIn(kube, node, issuer.freshToken('ada')), 'oidc:ada');
      return true;
    };
    await waitFor(`a login on ${node.name}`, canLogIn, { ...WAIT_OPTIONS, limitMs: 120_000 });
  }
}

/** Waits until the rotator reports success for this certificate, and the issuer serves it. */
export async function waitUntilDelivered(
  { cluster, issuer }: KubeadmPlane,
  next: SourceSecretData,
): Promise<void> {
  const hasArrived = async () => {
    if ((await cluster.readSecretData('dex'))?.['tls.crt'] === next['tls.crt']) return true;
    throw new Error(JSON.stringify(await cluster.readStatus('common')));
  };
  await waitFor('the Secret', hasArrived, WAIT_OPTIONS);
  await cluster.waitForCondition('common', 'Ready', 'True Rotated');
  issuer.serve({ cert: next['tls.crt'], key: next['tls.key'] });
}

/** Like `waitUntilDelivered`, and then proves the success with a login on every node. */
export async function waitUntilRotated(plane: KubeadmPlane, next: SourceSecretData): Promise<void> {
  await waitUntilDelivered(plane, next);
  await waitUntilLoginsWork(plane);
}

/** Waits until the rollout has stopped, and returns the message. */
export async function waitUntilStopped({ cluster }: KubeadmPlane): Promise<string> {
  await waitFor(
    'the rollout to stop',
    async () => (await cluster.readStatus('common')).stopped,
    WAIT_OPTIONS,
  );
  return await cluster.waitForCondition('common', 'Degraded', 'True RolloutStopped');
}

/** Runs the `kubectl annotate` command that a message recommends. */
export async function followRemedy({ kube }: KubeadmPlane, message: string): Promise<void> {
  await kube.shell(/kubectl annotate .* --overwrite/u.exec(message)?.[0] ?? assert.fail(message));
}

/** Calls `probe` about once a second until `work` is done. */
export async function probeDuring<T>(work: Promise<T>, probe: () => Promise<void>): Promise<T> {
  const ended = Promise.allSettled([work]).then(() => true);
  do await probe();
  while (!(await Promise.race([ended, delay(1000, false)])));
  return await work;
}

/** Runs a scenario, and prints for how long no API server was ready. */
export async function reportDowntime<T>(
  t: TestContext,
  { kube }: KubeadmPlane,
  scenario: () => Promise<T>,
): Promise<T> {
  const isReady = (node: KubeadmNode) =>
    kube
      .callOn(node)('GET', '/readyz')
      .then(
        ({ status }) => status === 200,
        () => false,
      );
  let downMs = 0;
  let lastProbeMs = performance.now();
  try {
    return await probeDuring(scenario(), async () => {
      const isUp = (await Promise.all(kube.nodes.map(isReady))).includes(true);
      const now = performance.now();
      if (!isUp) downMs += now - lastProbeMs;
      lastProbeMs = now;
    });
  } finally {
    t.diagnostic(`${t.name}: the API was down for ${Math.round(downMs / 1000)} s`);
  }
}
