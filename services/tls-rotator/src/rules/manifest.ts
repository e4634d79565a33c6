import { isIP } from 'node:net';
import { posix } from 'node:path';
import { parseAllDocuments } from 'yaml';
import { z } from 'zod';

const lenientArray = <T extends z.ZodType>(item: T) => z.array(item).catch([]);
const zContainer = z.object({
  command: lenientArray(z.coerce.string()),
  args: lenientArray(z.coerce.string()),
  volumeMounts: lenientArray(
    z.object({ name: z.string(), mountPath: z.string(), subPath: z.string().nullish() }),
  ),
});
const zPod = z.object({
  kind: z.string().optional(),
  metadata: z.object({ name: z.string().optional(), namespace: z.string().nullish() }).optional(),
  spec: z.object({
    containers: lenientArray(zContainer),
    volumes: lenientArray(z.object({ name: z.string(), hostPath: z.object({ path: z.string() }).nullish() })),
  }),
});

/** The parts of a static pod's manifest that tls-rotator reads. */
export type Pod = z.infer<typeof zPod>;
type Container = z.infer<typeof zContainer>;

/**
 * Reads a manifest as leniently as the kubelet, which allows repeated keys and uses only the first document.
 * @returns undefined if the text does not describe a pod
 */
export function parsePod(text: string): Pod | undefined {
  const [document] = parseAllDocuments(text, { uniqueKeys: false, merge: true, logLevel: 'silent' });
  if (document === undefined || document.errors.length > 0) return undefined;
  try {
    return zPod.safeParse(document.toJS()).data;
  } catch (error) {
    // An alias without an anchor is found only here, and the kubelet rejects such a file too.
    if (error instanceof ReferenceError) return undefined;
    throw error;
  }
}

/** Whether the kubelet would run only one of two manifests. */
export function isSamePod(first: Pod | undefined, second: Pod | undefined): boolean {
  const firstKey = getPodKey(first);
  const secondKey = getPodKey(second);
  return firstKey !== undefined && firstKey === secondKey;
}

function getPodKey(pod: Pod | undefined): string | undefined {
  if (pod?.kind !== 'Pod' || !pod.metadata?.name) return undefined;
  return `${pod.metadata.namespace || 'default'}/${pod.metadata.name}`;
}

/**
 * Explains why restarting the API server would not make it read a file on the node.
 * @returns undefined if a flag names the file, or if the manifest cannot be interpreted
 */
export function checkManifestReadsFile(file: string, pod: Pod | undefined): string | undefined {
  const argv = getCommandLine(pod);
  if (argv.length === 0 || refersToFile(argv, file, pod)) return undefined;
  return `its API server does not read ${file}: the manifest has ${describeFlag(argv)}. Correct the flag or ${getSettingName(argv)}`;
}

/**
 * Explains why a running API server does not read a file on the node.
 * @param argv its command line
 * @param pod the manifest, whose mounts say where the paths in the container lead
 */
export function checkProcessReadsFile(
  file: string,
  argv: readonly string[],
  pod: Pod | undefined,
): string | undefined {
  if (refersToFile(argv, file, pod)) return undefined;
  return `its running API server does not read ${file}: the process has ${describeFlag(argv)}. Correct the flag or ${getSettingName(argv)}, and check that the kubelet runs the manifest`;
}

export const LOOPBACK = '127.0.0.1';

/** Returns the address at which an API server with this command line can be reached on `port` from its own node. */
export function getListeningAddress(argv: readonly string[], port: number): string {
  // Another port than the server's own belongs to a local proxy.
  if (Number(findFlagValue(argv, '--secure-port') ?? port) !== port) return LOOPBACK;
  const address = findFlagValue(argv, '--bind-address') ?? '';
  // Go accepts IPv4 connections on the IPv6 wildcard address too.
  return isIP(address) === 0 || /^[0.:]+$/u.test(address) ? LOOPBACK : address;
}

export function getCommandLine(pod: Pod | undefined): string[] {
  return pod?.spec.containers.flatMap(({ command, args }) => [...command, ...args]) ?? [];
}

/** The last value counts, and Kubernetes accepts underscores in place of hyphens. */
function findFlagValue(argv: readonly string[], flag: string): string | undefined {
  const values = argv.flatMap((arg, index) => {
    const [name = '', ...value] = arg.split('=');
    if (name.replaceAll('_', '-') !== flag) return [];
    return value.length > 0 ? value.join('=') : (argv[index + 1] ?? '');
  });
  return values.at(-1);
}

/** Finds the flag that supplies the issuer's CA. Kubernetes allows only one of the two. */
function findCaFlag(argv: readonly string[]): { name: string; path: string } | undefined {
  return ['--oidc-ca-file', '--authentication-config']
    .map((name) => ({ name, path: findFlagValue(argv, name) ?? '' }))
    .find(({ path }) => path !== '');
}

function describeFlag(argv: readonly string[]): string {
  const flag = findCaFlag(argv);
  return flag === undefined ? 'no --oidc-ca-file' : `${flag.name}=${flag.path}`;
}

function getSettingName(argv: readonly string[]): string {
  return findCaFlag(argv)?.name === '--authentication-config' ? 'reload.configPath' : 'destCAPath';
}

/** An API server that has no flag for an issuer's CA may use the file for something else, so any flag counts. */
function refersToFile(argv: readonly string[], file: string, pod: Pod | undefined): boolean {
  const flag = findCaFlag(argv);
  const paths = flag === undefined ? argv.map((arg) => arg.slice(arg.indexOf('=') + 1)) : [flag.path];
  const { containers = [], volumes = [] } = pod?.spec ?? {};
  const container =
    containers.find(({ command, args }) => findCaFlag([...command, ...args])) ?? containers[0];
  return paths.some(
    (path) => toHostPath(posix.normalize(path), container?.volumeMounts ?? [], volumes) === file,
  );
}

/** Maps a path in the container to its path on the node. A path outside any hostPath mount is returned unchanged. */
function toHostPath(
  path: string,
  mounts: Container['volumeMounts'],
  volumes: Pod['spec']['volumes'],
): string {
  const [mount] = mounts
    .filter(({ mountPath }) => path === mountPath || path.startsWith(`${mountPath.replace(/\/$/u, '')}/`))
    .sort((a, b) => b.mountPath.length - a.mountPath.length);
  const folder = volumes.find(({ name }) => name === mount?.name)?.hostPath?.path;
  if (mount === undefined || folder === undefined) return path;
  return posix.join(folder, mount.subPath ?? '', path.slice(mount.mountPath.length)).replace(/\/$/u, '');
}
