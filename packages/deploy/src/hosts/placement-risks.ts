// Warns about placements that are valid but put failover, data or performance at risk.
import { filterReachable, type Installation, listHostsRunningPart, listInstances } from '../installation.ts';
import type { InstalledInstance } from './installed.ts';
import { runOnHost } from './shell.ts';

/** Salt needs all of these services to get a pillar that contains a secret. */
const ESSENTIAL_SERVICES = ['pillar-api', 'crypto-kms', 'pillar-merger'] as const;

const countMergers = (site: Installation, host: string) =>
  listInstances(site, ['pillar-merger']).filter((instance) => instance.host === host).length;

export async function warnAboutPlacement(
  site: Installation,
  installed: readonly InstalledInstance[],
): Promise<void> {
  const multiMergerHosts = filterReachable(site, site.hosts).filter((host) => countMergers(site, host) > 1);
  const cores = await Promise.all(
    multiMergerHosts.map(async (host) => [host, Number(await runOnHost(site, host, 'nproc'))] as const),
  );
  for (const risk of listPlacementRisks(site, installed, new Map(cores))) site.print(`warning: ${risk}`);
}

/** @param cores the number of cores on each host that runs several mergers */
export function listPlacementRisks(
  site: Installation,
  installed: readonly InstalledInstance[],
  cores: ReadonlyMap<string, number>,
): string[] {
  const singleHostRisks = ESSENTIAL_SERVICES.flatMap((service) => {
    const [host, other] = listHostsRunningPart(site, service);
    return site.isCluster && other === undefined
      ? `${service} runs only on ${host}, so it stops if that host fails`
      : [];
  });
  const overloadRisks = [...cores].flatMap(([host, count]) =>
    countMergers(site, host) > count
      ? `${host} has more mergers (${countMergers(site, host)}) than cores (${count}), so the extra ones only use memory`
      : [],
  );
  return [...singleHostRisks, ...listRunnerRisks(site, installed), ...overloadRisks];
}

function listRunnerRisks(site: Installation, installed: readonly InstalledInstance[]): string[] {
  const before = installed.flatMap(({ part, host }) => (part === 'hook-runner' ? host : []));
  const after = listHostsRunningPart(site, 'hook-runner');
  const risks: string[] = [];
  if (before.length > 0 && !before.some((host) => after.includes(host)))
    risks.push(
      `moving hook-runner off ${before.join(' and ')} in one step loses its generations. To keep them, add the new host as a standby and apply first`,
    );
  if (before.length > 1 && after.length === 1)
    risks.push(`no standby hook-runner remains, so hooks and refreshes stop if ${after[0]} fails`);
  return risks;
}
