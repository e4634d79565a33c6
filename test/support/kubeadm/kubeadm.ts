// Runs kubeadm on a node, with the settings that a node inside namespaces needs.
import { cp, mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { IMAGE_REPOSITORY, KUBERNETES_VERSION } from './images.ts';
import type { KubeadmNode } from './node.ts';

export type ApiServerSetup = {
  /** Extra flags, by their names without the dashes. */
  flags: Readonly<Record<string, string>>;
  /** Files to create in /etc/kubernetes/pki, which kubeadm mounts into the pod. */
  pki: Readonly<Record<string, string>>;
};

export type ControlPlane = ApiServerSetup & {
  /** The node that creates the cluster's keys and runs its etcd. */
  first: KubeadmNode;
  /** The address and port at which clients reach the API. */
  endpoint: string;
  /** The range of the Services' addresses. */
  services: string;
  /** Extra flags for both the scheduler and the controller manager. */
  controllerFlags?: Readonly<Record<string, string>>;
  /** Extra settings for the kubelet. */
  kubelet?: object;
};

const PKI = '/etc/kubernetes/pki';
const SHARED_KEYS = /\/(?:pki|etcd|(?:front-proxy-)?ca\.(?:crt|key)|sa\.(?:key|pub))$/u;
/** The default folder is under /usr, which is read-only. */
const VOLUME_PLUGINS = '/var/lib/volume-plugins';

const KUBELET = {
  apiVersion: 'kubelet.config.k8s.io/v1beta1',
  kind: 'KubeletConfiguration',
  cgroupDriver: 'cgroupfs',
  failSwapOn: false,
  featureGates: { KubeletInUserNamespace: true },
  makeIPTablesUtilChains: false,
  volumePluginDir: VOLUME_PLUGINS,
  // The node shares this machine's disk, however full that is.
  imageGCHighThresholdPercent: 100,
  evictionHard: { 'nodefs.available': '0%', 'nodefs.inodesFree': '0%', 'imagefs.available': '0%' },
};

/** conda-forge's etcd is older than the endpoints that kubeadm probes. */
const HEALTH = { httpGet: { path: '/health' } };
const ETCD_PATCH = {
  spec: {
    containers: [{ name: 'etcd', startupProbe: HEALTH, livenessProbe: HEALTH, readinessProbe: HEALTH }],
  },
};

/** Writes the node's certificates and static pods, and starts its kubelet. Call it for the first node first. */
export async function runKubeadm(node: KubeadmNode, plane: ControlPlane): Promise<void> {
  const isFirst = node === plane.first;
  const files = {
    '/etc/kubeadm/config.yaml': buildKubeadmConfig(node, plane),
    '/etc/kubeadm/patches/etcd.json': JSON.stringify(ETCD_PATCH),
    [`${PKI}/tokens.csv`]: 'admin-token,admin,admin-uid,"system:masters"\n',
    ...Object.fromEntries(Object.entries(plane.pki).map(([name, text]) => [`${PKI}/${name}`, text])),
  };
  for (const [name, text] of Object.entries(files)) {
    await mkdir(node.file(path.dirname(name)), { recursive: true });
    await writeFile(node.file(name), text);
  }
  if (!isFirst)
    await cp(plane.first.file(PKI), node.file(PKI), {
      recursive: true,
      filter: (file) => SHARED_KEYS.test(file),
    });
  const etcd = isFirst ? ['etcd local'] : [];
  for (const phase of ['certs all', 'kubeconfig all', ...etcd, 'control-plane all', 'kubelet-start'])
    await node.sh(`kubeadm init phase ${phase} --config /etc/kubeadm/config.yaml`);
}

function buildKubeadmConfig({ name, address }: KubeadmNode, plane: ControlPlane): string {
  const { first, endpoint, services, flags, controllerFlags = {} } = plane;
  const apiVersion = 'kubeadm.k8s.io/v1beta4';
  const withArgs = (args: Record<string, string>) => ({
    extraArgs: Object.entries(args).map(([flag, value]) => ({ name: flag, value })),
  });
  const init = {
    apiVersion,
    kind: 'InitConfiguration',
    localAPIEndpoint: { advertiseAddress: address },
    nodeRegistration: { name, criSocket: 'unix:///run/containerd/containerd.sock' },
    patches: { directory: '/etc/kubeadm/patches' },
  };
  const cluster = {
    apiVersion,
    kind: 'ClusterConfiguration',
    kubernetesVersion: KUBERNETES_VERSION,
    imageRepository: IMAGE_REPOSITORY,
    encryptionAlgorithm: 'ECDSA-P256',
    controlPlaneEndpoint: endpoint,
    networking: { serviceSubnet: services },
    etcd: { local: { imageTag: KUBERNETES_VERSION, ...withArgs({ 'unsafe-no-fsync': 'true' }) } },
    apiServer: withArgs({
      'etcd-servers': `https://${first.address}:2379`,
      'token-auth-file': `${PKI}/tokens.csv`,
      ...flags,
    }),
    controllerManager: withArgs({ 'flex-volume-plugin-dir': VOLUME_PLUGINS, ...controllerFlags }),
    scheduler: withArgs(controllerFlags),
  };
  const kubelet = { ...KUBELET, ...plane.kubelet };
  return [init, cluster, kubelet].map((document) => JSON.stringify(document, null, 2)).join('\n---\n');
}
