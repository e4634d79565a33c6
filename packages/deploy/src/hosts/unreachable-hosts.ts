// Lets a command work without a host that is down, and without waiting for it at every step.
import { once } from 'node:events';
import { connect } from 'node:net';
import { filterReachable, type Installation, listHostsRunningPart } from '../installation.ts';
import { getClientUrl } from '../rehearsal.ts';
import { getErrorMessage } from '../text.ts';
import { runOnHost } from './shell.ts';

const PROXY_TIMEOUT_MS = 2000;
/**
 * Matches ssh's errors for a host that does not answer. A host that rejects our key is not missing, and must not be
 * skipped.
 */
const UNREACHABLE_PATTERN =
  /timed out|Connection refused|No route to host|Network is unreachable|Host is down|Could not resolve/u;

/** Finds the hosts on which neither the proxy nor SSH answers, along with ssh's error for each. */
export async function findUnreachableHosts(site: Installation): Promise<Map<string, string>> {
  const results = await Promise.all(
    site.hosts.map(async (host) => [host, await findUnreachableReason(site, host)] as const),
  );
  return new Map(results.flatMap(([host, reason]) => (reason === undefined ? [] : [[host, reason]])));
}

/**
 * Records the unreachable hosts in `site.missing`. If the servers have lost their majority, nothing is recorded, and
 * the command fails at its first step.
 */
export async function recordUnreachableHosts(site: Installation): Promise<void> {
  if (!site.isCluster) return;
  const missing = await findUnreachableHosts(site);
  if (listHostsRunningPart(site, 'nats').filter((host) => missing.has(host)).length > 1) return;
  for (const [host, reason] of missing) {
    site.missing.set(host, reason);
    site.print(`warning: ${host} is unreachable (${reason})`);
  }
}

/** Returns follow-up instructions for the hosts that a command skipped. */
export const adviseOnUnreachableHosts = ({ missing }: Installation): string[] =>
  [...missing.keys()].map(
    (host) => `${host} was skipped. Run "colonnade deploy apply" as soon as it is back or replaced.`,
  );

/** The API's address. Unless colonnade.yaml sets `url`, this is the first host that is up. */
export function getReachableApiUrl(site: Installation): string {
  const [host] = filterReachable(site, site.hosts);
  return site.config.url || host === undefined ? getClientUrl(site) : `https://${host}:${site.ports.proxy}`;
}

async function findUnreachableReason(site: Installation, host: string): Promise<string | undefined> {
  if (await canReachProxy(site, host)) return undefined;
  // A job has no SSH.
  if (site.jobHost !== undefined) return host === site.jobHost ? undefined : 'its proxy does not answer';
  // ssh uses the first value given for an option, so the operator's own setting still wins.
  const ssh = [...site.config.ssh, '-o', 'ConnectTimeout=10'];
  const siteWithTimeout = { ...site, config: { ...site.config, ssh } };
  const output = await runOnHost(siteWithTimeout, host, 'true').catch(getErrorMessage);
  site.signal.throwIfAborted();
  return UNREACHABLE_PATTERN.test(output)
    ? output.slice(host.length + 2).replace(/ \("ssh .*/u, '')
    : undefined;
}

async function canReachProxy({ ports }: Installation, host: string): Promise<boolean> {
  const socket = connect(ports.proxy, host);
  try {
    await once(socket, 'connect', { signal: AbortSignal.timeout(PROXY_TIMEOUT_MS) });
    return true;
  } catch {
    return false;
  } finally {
    socket.destroy();
  }
}
