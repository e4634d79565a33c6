import type { Installation, Instance } from '../installation.ts';
import { isService, type Part } from '../parts.ts';
import type { FileMap } from '../text.ts';

/** The file that the runtime mounts over the part's `/etc/hosts`. */
export const HOSTS_FILE = 'hosts';

/**
 * Builds a part's `/etc/hosts` from the addresses that its host resolved during `apply`. The part restarts when one of
 * them changes. Addresses are pinned because a hung name server would block a failover, and because HAProxy resolves
 * names only once. Services keep the host's own file, since they also call other hosts.
 */
export function buildHostsFile(site: Installation, part: Part, host: string): FileMap {
  const addresses = site.facts.get(host)?.addresses;
  if (isService(part) || !site.isCluster) return {};
  // Don't pin addresses for MongoDB. A new member waits for the others to contact it, and they would never find a
  // replaced host at its old address.
  if (part === 'mongodb') return {};
  const peerHosts = part === 'proxy' ? site.hosts : site.hosts.slice(0, 3);
  const lines = peerHosts.flatMap((name) => (addresses?.has(name) ? `${addresses.get(name)} ${name}\n` : []));
  return lines.length === 0 ? {} : { [HOSTS_FILE]: `127.0.0.1 localhost\n${lines.join('')}` };
}

/**
 * Keeps a name's previous address if its lookup fails, so that a temporary failure neither restarts a part nor removes
 * a working address.
 */
export function keepKnownAddresses(
  site: Installation,
  installed: readonly (Instance & { files: FileMap })[],
): void {
  for (const { host, part, files } of installed) {
    const facts = site.facts.get(host);
    if (facts === undefined || part !== 'proxy') continue;
    const lines = (files[HOSTS_FILE] ?? '').trim().split('\n');
    const knownAddresses = lines.map((line) => line.split(' ').reverse() as [name: string, address: string]);
    site.facts.set(host, { ...facts, addresses: new Map([...knownAddresses, ...facts.addresses]) });
  }
}
