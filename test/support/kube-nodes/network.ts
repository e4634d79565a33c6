import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { promisify } from 'node:util';
import { findOnPath } from '@colonnade/embedded/servers';
import { startJanitor } from '../janitor.ts';

const run = promisify(execFile);
const ip = async (...args: string[]): Promise<void> => void (await run('ip', args));

/** Kills whatever still runs in the namespace `$0`, and removes it along with the control groups of the same name. */
export const REMOVE_NAMESPACE = `for try in $(seq 100); do
  pids=$(ip netns pids "$0")
  groups=$(ls -d /sys/fs/cgroup/"$0" /sys/fs/cgroup/*/"$0")
  [ -n "$pids$groups" ] || break
  [ -z "$pids" ] || kill -KILL $pids
  [ -z "$groups" ] || find $groups -depth -type d -exec rmdir {} +
  sleep 0.1
done
ip netns del "$0"`;

export type Network = AsyncDisposable & {
  /** The host's address, which every node can reach. */
  gateway: string;
  /** Returns the address of a node. Nodes are numbered from 1. */
  address(number: number): string;
  /** Returns the name of a node's network namespace. */
  namespace(number: number): string;
  /** Connects a node to the bridge, or disconnects it. */
  setLink(number: number, state: 'up' | 'down'): Promise<void>;
  /** The bridge passes no packets between two isolated nodes. */
  setIsolated(number: number, isIsolated: boolean): Promise<void>;
};

/** Returns the reason to skip tests that need nodes, or false if they can run. */
export function skipWithoutNodes(): false | string {
  if (process.platform !== 'linux' || process.getuid?.() !== 0) return 'nodes need Linux and root';
  const missing = ['ip', 'unshare', 'cron', 'sudo', 'ssh-keygen'].filter(
    (tool) => findOnPath(tool, process.env).length === 0,
  );
  if (!existsSync('/usr/sbin/sshd')) missing.unshift('sshd');
  return missing.length === 0
    ? false
    : `no ${missing.join(', ')}: apt-get install openssh-server cron sudo iproute2`;
}

/** Returns the reason why nodes cannot boot with systemd, or false if they can. */
export function skipWithoutSystemd(): false | string {
  if (!existsSync('/usr/lib/systemd/systemd')) return 'no systemd on this machine';
  const hasHierarchy =
    existsSync('/sys/fs/cgroup/systemd') || existsSync('/sys/fs/cgroup/cgroup.controllers');
  return hasHierarchy ? false : 'no cgroup hierarchy for systemd';
}

/** Brings up a link without the IPv6 link-local address that the kernel would give it. */
async function bringUpWithoutAddress(link: string): Promise<void> {
  if (existsSync('/proc/sys/net/ipv6')) await ip('link', 'set', link, 'addrgenmode', 'none');
  await ip('link', 'set', link, 'up');
}

/**
 * Creates a bridge with a network namespace for each node. They are removed even if this process is killed.
 *
 * Whenever the host gains or loses an address, Chromium fails its waiting requests with ERR_NETWORK_CHANGED, which would
 * break the browser tests that run alongside. So the host's links get no addresses, and the gateway is a local route.
 */
export async function startNetwork(nodeCount: number): Promise<Network> {
  const tag = process.pid.toString(36).slice(-5);
  const bridge = `cb${tag}`;
  const base = `10.${211 + (process.pid % 40)}.${Math.floor(process.pid / 40) % 250}`;
  const gateway = `${base}.1`;
  const namespace = (number: number) => `cn${tag}-${number}`;
  const getLinkName = (number: number) => `cv${tag}${number}`;
  const address = (number: number) => `${base}.${10 + number}`;
  const janitor = startJanitor();
  const dispose = janitor[Symbol.asyncDispose];
  try {
    await ip('link', 'add', bridge, 'type', 'bridge');
    janitor.defer('ip', 'link', 'del', bridge);
    await bringUpWithoutAddress(bridge);
    await ip('route', 'add', 'local', gateway, 'dev', bridge);
    await ip('route', 'add', `${base}.0/24`, 'dev', bridge, 'src', gateway);
    for (let number = 1; number <= nodeCount; number += 1) {
      const name = namespace(number);
      const link = getLinkName(number);
      await ip('netns', 'add', name);
      janitor.defer('sh', '-c', REMOVE_NAMESPACE, name);
      await ip('link', 'add', link, 'type', 'veth', 'peer', 'name', 'eth0', 'netns', name);
      // A deleted namespace keeps its link until its last socket has timed out.
      janitor.defer('ip', 'link', 'del', link);
      await ip('link', 'set', link, 'master', bridge);
      await bringUpWithoutAddress(link);
      await ip('-n', name, 'addr', 'add', `${address(number)}/24`, 'dev', 'eth0');
      await ip('-n', name, 'link', 'set', 'eth0', 'up');
    }
  } catch (error) {
    await dispose();
    throw error;
  }
  const setLink: Network['setLink'] = (number, state) => ip('link', 'set', getLinkName(number), state);
  const setIsolated: Network['setIsolated'] = (number, isIsolated) =>
    ip('link', 'set', getLinkName(number), 'type', 'bridge_slave', 'isolated', isIsolated ? 'on' : 'off');
  return { gateway, address, namespace, setLink, setIsolated, [Symbol.asyncDispose]: dispose };
}
