import { toIsoTime } from '@colonnade/contracts';
import { DAY_MS } from '@colonnade/contracts/time';
import { parseMasterHosts } from '@colonnade/estate-store/master-hosts';
import type { HealthCheck, ProblemDefinition } from '../check.ts';
import type { HealthEvidence } from '../evidence.ts';
import { type HealthFinding, toMasterFailure } from '../findings.ts';

export const MASTER_REPORTS_PROBLEM = {
  name: 'master_reports',
  kind: 'service',
  needs: ['store'],
  // With an examination every minute, `health` admits an outage within five.
  limits: { silentMs: 240_000, restoredMs: 150_000, forgottenMs: 7 * DAY_MS },
  when: 'a master that used to [report](../salt/salt-master.md#reports) has not done so for {silentMs}, while Colonnade could listen, or for {restoredMs} after a restore. A rehearsal expects no reports. This is urgent if it receives no pillars either. If the master otherwise works, a silent host is forgotten after {forgottenMs}',
  alert: 'MasterStoppedReporting',
  summary: 'Master @ has stopped reporting.',
  remedy:
    'Check that salt-master is running on that host, with `colonnade` under `engines`. Then look in its log for an error about the Redis password, TLS or `bridge_key`. If a restore changed the address, [update its connection](../salt/salt-master.md#update-the-connection). If the master is retired, [remove it](../salt/salt-master.md#remove-a-master).',
} as const satisfies ProblemDefinition;

export const masterReportsCheck: HealthCheck = {
  name: 'master_reports',
  part: 'masters',
  defines: [MASTER_REPORTS_PROBLEM],
  run: checkMissingMasterReports,
};

const ADVICE =
  'Check that salt-master runs there with the colonnade engine, and look in its log for an error about the Redis password, TLS or bridge_key.';

/** Finds the masters with hosts that used to report and have stopped. */
function checkMissingMasterReports({ fleet, config }: HealthEvidence): HealthFinding[] | undefined {
  if (config.isRehearsal) return [];
  return fleet?.masters.flatMap((master, index): HealthFinding[] => {
    const report = fleet.reports[index];
    const { hosts } = parseMasterHosts(report);
    const silentHosts = hosts.filter(({ isSilent }) => isSilent);
    if (silentHosts.length === 0) return [];
    const finding = { check: MASTER_REPORTS_PROBLEM.name, about: master } as const;
    const hostList = silentHosts
      .map(({ host, atMs }) => `${host} since ${toIsoTime(atMs)}`)
      .join(', or from ');
    if (silentHosts.length < hosts.length) {
      const warning = `The master ${master} has sent no report from ${hostList}. ${ADVICE} A retired host is forgotten after a week.`;
      return [{ ...finding, warning }];
    }
    const receivesPillars = !fleet.silentMasters.includes(master);
    const urgency = receivesPillars ? 'soon' : 'now';
    const effect = receivesPillars
      ? 'It still receives pillars, but its minions may not be refreshed'
      : 'It receives no pillars either, so its minions no longer count as current';
    const retirement = `If the master is retired, delete its minions and run "colonnade master delete ${master}".`;
    const advice = hosts.every(({ isRestored }) => isRestored)
      ? `It has not found the restored installation. If the address has changed, run "colonnade deploy master ${master} --installer FILE", and run that file on the master. Otherwise, check that salt-master runs there.`
      : ADVICE;
    const action = `${advice} ${retirement}`;
    const detail = `No report has come from ${hostList}. ${effect}. ${action}`;
    const mayBeIdle = hosts.every(
      ({ atMs }) => (report?.servedAtMs ?? 0) - atMs > MASTER_REPORTS_PROBLEM.limits.silentMs,
    );
    const symptoms = { failures: hosts.map(({ host }) => toMasterFailure(master, 'silent', host)) };
    return [
      {
        ...finding,
        symptoms,
        action,
        mayBeIdle,
        problem: { urgency, title: `The master ${master} has stopped reporting`, detail },
      },
    ];
  });
}
