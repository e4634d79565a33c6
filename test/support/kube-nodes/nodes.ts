import { execFile } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { cp, mkdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { promisify } from 'node:util';
import { type Child, startChild } from '@colonnade/embedded/servers';
import { createTestAuthority } from '../certificates.ts';
import { findKube } from '../find-kube.ts';
import { type TempDir, tempDir } from '../temp.ts';
import { waitFor } from '../wait-for.ts';
import { type Network, startNetwork } from './network.ts';
import { createNodeFiles } from './node-files.ts';

const run = promisify(execFile);
const PORT = 6443;
/** At this speed, the kubelet scans every half second, and backs off for 0.25 to 7.5 seconds. */
const KUBELET_SPEED = 40;

export type TestNode = {
  name: string;
  address: string;
  dir: string;
  /** Translates a path on the node into a path on the host. */
  file: (nodePath: string) => string;
  /** The node's host keys, each as `type base64`. */
  hostKeys: readonly string[];
  /** Kills every process on the node at once, like a power failure. `start` boots it again. */
  kill(): Promise<void>;
  start(): Promise<void>;
  /** Runs a command on the node, bypassing sshd. */
  exec(...command: string[]): Promise<string>;
  /** Makes the stand-in API server exit at startup while its CA file holds this certificate. Undefined ends that. */
  setFatalCa(ca: string | undefined): Promise<void>;
  /** Sets how many times faster than a real kubelet this one scans and backs off. Undefined restores the default. */
  setKubeletSpeed(speed?: number): Promise<void>;
  /** Freezes or thaws the kubelet. Its pods keep running. */
  signalKubelet(signal: 'STOP' | 'CONT'): Promise<void>;
};

export type TestNodes = AsyncDisposable & {
  dir: string;
  nodes: readonly TestNode[];
  network: Network;
  /** The CA of the API servers' certificates, as PEM. */
  ca: string;
  /** The private key that sshd accepts, in OpenSSH format. */
  sshKey: string;
  knownHosts: string;
};

export type NodesOptions = {
  count?: number;
  /** Starts whatever the API servers depend on, at an address that they can reach. Its result is passed to `flags`. */
  before?: (gateway: string) => Promise<string>;
  /** Extra flags for every kube-apiserver. */
  flags?: (setupResult: string) => readonly string[];
  /** Files to create under /etc/kubernetes/pki on every node. */
  pki?: Readonly<Record<string, string>> | ((setupResult: string) => Readonly<Record<string, string>>);
  graceSeconds?: number;
  /** Whether each API server listens only on its node's address, and so not on loopback. */
  bindToNode?: boolean;
  /** Whether to use `api-server.ts` as the static pod. It answers probes but serves no Kubernetes API. */
  standIn?: boolean;
  /** The node's init: a plain script with cron, or systemd (see `skipWithoutSystemd`). */
  init?: 'plain' | 'systemd';
};

/**
 * Starts nodes with sshd, cron and a stand-in kubelet that runs kube-apiserver from its manifest.
 * @throws Error when the programs are missing (`skipWithoutKube`, `skipWithoutNodes`)
 */
export async function startNodes(options: NodesOptions = {}): Promise<TestNodes> {
  const {
    count = 3,
    graceSeconds = 2,
    standIn = false,
    bindToNode = false,
    init = 'plain',
    pki = {},
    flags = () => [],
    before = async () => '',
  } = options;
  await using startup = new AsyncDisposableStack();
  const temp: TempDir = startup.use(await tempDir('nodes'));
  const network = startup.use(await startNetwork(count));
  const apiServer = standIn
    ? [process.execPath, path.join(import.meta.dirname, 'api-server.ts')]
    : await prepareRealApiServer(temp.path, network.gateway, startup);
  const shared = await createSharedCredentials(temp.path);
  const setupResult = await before(network.gateway);
  const nodes: TestNode[] = [];
  for (let number = 1; number <= count; number += 1) {
    const dir = path.join(temp.path, `node-${number}`);
    const hostKeys = await createNodeFiles(dir, shared.authorizedKey);
    const address = network.address(number);
    const extraFiles = typeof pki === 'function' ? pki(setupResult) : pki;
    await copyPki(dir, shared, { name: `node-${number}`, address, extraFiles });
    const command = [...apiServer, ...buildApiserverFlags(address, bindToNode), ...flags(setupResult)];
    await writeManifest(path.join(dir, 'etc', 'kubernetes', 'manifests'), command, graceSeconds);
    const node = createNode({
      name: `node-${number}`,
      address,
      dir,
      hostKeys,
      namespace: network.namespace(number),
      init,
    });
    startup.defer(() => node.kill());
    await node.setKubeletSpeed();
    await node.start();
    nodes.push(node);
  }
  const resources = startup.move();
  const knownHosts = nodes.flatMap((node) => node.hostKeys.map((key) => `${node.address} ${key}\n`)).join('');
  return {
    dir: temp.path,
    nodes,
    network,
    ca: shared.ca,
    sshKey: shared.sshKey,
    knownHosts,
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}

/** Each systemd needs its own control group. These are the roots of the legacy, hybrid and unified layouts. */
const CGROUPS = '/sys/fs/cgroup/systemd /sys/fs/cgroup/unified /sys/fs/cgroup';
const formatCgroupRoots = (controllers: readonly string[]) =>
  [CGROUPS, ...controllers.map((name) => `/sys/fs/cgroup/${name}`)].join(' ');
/** @param controllers more hierarchies to have a group in, if this machine has cgroup v1 */
export const buildEnterCgroupScript = (
  controllers: readonly string[] = [],
): string => `for root in ${formatCgroupRoots(controllers)}; do
  [ -e $root/cgroup.procs ] || continue
  mkdir -p $root/$0 && echo $$ >$root/$0/cgroup.procs
done
exec "$@"`;
/** Removes the control group that `buildEnterCgroupScript` created. Its killed processes may take a moment to exit. */
export const buildRemoveCgroupScript = (
  controllers: readonly string[] = [],
): string => `for root in ${formatCgroupRoots(controllers)}; do
  tries=0
  while [ -d $root/$0 ] && [ $tries -lt 50 ]; do
    find $root/$0 -depth -type d -exec rmdir {} + 2>/dev/null
    tries=$((tries + 1)); sleep 0.1
  done
done`;

type NodeSpec = {
  name: string;
  address: string;
  dir: string;
  hostKeys: readonly string[];
  namespace: string;
  init: 'plain' | 'systemd';
};

function createNode({ name, address, dir, hostKeys, namespace, init: kind }: NodeSpec): TestNode {
  let init: Child | undefined;
  const script = path.join(import.meta.dirname, 'node-init.sh');
  const kubelet = path.join(import.meta.dirname, 'kubelet.ts');
  return {
    name,
    address,
    dir,
    hostKeys,
    file: (nodePath) => path.join(dir, nodePath),
    async start() {
      const unshareFlags = ['--uts', '--mount', '--pid', '--fork', '--kill-child=KILL', '--mount-proc'];
      const boot = ['/bin/sh', script, dir, name, process.execPath, kubelet, kind];
      const namespaceArgs = ['ip', 'netns', 'exec', namespace, 'unshare', ...unshareFlags];
      const logFile = path.join(dir, 'init.log');
      const args =
        kind === 'plain'
          ? [...namespaceArgs, ...boot]
          : ['-c', buildEnterCgroupScript(), namespace, ...namespaceArgs, '--cgroup', ...boot];
      const command = kind === 'plain' ? (args.shift() as string) : '/bin/sh';
      init = await startChild({ command, args, logFile });
    },
    async kill() {
      const initPid =
        init === undefined || init.exit !== undefined ? '' : await readInitPid(init).catch(() => '');
      init?.signal('SIGKILL');
      await init?.exited;
      await waitFor('everything on the node to end', () => !isAlive(initPid), { limitMs: 60_000 });
      if (kind === 'systemd') await run('/bin/sh', ['-c', buildRemoveCgroupScript(), namespace]);
    },
    async exec(...command) {
      if (init === undefined) throw new Error(`${name} is not started`);
      const { stdout } = await run('nsenter', ['-t', await readInitPid(init), '-a', ...command]);
      return stdout;
    },
    async setFatalCa(ca) {
      const file = path.join(dir, 'etc', 'kubernetes', 'fatal-ca.crt');
      await (ca === undefined ? rm(file, { force: true }) : writeFile(file, ca));
    },
    async setKubeletSpeed(speed = KUBELET_SPEED) {
      const file = path.join(dir, 'kubelet', 'speed');
      await mkdir(path.dirname(file), { recursive: true });
      await writeFile(`${file}.new`, String(speed));
      await rename(`${file}.new`, file);
    },
    async signalKubelet(signal) {
      await this.exec('pkill', `-${signal}`, '-f', 'kubelet.ts /etc/kubernetes/manifests');
    },
  };
}

/** Returns the host pid of a node's init process, which exits after every other process on the node. */
async function readInitPid({ pid }: Child): Promise<string> {
  return (await readFile(`/proc/${pid}/task/${pid}/children`, 'utf8')).trim();
}

function isAlive(pid: string): boolean {
  try {
    return pid !== '' && !/^State:\s+[ZX]/mu.test(readFileSync(`/proc/${pid}/status`, 'utf8'));
  } catch {
    return false;
  }
}

type SharedCredentials = Awaited<ReturnType<typeof createSharedCredentials>>;

/** Creates what all nodes share: the CA, the service account keys, the tokens and the SSH key. */
async function createSharedCredentials(dir: string) {
  const authority = await createTestAuthority(dir, 'cluster');
  const { privateKey, publicKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  const sshFile = path.join(dir, 'ssh');
  await run('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', sshFile]);
  return {
    authority,
    ca: await readFile(authority.certFile, 'utf8'),
    saKey: privateKey.export({ type: 'pkcs1', format: 'pem' }).toString(),
    saPub: publicKey.export({ type: 'spki', format: 'pem' }).toString(),
    sshKey: await readFile(sshFile, 'utf8'),
    authorizedKey: await readFile(`${sshFile}.pub`, 'utf8'),
  };
}

async function copyPki(
  dir: string,
  shared: SharedCredentials,
  {
    name,
    address,
    extraFiles,
  }: { name: string; address: string; extraFiles: Readonly<Record<string, string>> },
): Promise<void> {
  const pki = path.join(dir, 'etc', 'kubernetes', 'pki');
  const names = [`IP:${address}`, 'IP:127.0.0.1', 'DNS:kubernetes.default.svc', 'DNS:kubernetes'];
  const { certFile, keyFile } = await shared.authority.issue(name, names);
  await cp(certFile, path.join(pki, 'apiserver.crt'));
  await cp(keyFile, path.join(pki, 'apiserver.key'));
  const tokens = 'admin-token,admin,admin-uid,"system:masters"\n';
  const files = { 'sa.key': shared.saKey, 'sa.pub': shared.saPub, 'tokens.csv': tokens, ...extraFiles };
  for (const [file, text] of Object.entries(files))
    await writeFile(path.join(pki, file), text, { mode: 0o644 });
}

/**
 * Writes a manifest like kubeadm's, in JSON. The file is moved into place atomically because the kubelet reads whatever
 * it finds.
 */
async function writeManifest(
  folder: string,
  command: readonly string[],
  terminationGracePeriodSeconds: number,
): Promise<void> {
  const pod = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'kube-apiserver', namespace: 'kube-system' },
    spec: { terminationGracePeriodSeconds, containers: [{ name: 'kube-apiserver', command }] },
  };
  await mkdir(folder, { recursive: true });
  const draft = path.join(folder, '..', 'draft.json');
  await writeFile(draft, JSON.stringify(pod));
  await rm(path.join(folder, 'kube-apiserver.yaml'), { force: true });
  await rename(draft, path.join(folder, 'kube-apiserver.yaml'));
}

