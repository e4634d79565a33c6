import type { Installation, Instance } from '../installation.ts';
import { isService, type Part } from '../parts.ts';
import type { Files } from '../text.ts';

/** The file that the runtime mounts over the part's `/etc/hosts`. */
export const HOSTS_FILE = 'hosts';

/**
 * A name server that hangs would keep the servers from a failover, and HAProxy looks names up only once. These parts
 * get the addresses that their host saw at `apply`, and restart when one changes. Services keep the host's own file,
 * because they also call others.
 */
export function hostNames(site: Installation, part: Part, host: string): Files {
  const addresses = site.facts.get(host)?.addresses;
  if (isService(part) || !site.isCluster) return {};
  // An empty member waits until the others call it. With its old address, they would never find a replaced host.
  if (part === 'mongodb') return {};
  const needed = part === 'proxy' ? site.hosts : site.hosts.slice(0, 3);
  const lines = needed.flatMap((name) => (addresses?.has(name) ? `${addresses.get(name)} ${name}\n` : []));
  return lines.length === 0 ? {} : { [HOSTS_FILE]: `127.0.0.1 localhost\n${lines.join('')}` };
}

/** A lookup that fails today must not restart a part, or take away an address that works. */
export function keepKnownAddresses(
  site: Installation,
  installed: readonly (Instance & { files: Files })[],
): void {
  for (const { host, part, files } of installed) {
    const facts = site.facts.get(host);
    if (facts === undefined || part !== 'proxy') continue;
    const lines = (files[HOSTS_FILE] ?? '').trim().split('\n');
    const known = lines.map((line) => line.split(' ').reverse() as [name: string, address: string]);
    site.facts.set(host, { ...facts, addresses: new Map([...known, ...facts.addresses]) });
  }
}
