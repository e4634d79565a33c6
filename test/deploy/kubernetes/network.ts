// The cluster's networks. No namespace has a default route or a link to this machine's own network.
import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { runCommand } from '@colonnade/embedded/servers';
import { startJanitor } from '@colonnade/test-support/janitor';
import { REMOVE_NAMESPACE } from '@colonnade/test-support/kube-nodes/network';

export const NODE_ADDRESS = '192.0.2.1';
export const POD_RANGE = '10.244.0.0/16';
export const SERVICE_RANGE = '10.96.0.0/16';

/** `ip netns exec` makes a mount namespace, so only the command sees these files. */
const WITH_PRIVATE_DNS =
  'for file in hosts resolv.conf; do mount --bind "$0/$file" /etc/$file; done; exec "$@"';

export type OutsideMachine = AsyncDisposable & {
  /** The words that run a command on the machine. */
  commandPrefix: readonly string[];
  /** A public address for Services. The machine knows it as pillars.example, bridge.example and exchange.example. */
  address: string;
  /** The machine's own address, as a CIDR range. */
  range: string;
  /** The machine's second address, which is not in `range`. */
  unlistedAddress: string;
};

async function configure(namespace: string, ...steps: readonly string[]): Promise<void> {
  for (const step of steps) await runCommand('ip', ['-n', namespace, ...step.split(' ')]);
}

async function addNamespace(name: string): Promise<AsyncDisposable> {
  await runCommand('ip', ['netns', 'add', name]);
  const janitor = startJanitor();
  janitor.defer('sh', '-c', REMOVE_NAMESPACE, name);
  return janitor;
}

/** Creates the node's network namespace, which is removed even if this process is killed. */
export async function startNodeNetwork(namespace: string): Promise<AsyncDisposable> {
  await using setup = new AsyncDisposableStack();
  setup.use(await addNamespace(namespace));
  await configure(
    namespace,
    'link add eth0 up type bridge',
    `address add ${NODE_ADDRESS}/32 dev eth0`,
    `route add ${SERVICE_RANGE} dev eth0`,
    // Like Calico, silently drop packets sent to a deleted pod.
    `route add blackhole ${POD_RANGE}`,
  );
  return setup.move();
}

/**
 * Connects a new machine to the node.
 * @param dir the cluster's folder
 * @param nodeNamespace the node's network namespace
 */
export async function startOutsideMachine(dir: string, nodeNamespace: string): Promise<OutsideMachine> {
  await using setup = new AsyncDisposableStack();
  let number = 1;
  // A recursive mkdir returns nothing if the folder exists, so no two processes get the same number.
  while (!(await mkdir(path.join(dir, `outside-${number}`), { recursive: true }))) number += 1;
  const etc = path.join(dir, `outside-${number}`);
  const namespace = `${nodeNamespace}-${number}`;
  const link = `out${number}`;
  const subnet = `10.200.${number}`;
  const address = `198.51.100.${number}`;
  setup.use(await addNamespace(namespace));
  await configure(
    nodeNamespace,
    `link add ${link} up type veth peer name eth0 netns ${namespace}`,
    `address add ${subnet}.1/24 dev ${link}`,
    `route add ${address} dev eth0`,
  );
  await configure(
    namespace,
    'link set lo up',
    'link set eth0 up',
    ...[2, 3].map((host) => `address add ${subnet}.${host}/24 dev eth0`),
    ...[address, NODE_ADDRESS].map((target) => `route add ${target} via ${subnet}.1`),
  );
  const hosts = `127.0.0.1 localhost\n${address} pillars.example bridge.example exchange.example\n`;
  await writeFile(path.join(etc, 'hosts'), hosts);
  await writeFile(path.join(etc, 'resolv.conf'), '');
  const resources = setup.move();
  return {
    commandPrefix: ['ip', 'netns', 'exec', namespace, 'sh', '-ec', WITH_PRIVATE_DNS, etc],
    address,
    range: `${subnet}.2/32`,
    unlistedAddress: `${subnet}.3`,
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}
