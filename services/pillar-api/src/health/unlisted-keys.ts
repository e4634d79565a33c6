import type { Check } from '@colonnade/bus/health-checks';
import { readHosts } from '@colonnade/estate-store';
import type { Seen } from './evidence.ts';

export const unlistedKeys: Check<Seen> = {
  name: 'salt_keys',
  part: 'masters',
  warnsWhen: "a master that has received pillars has no accepted Salt keys, or can't read them",
  run: ({ fleet }) =>
    fleet?.masters.flatMap((master, index) => {
      const report = fleet.reports[index];
      const faulty = readHosts(report).hosts.find(({ keysFault, isSilent }) => keysFault && !isSilent);
      if (faulty === undefined || report?.servedAtMs === undefined) return [];
      const warning = `The master ${master} lists no Salt keys on ${faulty.host}, so deleted keys go unnoticed: ${faulty.keysFault}. Check "salt-key -l accepted" there.`;
      return { about: master, warning };
    }),
};
