// Checks that the hosts can reach each other. A broken path between two of them is invisible from anywhere else.

import type { DoctorFinding } from '../doctor-finding.ts';
import { filterReachable, type Installation } from '../installation.ts';
import { getErrorMessage } from '../text.ts';
import { runOnHost } from './shell.ts';

const CHECK_NAME = 'paths between hosts';
const CONNECT_TIMEOUT_S = 5;

/** Has every host connect to every proxy, which all hosts run. */
export async function checkHostToHostConnectivity(site: Installation): Promise<DoctorFinding[]> {
  const hosts = filterReachable(site, site.hosts);
  if (hosts.length < 2) return [];
  const connect = `timeout ${CONNECT_TIMEOUT_S} bash -c ': </dev/tcp/$0/${site.ports.proxyPeers}' $host 2>/dev/null`;
  const script = `command -v bash >/dev/null || { echo 'this check needs bash' >&2; exit 1; }
for host in ${hosts.join(' ')}; do { ! ${connect} || echo $host; } & done; wait`;
  try {
    const peersByHost = await Promise.all(
      hosts.map(async (host) => [host, (await runOnHost(site, host, script)).split('\n')] as const),
    );
    return [evaluateConnectivity(new Map(peersByHost))];
  } catch (error) {
    return [{ check: CHECK_NAME, ok: true, warning: true, detail: `not checked: ${getErrorMessage(error)}` }];
  }
}

/** @param peersByHost for each host, the hosts that it could connect to */
export function evaluateConnectivity(peersByHost: ReadonlyMap<string, readonly string[]>): DoctorFinding {
  const hosts = [...peersByHost.keys()];
  // If nobody reaches a proxy, not even its own host, then it is down, and the paths to it are unknown.
  const uncheckedHosts = hosts.filter((to) => ![...peersByHost.values()].flat().includes(to));
  const isBroken = (from: string, to: string) =>
    !uncheckedHosts.includes(to) && !peersByHost.get(from)?.includes(to);
  const broken = hosts.flatMap((host, index) =>
    hosts.slice(index + 1).flatMap((other) => {
      const isOutboundBroken = isBroken(host, other);
      const isInboundBroken = isBroken(other, host);
      if (isOutboundBroken && isInboundBroken) return `${host} and ${other} cannot reach each other`;
      if (isOutboundBroken) return `${host} cannot reach ${other}`;
      return isInboundBroken ? `${other} cannot reach ${host}` : [];
    }),
  );
  if (broken.length > 0) {
    const detail = `${broken.join('; ')}: see docs/operate/outages.md#when-two-hosts-cant-reach-each-other`;
    return { check: CHECK_NAME, ok: false, detail };
  }
  if (uncheckedHosts.length === 0)
    return { check: CHECK_NAME, ok: true, detail: 'every host reaches the others' };
  const detail = `not checked for ${uncheckedHosts.join(', ')}, where the proxy is down`;
  return { check: CHECK_NAME, ok: true, warning: true, detail };
}
