import { type Installation, listPartsOnHost } from '../installation.ts';
import { probePort } from './observe.ts';

/**
 * Every host watches, but only the first that runs any part of the installation sends. If all parts have stopped, it is
 * the first host that is up. Each host decides for itself, because whatever they could agree through may be down.
 */
export async function findSendingHost(site: Installation, ownHost: string): Promise<string> {
  if (site.hosts.length < 2) return ownHost;
  const hosts = await Promise.all(
    site.hosts.map(async (host) => {
      // pillar-api listens only on the loopback interface.
      const parts = listPartsOnHost(site, host).filter((part) => part !== 'pillar-api');
      return { host, states: await Promise.all(parts.map((part) => probePort(host, site.ports[part]))) };
    }),
  );
  const sender =
    hosts.find(({ states }) => states.includes('open')) ??
    hosts.find(({ host, states }) => host === ownHost || states.includes('closed'));
  return sender?.host ?? ownHost;
}
