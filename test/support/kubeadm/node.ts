import { existsSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { runCommand, startChild } from '@colonnade/embedded/servers';
import type { Network } from '../kube-nodes/network.ts';
import { waitFor } from '../wait-for.ts';
import { IMAGE_REPOSITORY, KUBERNETES_VERSION } from './images.ts';
import type { NodePrograms } from './programs.ts';

const NAMESPACES = ['--uts', '--mount', '--ipc', '--cgroup', '--pid', '--fork', '--kill-child'];
const CONTROLLERS = ['systemd', 'cpu', 'cpuacct', 'cpuset', 'memory', 'devices', 'freezer', 'pids'];

export type KubeadmNode = AsyncDisposable & {
  name: string;
  address: string;
  /** Translates a path on the node into a path on this machine. */
  file(nodePath: string): string;
  /** Runs a command as root over SSH, and returns its output. */
  sh(command: string): Promise<string>;
};

export type KubeadmAssets = {
  dir: string;
  programs: NodePrograms;
  /** A folder of images in the OCI layout. */
  images: string;
  /** The file with the private SSH key of both root and sshd. */
  key: string;
  knownHostsFile: string;
};

type NodeSpec = {
  name: string;
  address: string;
  /** The network namespace, which must already have the address. */
  namespace: string;
  /** The configuration of the CNI plugin that connects the pods. */
  plugin: object;
  /** Extra read-only mounts, each as a folder on this machine and its path on the node. */
  mounts?: readonly (readonly [string, string])[];
};

/** Creates the SSH key in `dir`. */
export async function prepareKubeadmAssets(
  dir: string,
  programs: NodePrograms,
  images: string,
): Promise<KubeadmAssets> {
  const key = `${dir}/key`;
  const knownHostsFile = `${dir}/known_hosts`;
  await runCommand('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key]);
  await writeFile(knownHostsFile, `* ${await readFile(`${key}.pub`, 'utf8')}`);
  return { dir, programs, images, key, knownHostsFile };
}

/** Returns the `sh` of a running node. */
export function createNodeShell(
  { key, knownHostsFile }: KubeadmAssets,
  { namespace, address }: Pick<NodeSpec, 'namespace' | 'address'>,
): KubeadmNode['sh'] {
  const options = ['-F', 'none', '-i', key, '-oIdentityAgent=none', `-oUserKnownHostsFile=${knownHostsFile}`];
  return (command) => runCommand('ip', ['netns', 'exec', namespace, 'ssh', ...options, address, command]);
}

/** Returns the reason that containers cannot run on a node here, or false if they can. */
export function skipWithoutCgroups(): false | string {
  const missing = CONTROLLERS.filter((name) => !existsSync(`/sys/fs/cgroup/${name}/cgroup.procs`));
  return missing.length > 0 && `kubeadm nodes need cgroup v1, and /sys/fs/cgroup lacks ${missing.join(', ')}`;
}

/** Boots a simulated host with containerd and the images. Its kubelet is not started yet. */
export async function bootNode(assets: KubeadmAssets, spec: NodeSpec): Promise<KubeadmNode> {
  const { programs, key } = assets;
  const { name, address, namespace, plugin } = spec;
  const root = path.join(assets.dir, name);
  const logFile = `${root}.log`;
  const mounts = [
    [programs.debian, '/opt/debian'],
    [assets.images, '/opt/images'],
    [import.meta.dirname, '/opt/setup'],
    [programs.node, '/opt/kubernetes'],
    ...(spec.mounts ?? []),
  ].flat();
  const boot = ['sh', path.join(import.meta.dirname, '../host-init.sh'), root, programs.node, key, ...mounts];
  const isolated = ['ip', 'netns', 'exec', namespace, 'unshare', ...NAMESPACES, ...boot];
  const args = [path.join(import.meta.dirname, 'in-cgroups.sh'), namespace, ...isolated];
  await using startup = new AsyncDisposableStack();
  const init = await startChild({ command: 'sh', args, logFile });
  startup.defer(async () => void (await init.stop(120_000)));
  const sh = createNodeShell(assets, spec);
  const limit = { limitMs: 120_000, everyMs: 250 };
  await waitFor(`sshd of ${name}`, async () => init.exit ?? (await sh('echo up')), limit);
  if (init.exit) throw new Error(`${name} did not boot: ${await readFile(logFile, 'utf8')}`);
  const pause = `${IMAGE_REPOSITORY}/pause:${KUBERNETES_VERSION}`;
  await sh(`sh /opt/setup/node-setup.sh ${name} ${address} '${JSON.stringify(plugin)}' ${pause}`);
  const resources = startup.move();
  const file = (nodePath: string) => path.join(root, nodePath);
  return { name, address, file, sh, [Symbol.asyncDispose]: () => resources.disposeAsync() };
}

/** Lets pods join the nodes' own network, so that they need no routes, forwarding or firewall rules. */
export async function addPodBridge(network: Network, number: number): Promise<NodeSpec> {
  const address = network.address(number);
  const namespace = network.namespace(number);
  const steps = [
    // Without a fixed address, a bridge's MAC address changes as pods come and go.
    `link add cni0 address 02:00:00:00:00:0${number} up type bridge`,
    'address flush dev eth0',
    'link set eth0 master cni0',
    `address add ${address}/24 dev cni0`,
  ];
  for (const step of steps) await runCommand('ip', ['-n', namespace, ...step.split(' ')]);
  const range = {
    subnet: address.replace(/\d+$/u, '0/24'),
    rangeStart: network.address(number * 40),
    rangeEnd: network.address(number * 40 + 39),
  };
  const plugin = { type: 'bridge', bridge: 'cni0', ipam: { type: 'host-local', ranges: [[range]] } };
  return { name: `cp-${number}`, address, namespace, plugin };
}