function buildApiserverFlags(address: string, bindToNode: boolean): string[] {
  const pki = '/etc/kubernetes/pki';
  return [
    `--bind-address=${bindToNode ? address : '0.0.0.0'}`,
    `--advertise-address=${address}`,
    `--secure-port=${PORT}`,
    `--tls-cert-file=${pki}/apiserver.crt`,
    `--tls-private-key-file=${pki}/apiserver.key`,
    `--service-account-key-file=${pki}/sa.pub`,
    `--service-account-signing-key-file=${pki}/sa.key`,
    '--service-account-issuer=https://kubernetes.default.svc',
    '--service-cluster-ip-range=10.0.0.0/24',
    '--endpoint-reconciler-type=none',
    // By default, an etcd that is busy for two seconds makes every API server unready.
    '--etcd-healthcheck-timeout=9s',
    '--etcd-readycheck-timeout=9s',
    `--token-auth-file=${pki}/tokens.csv`,
    '--authorization-mode=RBAC',
    '--disable-admission-plugins=ServiceAccount',
  ];
}

/** Starts one etcd for all nodes. @returns the command of a kube-apiserver that uses it */
async function prepareRealApiServer(
  dir: string,
  host: string,
  resources: AsyncDisposableStack,
): Promise<string[]> {
  const { etcd, apiserver } = await findKube();
  // The address belongs to this test's network, so the default ports are free.
  const url = `http://${host}:2379`;
  const args = buildEtcdFlags(path.join(dir, 'etcd'), url, host);
  resources.use(await startChild({ command: etcd, args, logFile: path.join(dir, 'etcd.log') }));
  return [apiserver, `--etcd-servers=${url}`];
}

function buildEtcdFlags(dataDir: string, client: string, host: string): string[] {
  const peer = `http://${host}:2380`;
  return [
    '--name=test',
    `--data-dir=${dataDir}`,
    '--unsafe-no-fsync',
    `--listen-client-urls=${client}`,
    `--advertise-client-urls=${client}`,
    `--listen-peer-urls=${peer}`,
    `--initial-advertise-peer-urls=${peer}`,
    `--initial-cluster=test=${peer}`,
  ];
}
