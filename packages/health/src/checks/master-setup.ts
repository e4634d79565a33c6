import { clipText } from '@colonnade/contracts';
import type { MasterHostStatus } from '@colonnade/estate-store';
import { parseMasterHosts } from '@colonnade/estate-store/master-hosts';
import type { HealthCheck, ProblemDefinition } from '../check.ts';
import type { HealthFinding } from '../findings.ts';

const MASTER_SETUP_PROBLEM = {
  name: 'master_setup',
  kind: 'service',
  needs: ['store'],
  limits: { recentMs: 300_000 },
  when: 'a host that has [reported](../salt/salt-master.md#reports) within {recentMs} finds that Salt ignores one of its external pillars, or that its inventory token is unusable. Other mistakes, such as a pending restart or hosts with different `inventory_grains`, are warnings',
  alert: 'MasterSetupIsBroken',
  summary: 'Master @ is set up incorrectly.',
  remedy:
    'Run `salt-run colonnade.check` on that host. If [one `ext_pillar` list hides another](../salt/salt-master.md#your-other-settings), combine them and restart salt-master. If the inventory token is unusable, [renew it](../salt/salt-master.md#renew-a-token).',
} as const satisfies ProblemDefinition;

export const masterSetupCheck: HealthCheck = {
  name: 'master_setup',
  part: 'masters',
  defines: [MASTER_SETUP_PROBLEM],
  run: ({ fleet }) =>
    fleet?.masters.flatMap((master, index) => {
      const hosts = parseMasterHosts(fleet.reports[index])
        .hosts.filter(({ atMs }) => Math.abs(fleet.nowMs - atMs) < MASTER_SETUP_PROBLEM.limits.recentMs)
        .sort((a, b) => a.host.localeCompare(b.host));
      return checkHosts(master, hosts);
    }),
};

const MAX_DETAIL_CHARS = 3000;

function checkHosts(master: string, hosts: readonly MasterHostStatus[]): HealthFinding[] {
  const detail = clipText(describeFindings(hosts, 'problem').join(' '), MAX_DETAIL_CHARS);
  const warnings = [...describeGrainDifferences(hosts), ...describeFindings(hosts, 'warning')].join(' ');
  const finding: HealthFinding = { check: MASTER_SETUP_PROBLEM.name, about: master };
  finding.sparesSomeMinions = !hosts.every(({ setup }) =>
    setup?.findings.some(({ code }) => code === 'misplaced_guard'),
  );
  if (detail)
    finding.problem = { urgency: 'now', title: `The master ${master} is set up incorrectly`, detail };
  if (warnings)
    finding.warning = `Check the setup of the master ${master}. ${clipText(warnings, MAX_DETAIL_CHARS)}`;
  return detail || warnings ? [finding] : [];
}

function describeFindings(hosts: readonly MasterHostStatus[], level: 'problem' | 'warning'): string[] {
  const findings = hosts.flatMap(({ host, setup, causes = [] }) =>
    (setup?.findings ?? [])
      .filter((finding) => finding.level === level)
      // Once the token has failed a request, `master_fault` reports it.
      .filter(({ code }) => code !== 'inventory_token' || !causes.some(({ cause }) => cause === code))
      .map(({ message }) => ({ host, message: message.replace(/\.$/u, '') })),
  );
  return Array.from(
    Map.groupBy(findings, ({ message }) => message),
    ([message, group]) => `On ${group.map(({ host }) => host).join(', ')}: ${message}.`,
  );
}

function describeGrainDifferences(hosts: readonly MasterHostStatus[]): string[] {
  const senders = hosts.filter(({ setup }) => setup?.inventory_grains !== undefined);
  const allGrains = new Set(senders.flatMap(({ setup }) => setup?.inventory_grains ?? []));
  const differences = senders.flatMap(({ host, setup }) => {
    const missing = [...allGrains.difference(new Set(setup?.inventory_grains))];
    return missing.length === 0 ? [] : `${host} lacks ${missing.join(', ')}`;
  });
  if (differences.length === 0) return [];
  return [
    `Its hosts have different inventory_grains, so they overwrite each other's inventories: ${differences.join('; ')}. Give them the same list, and restart salt-master.`,
  ];
}
