import type { HostSetup } from '@colonnade/contracts';
import { parseMasterHosts } from '@colonnade/estate-store/master-hosts';
import type { HealthCheck, ProblemDefinition } from '../check.ts';
import type { HealthEvidence } from '../evidence.ts';
import type { HealthFinding } from '../findings.ts';
import { listDatabaseMembers } from './members.ts';

const MASTER_HOSTS_PROBLEM = {
  name: 'master_hosts',
  kind: 'service',
  needs: ['vitals', 'store'],
  when: 'a master [reports](../salt/salt-master.md#reports) that it uses one Redis server directly, or only some of the Sentinels, so losing one host could leave it without pillars. If its module is too old to say, this is a warning. The check covers only hosts managed by `colonnade deploy`',
  alert: 'MasterKnowsTooFewHosts',
  summary: 'Master @ knows only some of the hosts.',
  remedy: "[Update the master's connection](../salt/salt-master.md#update-the-connection).",
} as const satisfies ProblemDefinition;

export const masterHostsCheck: HealthCheck = {
  name: 'master_hosts',
  part: 'masters',
  defines: [MASTER_HOSTS_PROBLEM],
  run: checkMasterHosts,
};

function checkMasterHosts({ fleet, vitals, notes, config }: HealthEvidence): HealthFinding[] | undefined {
  const sentinels = listDatabaseMembers(vitals).flatMap(({ kind, address }) =>
    kind === 'Sentinel' ? address : [],
  );
  // Elsewhere, one address may be a gateway or a load balancer.
  if (notes.placement.length === 0 || sentinels.length < 2) return [];
  return fleet?.masters.flatMap((master, index): HealthFinding[] => {
    const setups = parseMasterHosts(fleet.reports[index]).hosts.flatMap(
      ({ host, setup, isSilent, isRestored }) =>
        setup === undefined || isSilent || (isRestored && config.isRehearsal) ? [] : { ...setup, host },
    );
    const finding = { check: MASTER_HOSTS_PROBLEM.name, about: master };
    const advice = `Run "colonnade deploy master ${master} --installer FILE", and run that file on the master.`;
    const gaps = setups.flatMap(({ host, redis }) => {
      const gap = redis && describeGap(redis, sentinels);
      return gap ? `Its host ${host} ${gap}.` : [];
    });
    if (gaps.length > 0) {
      const title = `The master ${master} knows only some of the hosts`;
      const detail = `It may get no pillars when one host fails. ${gaps.join(' ')} ${advice}`;
      return [{ ...finding, problem: { urgency: 'soon', title, detail } }];
    }
    if (setups.every(({ redis }) => redis !== undefined)) return [];
    const warning = `The master ${master} may know only some of the hosts, and would then get no pillars when one fails. Its module is too old to say. ${advice}`;
    return [{ ...finding, warning }];
  });
}

function describeGap({ address, sentinels: known }: NonNullable<HostSetup['redis']>, sentinels: string[]) {
  if (known === undefined) return `uses only the Redis at ${address}`;
  const missing = new Set(sentinels).difference(new Set(known));
  // A list that is long enough, and has none of our addresses, calls the same hosts by other names.
  const usesOtherNames = missing.size === sentinels.length && new Set(known).size >= sentinels.length;
  return missing.size === 0 || usesOtherNames
    ? undefined
    : `lacks ${[...missing].join(', ')} under sentinel.hosts`;
}
