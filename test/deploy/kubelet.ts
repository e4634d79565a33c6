// A stand-in for the kubelet, since the real one needs a container engine. It runs each pod's command in the image's
// file system.
import { chmod, chown, mkdir, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Child, startChild } from '@colonnade/embedded/servers';
import { toPlain } from '@colonnade/value';
import { quote } from '../../packages/deploy/src/text.ts';
import type { Image } from '../support/image.ts';
import type { Kube } from '../support/kube.ts';
import type { Network } from '../support/kube-nodes/network.ts';
import { waitFor } from '../support/wait-for.ts';

type Volume = {
  name: string;
  secret?: { secretName: string; defaultMode: number; items?: { key: string; path: string }[] };
  persistentVolumeClaim?: { claimName: string };
};
type Container = {
  command: string[];
  env?: { name: string; value?: string }[];
  ports?: unknown[];
  volumeMounts: { name: string; mountPath: string }[];
  readinessProbe?: { httpGet?: { path: string; port: number } };
};
type Pod = {
  metadata: { name: string; namespace: string; uid: string; deletionTimestamp?: string };
  spec: {
    restartPolicy: string;
    serviceAccountName?: string;
    terminationGracePeriodSeconds: number;
    containers: [Container];
    volumes: Volume[];
  };
};

export type Node = {
  kube: Kube;
  image: Image;
  /** Pod N of each component listens in network namespace N + 1. */
  network: Network;
  /** The folder for the volumes, and for each pod's `NAMESPACE/POD.log` and `NAMESPACE/POD.exec` script. */
  dir: string;
  /** Extra mounts for every pod. */
  programs: Record<string, string>;
  /** Matches pods that are reported as ready without being run. */
  idle: RegExp;
};

const USER = 10001;
/** All pods share one Node.js compile cache, which halves their startup time. */
const COMPILED = '/opt/compiled';

/** Runs every pod that the API server lists, until the result is disposed of. */
export function startKubelet(node: Node): AsyncDisposable {
  const stop = new AbortController();
  const runs = new Map<string, Promise<void>>();
  const wanted = new Set<string>();
  const watching = (async () => {
    while (!stop.signal.aborted) {
      const { items } = await call<{ items: Pod[] }>(node, 'GET', '/api/v1/pods');
      wanted.clear();
      for (const pod of items.filter(({ metadata }) => !metadata.deletionTimestamp)) {
        const { uid } = pod.metadata;
        wanted.add(uid);
        if (!runs.has(uid)) runs.set(uid, runPod(node, pod, () => wanted.has(uid)).catch(console.error));
      }
      await sleep(500);
    }
  })();
  return {
    async [Symbol.asyncDispose]() {
      stop.abort();
      await watching.finally(() => wanted.clear());
      await Promise.all(runs.values());
    },
  };
}

async function call<T>({ kube }: Node, method: string, where: string, body?: object): Promise<T> {
  const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
  const { value } = await kube.call(method, where, { type, ...(body && { body: JSON.stringify(body) }) });
  return toPlain(value) as T;
}

async function runPod(node: Node, pod: Pod, isWanted: () => boolean): Promise<void> {
  const { name, namespace } = pod.metadata;
  const url = `/api/v1/namespaces/${namespace}/pods/${name}`;
  const report = (phase: string, ready = false) =>
    call(node, 'PATCH', `${url}/status`, {
      status: { phase, conditions: [{ type: 'Ready', status: ready ? 'True' : 'False' }] },
    });
  await call(node, 'POST', `${url}/binding`, { metadata: { name }, target: { name: 'node' } });
  const launch = node.idle.test(name) ? undefined : await prepare(node, pod);
  let child: Child | undefined = await launch?.();
  let isReady = false;
  await report('Running');
  for (; isWanted(); await sleep(250)) {
    if (child?.exit) {
      const { restartPolicy } = pod.spec;
      const hasFailed = child.exit.code !== 0;
      const again = restartPolicy === 'Always' || (restartPolicy === 'OnFailure' && hasFailed);
      if (!again) await report(hasFailed ? 'Failed' : 'Succeeded');
      child = again ? await sleep(2000).then(launch) : undefined;
    } else if (!isReady && (!launch || (child && (await answers(node, pod))))) {
      isReady = true;
      await report('Running', true);
    }
  }
  // Servers are stopped only when their namespace is abandoned, so they need no grace period.
  await child?.stop(
    /^(nats|exchange|mongodb)-/u.test(name) ? 0 : Number(pod.spec.terminationGracePeriodSeconds) * 1000,
  );
  await rm(`${baseOf(node, pod)}.exec`, { force: true });
  await call(node, 'DELETE', `${url}?gracePeriodSeconds=0`);
}

