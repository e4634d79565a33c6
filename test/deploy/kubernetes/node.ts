// Boots the cluster's only node, with everything that a hosted cluster would provide.
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { getToolsCacheDir, installOnce, runCommand, unpackDebianPackages } from '@colonnade/embedded/servers';
import { installFromConda } from '@colonnade/test-support/conda';
import { runKubeadm } from '@colonnade/test-support/kubeadm/kubeadm';
import {
  bootNode,
  type KubeadmAssets,
  type KubeadmNode,
  prepareKubeadmAssets,
} from '@colonnade/test-support/kubeadm/node';
import { installNodePrograms } from '@colonnade/test-support/kubeadm/programs';
import { waitFor } from '@colonnade/test-support/wait-for';
import { connectToKubeApi } from './api.ts';
import { provideAddresses, provideVolumes } from './cloud-provider.ts';
import { NODE_ADDRESS, POD_RANGE, SERVICE_RANGE, startNodeNetwork } from './network.ts';
import { enforceNetworkPolicies } from './network-policies.ts';
import { buildStandInImages } from './stand-in-images.ts';

export const KUBECONFIG = '/etc/kubernetes/super-admin.conf';
/** The administrator's kubectl on the node. */
export const KUBECTL = `/opt/kubectl/kubectl --kubeconfig ${KUBECONFIG}`;

const PLUGIN = {
  type: 'ptp',
  ipam: { type: 'host-local', ranges: [[{ subnet: POD_RANGE }]], routes: [{ dst: '0.0.0.0/0' }] },
};

const CONTROL_PLANE = {
  endpoint: `${NODE_ADDRESS}:6443`,
  services: SERVICE_RANGE,
  pki: {},
  flags: {
    'feature-gates': 'MutatingAdmissionPolicy=true',
    'runtime-config': 'admissionregistration.k8s.io/v1beta1=true',
  },
  controllerFlags: { 'leader-elect': 'false' },
  // Measuring the pods' disk usage would only cost CPU time.
  kubelet: { clusterDNS: [NODE_ADDRESS], localStorageCapacityIsolation: false, volumeStatsAggPeriod: '24h' },
};

/** Everything that a process needs to use a running node. */
export type NodeAccess = KubeadmAssets & {
  /** The network namespace. */
  namespace: string;
  /** The node's root folder on this machine. */
  root: string;
};

/** Starts the node, with its files in `dir`. Disposing of `resources` removes it. */
export async function startNode(dir: string, resources: AsyncDisposableStack): Promise<NodeAccess> {
  const programs = await installNodePrograms();
  const assets = await prepareKubeadmAssets(dir, programs, await buildStandInImages(programs));
  const namespace = `ck${process.pid.toString(36)}`;
  const mounts = [
    [await installFromConda('coredns'), '/opt/coredns'],
    [await installFromConda('kubectl'), '/opt/kubectl'],
    [await unpackNftables(), '/opt/nftables'],
    [import.meta.dirname, '/opt/cluster'],
  ] as const;
  resources.use(await startNodeNetwork(namespace));
  const nodeOptions = { name: 'node', address: NODE_ADDRESS, namespace, plugin: PLUGIN, mounts };
  const node = resources.use(await bootNode(assets, nodeOptions));
  await runKubeadm(node, { ...CONTROL_PLANE, first: node });
  const readyCommand = `${KUBECTL} wait --for=condition=Ready node/node || { journalctl -n 4 -u kubelet; false; }`;
  await waitFor('the node', () => node.sh(readyCommand), { limitMs: 300_000, everyMs: 2000 });
  await node.sh(`sh /opt/cluster/add-ons.sh ${NODE_ADDRESS} ${POD_RANGE}`);
  await startControllers(node, namespace, resources);
  return { ...assets, namespace, root: node.file('/') };
}

async function startControllers(
  node: KubeadmNode,
  namespace: string,
  resources: AsyncDisposableStack,
): Promise<void> {
  const socket = node.file('/api.sock');
  const rules = node.file('/policies.nft');
  await node.sh(`systemd-run ${KUBECTL} proxy --unix-socket /api.sock`);
  await waitFor('kubectl proxy', () => existsSync(socket));
  const api = resources.use(connectToKubeApi(socket));
  const nft = path.join(await unpackNftables(), 'bin/nft');
  provideVolumes(api, node);
  provideAddresses(api);
  enforceNetworkPolicies(api, async (text) => {
    await writeFile(rules, text);
    await runCommand('ip', ['netns', 'exec', namespace, nft, '--file', rules]);
  });
}

async function unpackNftables(): Promise<string> {
  const dir = path.join(getToolsCacheDir(process.env), `nftables-debian-${process.arch}`);
  await installOnce(dir, (partialDir) => unpackDebianPackages('nft', ['nftables'], partialDir, process.env));
  return dir;
}
