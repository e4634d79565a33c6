// Checks that the hosts can reach each other. A broken path between two of them is invisible from anywhere else.
import { type Installation, reachable } from '../installation.ts';
import type { Finding } from '../look.ts';
import { messageOf } from '../text.ts';
import { runOn } from './shell.ts';

const CHECK = 'paths between hosts';
const CONNECT_S = 5;

/** Has every host connect to every proxy, which all hosts run. */
export async function examinePaths(site: Installation): Promise<Finding[]> {
  const hosts = reachable(site, site.hosts);
  if (hosts.length < 2) return [];
  const connect = `timeout ${CONNECT_S} bash -c ': </dev/tcp/$0/${site.ports.proxyPeers}' $host 2>/dev/null`;
  const script = `command -v bash >/dev/null || { echo 'this check needs bash' >&2; exit 1; }
for host in ${hosts.join(' ')}; do { ! ${connect} || echo $host; } & done; wait`;
  try {
    const reached = await Promise.all(
      hosts.map(async (host) => [host, (await runOn(site, host, script)).split('\n')] as const),
    );
    return [judgePaths(new Map(reached))];
  } catch (thrown) {
    return [{ check: CHECK, ok: true, warning: true, detail: `not checked: ${messageOf(thrown)}` }];
  }
}

/** @param reached for each host, the hosts that it could connect to */
export function judgePaths(reached: ReadonlyMap<string, readonly string[]>): Finding {
  const hosts = [...reached.keys()];
  // If nobody reaches a proxy, not even its own host, then it is down, and the paths to it are unknown.
  const unknown = hosts.filter((to) => ![...reached.values()].flat().includes(to));
  const fails = (from: string, to: string) => !unknown.includes(to) && !reached.get(from)?.includes(to);
  const broken = hosts.flatMap((one, index) =>
    hosts.slice(index + 1).flatMap((other) => {
      const [there, back] = [fails(one, other), fails(other, one)];
      if (there && back) return `${one} and ${other} cannot reach each other`;
      if (there) return `${one} cannot reach ${other}`;
      return back ? `${other} cannot reach ${one}` : [];
    }),
  );
  if (broken.length > 0) {
    const detail = `${broken.join('; ')}: see docs/operate/outages.md#when-two-hosts-cant-reach-each-other`;
    return { check: CHECK, ok: false, detail };
  }
  if (unknown.length === 0) return { check: CHECK, ok: true, detail: 'every host reaches the others' };
  const detail = `not checked for ${unknown.join(', ')}, where the proxy is down`;
  return { check: CHECK, ok: true, warning: true, detail };
}
