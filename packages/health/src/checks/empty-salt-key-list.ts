import { parseMasterHosts } from '@colonnade/estate-store/master-hosts';
import type { HealthCheck } from '../check.ts';

export const emptySaltKeyListCheck: HealthCheck = {
  name: 'salt_keys',
  part: 'masters',
  warnsWhen: "a master whose minions have received pillars has no accepted Salt keys, or can't read them",
  run({ fleet }) {
    if (fleet === undefined) return undefined;
    const findings: { about: string; warning: string }[] = [];
    for (const [index, master] of fleet.masters.entries()) {
      const report = fleet.reports[index];
      const failingHost = parseMasterHosts(report).hosts.find(
        ({ keysFault, isSilent }) => keysFault && !isSilent,
      );
      if (failingHost === undefined || report?.servedAtMs === undefined) continue;
      if (!fleet.sizes.get(master)) continue;
      const warning = `The master ${master} lists no Salt keys on ${failingHost.host}, so deleted keys go unnoticed: ${failingHost.keysFault}. Check "salt-key -l accepted" there. If its minions are retired, run "colonnade minion delete ${master} ID" for each.`;
      findings.push({ about: master, warning });
    }
    return findings;
  },
};
