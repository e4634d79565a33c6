import { readFile } from 'node:fs/promises';
import { type Kube, sendToKube } from '../kube.ts';
import { startTcpBalancer } from '../kube-nodes/balancer.ts';
import { type Network, skipWithoutNodes, skipWithoutSystemd } from '../kube-nodes/network.ts';
import { createKubectlShell, type KubectlShell } from '../kubectl.ts';
import { tempDir } from '../temp.ts';
import { waitFor } from '../wait-for.ts';
import { buildImages } from './images.ts';
import { type ApiServerSetup, runKubeadm } from './kubeadm.ts';
import {
  addPodBridge,
  bootNode,
  type KubeadmNode,
  prepareKubeadmAssets,
  skipWithoutCgroups,
} from './node.ts';
import { installNodePrograms } from './programs.ts';

const WAIT_OPTIONS = { limitMs: 300_000, everyMs: 1000 };

export type KubeadmCluster = AsyncDisposable & {
  nodes: readonly [KubeadmNode, ...KubeadmNode[]];
  /** Sends a request through the load balancer, by default as the administrator. */
  call: Kube['call'];
  /** Like `call`, but goes straight to one node's API server. */
  callOn(node: KubeadmNode): Kube['call'];
  /** A shell on this machine, whose `kubectl` is the cluster's administrator. */
  shell: KubectlShell;
  /** The private key that sshd accepts for root. */
  sshKey: string;
  knownHosts: string;
};

/** Returns the reason to skip tests that need kubeadm nodes, or false if they can run. */
export async function skipWithoutKubeadm(): Promise<false | string> {
  const skipWithoutNodePrograms = () =>
    installNodePrograms().then(
      () => false as const,
      (error: Error) => error.message,
    );
  return (
    skipWithoutNodes() || skipWithoutSystemd() || skipWithoutCgroups() || (await skipWithoutNodePrograms())
  );
}

/**
 * Starts control plane nodes with systemd, sshd, containerd and a real kubelet, behind a load balancer at the network's
 * gateway. They also run ordinary pods, and have Colonnade's image. There is no DNS and no kube-proxy.
 */
export async function startKubeadm(
  network: Network,
  count: number,
  setup: ApiServerSetup,
): Promise<KubeadmCluster> {
  await using startup = new AsyncDisposableStack();
  const dir = startup.use(await tempDir('kubeadm')).path;
  const assets = await prepareKubeadmAssets(dir, await installNodePrograms(), `${dir}/images`);
  await buildImages(assets.images, assets.programs);
  const boot = async (number: number) =>
    startup.use(await bootNode(assets, await addPodBridge(network, number)));
  const first = await boot(1);
  const nodes: [KubeadmNode, ...KubeadmNode[]] = [first];
  while (nodes.length < count) nodes.push(await boot(nodes.length + 1));
  const endpoint = network.gateway;
  const apiServers = nodes.map(({ address }) => ({ host: address, port: 6443 }));
  startup.use(await startTcpBalancer(apiServers, { host: endpoint, port: 443 }));
  // The `kubernetes` Service gets the load balancer's address, so pods reach the API without kube-proxy.
  const services = endpoint.replace(/\d+$/u, '0/28');
  for (const node of nodes)
    await runKubeadm(node, { ...setup, first, endpoint: `${endpoint}:443`, services });
  const url = `https://${endpoint}`;
  const caFile = first.file('/etc/kubernetes/pki/ca.crt');
  const createCaller =
    (server: string): Kube['call'] =>
    (method, route, options = {}) =>
      sendToKube(server + route, caFile, method, options);
  const callOn = ({ address }: KubeadmNode) => createCaller(`https://${address}:6443`);
  for (const node of nodes) await waitUntilRegistered(node, callOn(node));
  const shell = await createKubectlShell({ url, ca: await readFile(caFile, 'utf8'), dir });
  await shell('kubectl label nodes --all node-role.kubernetes.io/control-plane=');
  const sshKey = await readFile(assets.key, 'utf8');
  const knownHosts = await readFile(assets.knownHostsFile, 'utf8');
  const resources = startup.move();
  return {
    nodes,
    call: createCaller(url),
    callOn,
    shell,
    sshKey,
    knownHosts,
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}

/** @throws Error with the end of the kubelet's log */
async function waitUntilRegistered(node: KubeadmNode, call: Kube['call']): Promise<void> {
  try {
    for (const route of ['/readyz', `/api/v1/nodes/${node.name}`])
      await waitFor(
        `${route} on ${node.name}`,
        async () => (await call('GET', route)).status === 200,
        WAIT_OPTIONS,
      );
  } catch (cause) {
    throw new Error(`${node.name} did not start: ${await node.sh('journalctl -n 30 -u kubelet')}`, { cause });
  }
}
