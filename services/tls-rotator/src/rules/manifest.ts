import { posix } from 'node:path';
import { parseDocument } from 'yaml';

type Container = {
  command?: readonly string[];
  args?: readonly string[];
  volumeMounts?: readonly { name: string; mountPath: string; subPath?: string }[];
};
type Pod = {
  spec?: {
    containers?: readonly Container[];
    volumes?: readonly { name: string; hostPath?: { path: string } }[];
  };
};

/**
 * Explains why restarting the API server would not make it read a file on the node.
 * @param manifest the static pod's manifest
 * @returns undefined if a flag names the file, or if the manifest cannot be interpreted
 */
export function whyFileIsUnused(manifest: string, file: string): string | undefined {
  const { spec } = (readYaml(manifest) ?? {}) as Pod;
  const { containers = [], volumes = [] } = spec ?? {};
  const flags = containers.flatMap((container) => {
    const words = [...(container.command ?? []), ...(container.args ?? [])].map(String);
    return words.map((word) => ({
      word,
      path: onNode(word.slice(word.indexOf('=') + 1), container, volumes),
    }));
  });
  if (flags.length === 0 || flags.some(({ path }) => path === file)) return undefined;
  const flag = flags.find(({ word }) => word.startsWith('--oidc-ca-file'));
  const has = flag === undefined ? 'has no --oidc-ca-file' : `has ${flag.word}`;
  return `its API server does not read ${file}: the manifest ${has}. Correct the flag or destCAPath`;
}

function readYaml(text: string): unknown {
  const document = parseDocument(text);
  return document.errors.length > 0 ? undefined : document.toJS();
}

/** Maps a path in the container to its path on the node. A path outside any hostPath mount is returned unchanged. */
function onNode(
  path: string,
  { volumeMounts = [] }: Container,
  volumes: NonNullable<NonNullable<Pod['spec']>['volumes']>,
): string {
  const [mount] = volumeMounts
    .filter(({ mountPath }) => path === mountPath || path.startsWith(`${mountPath.replace(/\/$/u, '')}/`))
    .sort((a, b) => b.mountPath.length - a.mountPath.length);
  const folder = volumes.find(({ name }) => name === mount?.name)?.hostPath?.path;
  if (mount === undefined || folder === undefined) return path;
  return posix.join(folder, mount.subPath ?? '', path.slice(mount.mountPath.length)).replace(/\/$/u, '');
}
