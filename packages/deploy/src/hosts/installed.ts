// Reads what `apply` has left on the hosts.
import {
  filterReachable,
  getExtraInstancePrefix,
  type Installation,
  type Instance,
  isSameInstance,
  listInstances,
} from '../installation.ts';
import { CONFIG_ROOT, PARTS } from '../parts.ts';
import type { FileMap } from '../text.ts';
import { runOnHost } from './shell.ts';

/** A process on a host. `started` is the digest of the files that it was last started with. */
export type InstalledInstance = Instance & { files: FileMap; started: string };

/**
 * Lists the processes installed on all reachable hosts.
 * @throws ColonnadeError `unavailable`
 */
export async function readInstalledInstances(
  site: Installation,
  hosts = site.hosts,
): Promise<InstalledInstance[]> {
  return (await Promise.all(filterReachable(site, hosts).map((host) => readHost(site, host)))).flat();
}

export const findInstalledInstance = (
  installed: readonly InstalledInstance[],
  instance: Instance,
): InstalledInstance | undefined => installed.find((candidate) => isSameInstance(candidate, instance));

/**
 * Lists the installed processes that are no longer in colonnade.yaml. A host's extra processes come before the first.
 */
export function listSurplusInstances(
  site: Installation,
  installed: readonly InstalledInstance[],
): InstalledInstance[] {
  const desired = listInstances(site);
  return installed
    .filter((instance) => !desired.some((other) => isSameInstance(instance, other)))
    .toReversed();
}

async function readHost(site: Installation, host: string): Promise<InstalledInstance[]> {
  const script = `cd ${CONFIG_ROOT} 2>/dev/null || exit 0
for file in */*; do [ ! -f "$file" ] || { printf '%s/' "$file"; base64 -w 0 "$file"; echo; }; done`;
  const folders = new Map<string, Record<string, string>>();
  for (const line of (await runOnHost(site, host, script)).split('\n')) {
    const [folder = '', name = '', ...encoded] = line.split('/');
    folders.set(folder, { ...folders.get(folder), [name]: String(Buffer.from(encoded.join('/'), 'base64')) });
  }
  return PARTS.flatMap((part) =>
    Object.entries(folders.get('started') ?? {}).flatMap(([name, started]) => {
      const files = folders.get(part);
      const match = new RegExp(`^(?:${part}|${getExtraInstancePrefix(part)}-(\\d+))$`, 'u').exec(name);
      if (files === undefined || match === null) return [];
      return { part, host, ...(match[1] && { copy: Number(match[1]) }), files, started: started.trim() };
    }),
  );
}

/** The hosts listed in the installed proxies' configuration. */
export function listProxyPeerHosts(installed: readonly InstalledInstance[]): string[] {
  const peers = installed.flatMap(
    ({ files }) => files['haproxy.cfg']?.match(/(?<=^ {2}server )\S+(?= \S+ backup )/gmu) ?? [],
  );
  return [...new Set(peers)];
}

/** The known hosts that are no longer in colonnade.yaml. */
export const listDroppedHosts = (site: Installation, installed: readonly InstalledInstance[]): string[] =>
  listProxyPeerHosts(installed).filter((host) => !site.hosts.includes(host));