const baseOf = ({ dir }: Node, { metadata }: Pod) => path.join(dir, metadata.namespace, metadata.name);
const numberOf = ({ metadata }: Pod) => 1 + Number(/-(\d)$/u.exec(metadata.name)?.[1] ?? 0);

async function answers({ network }: Node, pod: Pod): Promise<boolean> {
  const get = pod.spec.containers[0].readinessProbe?.httpGet;
  if (get === undefined) return true;
  const url = `http://${network.address(numberOf(pod))}:${get.port}${get.path}`;
  return await fetch(url, { signal: AbortSignal.timeout(5000) }).then(
    ({ ok }) => ok,
    () => false,
  );
}

/**
 * Fills a pod's volumes.
 * @returns a function that starts its command
 */
async function prepare(node: Node, pod: Pod): Promise<() => Promise<Child>> {
  const [container] = pod.spec.containers;
  const base = baseOf(node, pod);
  const mounts: Record<string, string> = {
    ...node.programs,
    [COMPILED]: await makeWritable(path.join(node.dir, 'compiled')),
  };
  for (const { name, mountPath } of container.volumeMounts)
    mounts[mountPath] = await fill(node, pod, pod.spec.volumes.find((one) => one.name === name) as Volume);
  if (pod.spec.serviceAccountName)
    mounts['/var/run/secrets/kubernetes.io/serviceaccount'] = await fillAccount(node, pod);
  const server = new URL(node.kube.url);
  const env = {
    ...Object.fromEntries((container.env ?? []).map(({ name, value }) => [name, value ?? pod.metadata.name])),
    PATH: '/usr/local/bin:/opt/bin:/usr/bin',
    NODE_COMPILE_CACHE: COMPILED,
    KUBERNETES_SERVICE_HOST: server.hostname,
    KUBERNETES_SERVICE_PORT: server.port,
  };
  const { command, args } = node.image.container({ command: [], env, mounts });
  // The API server listens on this machine's loopback, so pods without ports stay in its network.
  const enter = container.ports ? ['ip', 'netns', 'exec', node.network.namespace(numberOf(pod))] : [];
  await writeFile(`${base}.exec`, `exec ${[...enter, command, ...args].map(quote).join(' ')} "$@"\n`);
  return () =>
    startChild({ command: 'sh', args: [`${base}.exec`, ...container.command], logFile: `${base}.log` });
}

async function makeWritable(dir: string): Promise<string> {
  await mkdir(dir, { recursive: true });
  await chown(dir, 0, USER);
  await chmod(dir, 0o2770);
  return dir;
}

async function fill(node: Node, { metadata }: Pod, volume: Volume): Promise<string> {
  const { name, secret, persistentVolumeClaim: claim } = volume;
  const dir = path.join(node.dir, metadata.namespace, claim?.claimName ?? `${metadata.uid}/${name}`);
  const get = <T>(what: string) => call<T>(node, 'GET', `/api/v1/namespaces/${metadata.namespace}/${what}`);
  if (claim && (await get<{ kind: string }>(`persistentvolumeclaims/${claim.claimName}`)).kind === 'Status')
    throw new Error(`there is no claim ${claim.claimName}`);
  await makeWritable(dir);
  if (secret === undefined) return dir;
  const { data } = await waitFor(secret.secretName, async () => {
    const found = await get<{ data?: Record<string, string> }>(`secrets/${secret.secretName}`);
    return found.data && { data: found.data };
  });
  for (const item of secret.items ?? Object.keys(data).map((key) => ({ key, path: key }))) {
    const [file, text] = [path.join(dir, item.path), data[item.key]];
    if (text === undefined) continue;
    await mkdir(path.dirname(file), { recursive: true });
    await writeFile(file, text, { encoding: 'base64', mode: Number(secret.defaultMode) });
  }
  return dir;
}

async function fillAccount(node: Node, pod: Pod): Promise<string> {
  const { namespace } = pod.metadata;
  const dir = await fill(node, pod, { name: 'account' });
  const url = `/api/v1/namespaces/${namespace}/serviceaccounts/${pod.spec.serviceAccountName}/token`;
  const { status } = await call<{ status: { token: string } }>(node, 'POST', url, { spec: {} });
  for (const [name, text] of Object.entries({ namespace, token: status.token, 'ca.crt': node.kube.ca }))
    await writeFile(path.join(dir, name), text);
  return dir;
}
