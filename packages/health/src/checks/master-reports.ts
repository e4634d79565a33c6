import type { HealthFinding } from '@colonnade/contracts';
import { parseMasterHosts } from '@colonnade/estate-store';
import { toIsoTime } from '../estate/view-fields.ts';
import { findMasterSilentSinceMs } from '../minions/states/silence.ts';
import type { HealthEvidence } from './evidence.ts';

const ADVICE =
  'Check that salt-master runs there with the colonnade engine, and look in its log for an error about the Redis password, TLS or bridge_key.';

/** Finds the masters with hosts that used to report and have stopped. */
export function checkMissingMasterReports({ fleet }: HealthEvidence): HealthFinding[] | undefined {
  return fleet?.masters.flatMap((master, index): HealthFinding[] => {
    const report = fleet.reports[index];
    const { hosts } = parseMasterHosts(report);
    const silentHosts = hosts.filter(({ isSilent }) => isSilent);
    if (silentHosts.length === 0) return [];
    const finding = { check: 'master_reports', about: master } as const;
    const hostList = silentHosts
      .map(({ host, atMs }) => `${host} since ${toIsoTime(atMs)}`)
      .join(', or from ');
    if (silentHosts.length < hosts.length) {
      const warning = `The master ${master} has sent no report from ${hostList}. ${ADVICE} A retired host is forgotten after a week.`;
      return [{ ...finding, warning }];
    }
    const receivesPillars = findMasterSilentSinceMs(report, fleet.nowMs) === undefined;
    const urgency = receivesPillars ? 'soon' : 'now';
    const effect = receivesPillars
      ? 'It still receives pillars, but its minions may not be refreshed'
      : 'It receives no pillars either, so its minions no longer count as current';
    const detail = `No report has come from ${hostList}. ${effect}. ${ADVICE}`;
    return [
      { ...finding, problem: { urgency, title: `The master ${master} has stopped reporting`, detail } },
    ];
  });
}
