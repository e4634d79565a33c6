import type { Installation } from '../installation.ts';
import type { Part } from '../parts.ts';
import type { Files } from '../text.ts';

/** The file that the runtime mounts over the part's `/etc/hosts`. */
export const HOSTS_FILE = 'hosts';

/**
 * Sentinel and Redis look names up in their only thread, so a name server that hangs would stop a failover. HAProxy
 * looks them up once. These parts get the addresses that their host saw at `apply`, and restart when one changes.
 */
export function hostNames(site: Installation, part: Part, host: string): Files {
  const addresses = [...(site.facts.get(host)?.addresses ?? [])];
  const looksUp = part === 'sentinel' || part === 'redis' || part === 'proxy';
  if (!looksUp || !site.isCluster || addresses.length === 0) return {};
  const needed = part === 'proxy' ? site.hosts : site.hosts.slice(0, 3);
  const lines = addresses.flatMap(([name, address]) => (needed.includes(name) ? `${address} ${name}\n` : []));
  return { [HOSTS_FILE]: `127.0.0.1 localhost\n${lines.join('')}` };
}
