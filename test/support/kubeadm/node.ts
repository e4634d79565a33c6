import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { runCommand, startChild } from '@colonnade/embedded/servers';
import type { Network } from '../kube-nodes/network.ts';
import { waitFor } from '../wait-for.ts';
import { REPOSITORY, VERSION } from './images.ts';
import type { Programs } from './programs.ts';

const NAMESPACES = ['--uts', '--mount', '--ipc', '--cgroup', '--pid', '--fork', '--kill-child'];
const CONTROLLERS = ['systemd', 'cpu', 'cpuacct', 'cpuset', 'memory', 'devices', 'freezer', 'pids'];

export type KubeadmNode = AsyncDisposable & {
  name: string;
  address: string;
  /** Translates a path on the node into a path on this machine. */
  file(onNode: string): string;
  /** Runs a command as root over SSH, and returns its output. */
  sh(command: string): Promise<string>;
};

export type Site = {
  dir: string;
  network: Network;
  programs: Programs;
  /** The folder that `buildImages` wrote. */
  images: string;
  /** The file with the private SSH key of both root and sshd. */
  key: string;
  knownHostsFile: string;
};

/** Returns the reason that containers cannot run on a node here, or false if they can. */
export function skipWithoutCgroups(): false | string {
  const missing = CONTROLLERS.filter((name) => !existsSync(`/sys/fs/cgroup/${name}/cgroup.procs`));
  return missing.length > 0 && `kubeadm nodes need cgroup v1, and /sys/fs/cgroup lacks ${missing.join(', ')}`;
}

/** Boots a simulated host with containerd and the images. Its kubelet is not started yet. */
export async function bootNode(site: Site, number: number): Promise<KubeadmNode> {
  const { network, programs, key } = site;
  const [name, address, namespace] = [`cp-${number}`, network.address(number), network.namespace(number)];
  const root = path.join(site.dir, name);
  const logFile = `${root}.log`;
  await addPodBridge(namespace, address, number);
  const mounts = [
    [programs.debian, '/opt/debian'],
    [site.images, '/opt/images'],
    [import.meta.dirname, '/opt/setup'],
    [programs.node, '/opt/kubernetes'],
  ].flat();
  const boot = ['sh', path.join(import.meta.dirname, '../host-init.sh'), root, programs.node, key, ...mounts];
  const isolated = ['ip', 'netns', 'exec', namespace, 'unshare', ...NAMESPACES, ...boot];
  const args = [path.join(import.meta.dirname, 'in-cgroups.sh'), namespace, ...isolated];
  await using started = new AsyncDisposableStack();
  const init = await startChild({ command: 'sh', args, logFile });
  started.defer(async () => void (await init.stop(120_000)));
  const ssh = [
    '-F',
    'none',
    '-i',
    key,
    '-o',
    'IdentityAgent=none',
    '-o',
    `UserKnownHostsFile=${site.knownHostsFile}`,
  ];
  const sh = (command: string) => runCommand('ssh', [...ssh, address, command]);
  const limit = { limitMs: 120_000, everyMs: 250 };
  await waitFor(`sshd of ${name}`, async () => init.exit ?? (await sh('echo up')), limit);
  if (init.exit) throw new Error(`${name} did not boot: ${await readFile(logFile, 'utf8')}`);
  const pods = [network.address(number * 40), network.address(number * 40 + 39)];
  await sh(`sh /opt/setup/node-setup.sh ${name} ${address} ${pods.join(' ')} ${REPOSITORY}/pause:${VERSION}`);
  const kept = started.move();
  const file = (onNode: string) => path.join(root, onNode);
  return { name, address, file, sh, [Symbol.asyncDispose]: () => kept.disposeAsync() };
}

/** Lets pods join the nodes' own network, so that they need no routes, forwarding or firewall rules. */
async function addPodBridge(namespace: string, address: string, number: number): Promise<void> {
  const steps = [
    // Without a fixed address, a bridge's MAC address changes as pods come and go.
    `link add cni0 address 02:00:00:00:00:0${number} up type bridge`,
    'address flush dev eth0',
    'link set eth0 master cni0',
    `address add ${address}/24 dev cni0`,
  ];
  for (const step of steps) await runCommand('ip', ['-n', namespace, ...step.split(' ')]);
}
