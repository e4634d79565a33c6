// Reads what `apply` has left on the hosts.
import type { Installation, Instance } from '../installation.ts';
import { CONFIG_ROOT, PARTS } from '../parts.ts';
import type { Files } from '../text.ts';
import { runOn } from './shell.ts';

/** A process on a host. `started` is the digest of the files that it was last started with. */
export type Installed = Instance & { files: Files; started: string };

/** Every process that is installed on the hosts of the description. @throws ColonnadeError `unavailable` */
export async function readInstalled(site: Installation, hosts = site.hosts): Promise<Installed[]> {
  return (await Promise.all(hosts.map((host) => readHost(site, host)))).flat();
}

/** What is installed of one process, if anything. */
export const findInstalled = (
  installed: readonly Installed[],
  { part, host }: Instance,
): Installed | undefined => installed.find((one) => one.part === part && one.host === host);

async function readHost(site: Installation, host: string): Promise<Installed[]> {
  const script = `cd ${CONFIG_ROOT} 2>/dev/null || exit 0
for file in */*; do [ ! -f "$file" ] || { printf '%s/' "$file"; base64 -w 0 "$file"; echo; }; done`;
  const folders = new Map<string, Record<string, string>>();
  for (const line of (await runOn(site, host, script)).split('\n')) {
    const [folder = '', name = '', ...encoded] = line.split('/');
    folders.set(folder, { ...folders.get(folder), [name]: String(Buffer.from(encoded.join('/'), 'base64')) });
  }
  return PARTS.flatMap((part) => {
    const [files, started] = [folders.get(part), folders.get('started')?.[part]];
    return files === undefined || started === undefined ? [] : { part, host, files, started: started.trim() };
  });
}

/** The hosts that the installed proxies know, and the description no longer names. */
export function droppedHosts(site: Installation, installed: readonly Installed[]): string[] {
  const peers = installed.flatMap(
    ({ files }) => files['haproxy.cfg']?.match(/(?<=^ {2}server )\S+(?= \S+ backup )/gmu) ?? [],
  );
  return [...new Set(peers)].filter((host) => !site.hosts.includes(host));
}
