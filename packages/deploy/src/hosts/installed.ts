// Reads what `apply` has left on the hosts.
import {
  extraNameOf,
  type Installation,
  type Instance,
  instancesOf,
  isSameInstance,
  reachable,
} from '../installation.ts';
import { CONFIG_ROOT, PARTS } from '../parts.ts';
import type { Files } from '../text.ts';
import { runOn } from './shell.ts';

/** A process on a host. `started` is the digest of the files that it was last started with. */
export type Installed = Instance & { files: Files; started: string };

/**
 * Lists the processes installed on all reachable hosts.
 * @throws ColonnadeError `unavailable`
 */
export async function readInstalled(site: Installation, hosts = site.hosts): Promise<Installed[]> {
  return (await Promise.all(reachable(site, hosts).map((host) => readHost(site, host)))).flat();
}

export const findInstalled = (installed: readonly Installed[], instance: Instance): Installed | undefined =>
  installed.find((candidate) => isSameInstance(candidate, instance));

/**
 * Lists the installed processes that are no longer in colonnade.yaml. A host's extra processes come before the first.
 */
export function surplusOf(site: Installation, installed: readonly Installed[]): Installed[] {
  const desired = instancesOf(site);
  return installed
    .filter((instance) => !desired.some((other) => isSameInstance(instance, other)))
    .toReversed();
}

async function readHost(site: Installation, host: string): Promise<Installed[]> {
  const script = `cd ${CONFIG_ROOT} 2>/dev/null || exit 0
for file in */*; do [ ! -f "$file" ] || { printf '%s/' "$file"; base64 -w 0 "$file"; echo; }; done`;
  const folders = new Map<string, Record<string, string>>();
  for (const line of (await runOn(site, host, script)).split('\n')) {
    const [folder = '', name = '', ...encoded] = line.split('/');
    folders.set(folder, { ...folders.get(folder), [name]: String(Buffer.from(encoded.join('/'), 'base64')) });
  }
  return PARTS.flatMap((part) =>
    Object.entries(folders.get('started') ?? {}).flatMap(([name, started]) => {
      const [files, match] = [
        folders.get(part),
        new RegExp(`^(?:${part}|${extraNameOf(part)}-(\\d+))$`, 'u').exec(name),
      ];
      if (files === undefined || match === null) return [];
      return { part, host, ...(match[1] && { copy: Number(match[1]) }), files, started: started.trim() };
    }),
  );
}

/** The hosts listed in the installed proxies' configuration. */
export function knownHosts(installed: readonly Installed[]): string[] {
  const peers = installed.flatMap(
    ({ files }) => files['haproxy.cfg']?.match(/(?<=^ {2}server )\S+(?= \S+ backup )/gmu) ?? [],
  );
  return [...new Set(peers)];
}

/** The known hosts that are no longer in colonnade.yaml. */
export const droppedHosts = (site: Installation, installed: readonly Installed[]): string[] =>
  knownHosts(installed).filter((host) => !site.hosts.includes(host));
