import { execFile } from 'node:child_process';
import { readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { promisify } from 'node:util';
import { type Child, startChild } from '@colonnade/embedded/servers';
import { startNetwork } from '@colonnade/test-support/kube-nodes/network';
import { buildEnterCgroupScript, buildRemoveCgroupScript } from '@colonnade/test-support/kube-nodes/nodes';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { prepareProgramMounts } from './programs.ts';

const run = promisify(execFile);
const NAMESPACES = ['--uts', '--mount', '--ipc', '--cgroup', '--pid', '--fork', '--kill-child'];
const HOST_INIT = path.join(import.meta.dirname, '../support/host-init.sh');

export type SimulatedHost = {
  address: string;
  /** The folder on this machine that is the host's disk. */
  rootDir: string;
  /** Runs a command over SSH, and returns its output. */
  sh(command: string): Promise<string>;
  /** Starts the host, with its link up. */
  boot(): Promise<void>;
  /** Takes the host off the network. Its processes keep running, its packets vanish, and no connection is closed. */
  cutLink(): Promise<void>;
  restoreLink(): Promise<void>;
  /** Isolated hosts cannot reach each other, but they can reach everything else. */
  setIsolated(isIsolated: boolean): Promise<void>;
  /** Kills every process at once. */
  cutPower(): Promise<void>;
  /** Kills every process at once, and erases the disk. */
  destroy(): Promise<void>;
};

export type SimulatedHosts = AsyncDisposable & {
  all: readonly [SimulatedHost, SimulatedHost, SimulatedHost, ...SimulatedHost[]];
  /** The ssh options for connecting to the hosts. */
  ssh: readonly string[];
  /** This machine's address on the hosts' network. */
  gateway: string;
};

/** Waits for every host, even if one fails. */
async function runOnAllHosts(hosts: readonly SimulatedHost[], step: 'boot' | 'destroy'): Promise<void> {
  const steps = hosts.map((host) => host[step]());
  await Promise.allSettled(steps);
  await Promise.all(steps);
}

/**
 * Starts three or more empty hosts as Linux namespaces, each with systemd, sshd and the programs that
 * docs/operate/install.md requires.
 * @param withheld the programs that the hosts do not get
 * @param controllers the cgroup v1 controllers that the hosts may mount, each with a group of its own
 * @param bootCount how many of the hosts to boot
 */
export async function startHosts(
  count = 3,
  withheld: readonly string[] = [],
  controllers: readonly string[] = [],
  bootCount = count,
): Promise<SimulatedHosts> {
  await using setup = new AsyncDisposableStack();
  const dir = setup.use(await tempDir('hosts')).path;
  const network = setup.use(await startNetwork(count));
  const key = path.join(dir, 'key');
  const programs = path.join(dir, 'programs');
  const mounts = Object.entries(await prepareProgramMounts(programs, withheld)).flatMap(
    ([mountPoint, folder]) => [folder, mountPoint],
  );
  await run('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key]);
  await writeFile(`${key}.known`, `* ${await readFile(`${key}.pub`, 'utf8')}`);
  const ssh = ['-F', 'none', '-i', key, '-o', 'IdentityAgent=none', '-o', `UserKnownHostsFile=${key}.known`];
  const createHost = (number: number): SimulatedHost => {
    const address = network.address(number);
    const name = network.namespace(number);
    const root = path.join(dir, String(number));
    const sh = async (command: string) =>
      (await run('ssh', [...ssh, address, command], { maxBuffer: 2 ** 26 })).stdout;
    let init: Child | undefined;
    const cutLink = () => network.setLink(number, 'down');
    const restoreLink = () => network.setLink(number, 'up');
    const boot = async () => {
      await restoreLink();
      const script = [HOST_INIT, root, programs, key, ...mounts];
      const args = [
        '-c',
        buildEnterCgroupScript(controllers),
        name,
        'ip',
        'netns',
        'exec',
        name,
        'unshare',
        ...NAMESPACES,
        'sh',
        ...script,
      ];
      init = await startChild({ command: 'sh', args, logFile: `${root}.log` });
      await waitFor(`sshd of ${address}`, async () => init?.exit ?? (await sh('echo up')), {
        limitMs: 120_000,
        everyMs: 250,
      });
      if (init.exit) throw new Error(await readFile(`${root}.log`, 'utf8'));
    };
    const cutPower = async () => {
      init?.signal('SIGKILL');
      await init?.exited;
      await waitFor(
        'its processes to end',
        async () => (await run('ip', ['netns', 'pids', name])).stdout === '',
        { limitMs: 120_000, everyMs: 250 },
      );
      await run('sh', ['-c', buildRemoveCgroupScript(controllers), name]);
    };
    const destroy = async () => {
      await cutPower();
      await rm(root, { recursive: true, force: true, maxRetries: 5 });
    };
    const setIsolated = (isIsolated: boolean) => network.setIsolated(number, isIsolated);
    return { address, rootDir: root, sh, boot, cutLink, restoreLink, setIsolated, cutPower, destroy };
  };
  const all = [
    createHost(1),
    createHost(2),
    createHost(3),
    ...Array.from({ length: count - 3 }, (_, index) => createHost(4 + index)),
  ] as const;
  setup.defer(() => runOnAllHosts(all, 'destroy'));
  await runOnAllHosts(all.slice(0, bootCount), 'boot');
  const resources = setup.move();
  return { all, ssh, gateway: network.gateway, [Symbol.asyncDispose]: () => resources.disposeAsync() };
}
