import {
  clipText,
  formatQuantity,
  type LockoutCause,
  REPLACE_MASTER_TOKEN_ADVICE,
} from '@colonnade/contracts';
import type { MasterHostStatus, MasterHosts } from '@colonnade/estate-store';
import { parseMasterHosts } from '@colonnade/estate-store/master-hosts';
import type { HealthCheck, ProblemDefinition } from '../check.ts';
import type { HealthEvidence } from '../evidence.ts';
import { type HealthFinding, toMasterFailure } from '../findings.ts';

const MASTER_FAULT_PROBLEM = {
  name: 'master_fault',
  kind: 'service',
  needs: ['store'],
  limits: { recentMs: 300_000 },
  when: "a host's latest report, within {recentMs}, shows a fault in a master's options, token, identity, inventory token or clock",
  alert: 'MasterReportsFault',
  summary: 'Master @ reports a fault in its options, credentials or clock.',
  remedy:
    'Run `salt-run colonnade.check` on that host. Depending on what it finds, correct the option or the clock, [renew the token](../salt/salt-master.md#renew-a-token), or enroll the host again with `colonnade master enrol MASTER`.',
} as const satisfies ProblemDefinition;

export const masterFaultsCheck: HealthCheck = {
  name: 'master_fault',
  part: 'masters',
  defines: [MASTER_FAULT_PROBLEM],
  run: checkMasterFaults,
};

const { recentMs } = MASTER_FAULT_PROBLEM.limits;
const MAX_DETAIL_CHARS = 3000;
const ENROLL_ADVICE = 'enroll the host again with "colonnade master enrol MASTER"';

const LOCKOUT_MESSAGES: Readonly<Record<LockoutCause, string>> = {
  token: "has no usable token. Check its token_file, and see the master's log for the cause.",
  identity: `has no valid identity. Check that its colonnade_identity engine runs and can reach api_url, or ${ENROLL_ADVICE}.`,
  refused: `has an expired, revoked or invalid token. ${REPLACE_MASTER_TOKEN_ADVICE} If it uses an identity, ${ENROLL_ADVICE}.`,
  clock: "has a clock that is more than five minutes off. Synchronize it with the mergers' clocks.",
};

/** Repeats the faults that masters report about themselves. */
function checkMasterFaults({ fleet }: HealthEvidence): HealthFinding[] | undefined {
  return fleet?.masters.flatMap((master, index): HealthFinding[] => {
    const { hosts, lockout } = parseMasterHosts(fleet.reports[index]);
    const isRecent = ({ atMs }: { atMs: number }) => Math.abs(fleet.nowMs - atMs) < recentMs;
    const problems = hosts.filter(isRecent).flatMap((host) => describeHostProblems(master, host));
    const explains = new Set(
      hosts
        .filter(isRecent)
        .flatMap(listExplainedCodes)
        .map((code) => toMasterFailure(master, code)),
    );
    const isLockedOut = lockout !== undefined && isRecent(lockout);
    if (isLockedOut) {
      problems.unshift(describeLockout(master, lockout));
      explains.add(toMasterFailure(master, 'silent', lockout.host));
      if (lockout.cause === 'refused') explains.add(toMasterFailure(master, 'unauthorized'));
    }
    if (problems.length === 0) return [];
    const isMisconfigured = hosts.filter(isRecent).some(({ configFault }) => configFault !== undefined);
    const title = `The master ${master} reports that it cannot ${isLockedOut || isMisconfigured ? 'get pillars' : 'send grains'}`;
    const detail = clipText(problems.join(' '), MAX_DETAIL_CHARS);
    const hasWorkingHost = hosts.some(
      (report) =>
        isRecent(report) &&
        !report.isRestored &&
        report.configFault === undefined &&
        !(isLockedOut && report.host === lockout.host),
    );
    return [
      {
        check: MASTER_FAULT_PROBLEM.name,
        about: master,
        explains,
        sparesSomeMinions: hasWorkingHost,
        problem: { urgency: 'now', title, detail },
      },
    ];
  });
}

function listExplainedCodes({ configFault, causes = [] }: MasterHostStatus): string[] {
  if (configFault !== undefined) return ['misconfigured'];
  return causes.map(({ cause }) => cause).filter((cause) => cause === 'inventory_token');
}

function describeLockout(master: string, { host, cause }: NonNullable<MasterHosts['lockout']>): string {
  return `Its host ${host} ${LOCKOUT_MESSAGES[cause].replaceAll('MASTER', master)} This report is unverified, because anyone with the master's Redis password could have sent it.`;
}

function describeHostProblems(
  master: string,
  { host, configFault, causes = [] }: MasterHostStatus,
): string[] {
  if (configFault !== undefined) return [`Fix the configuration of its host ${host}: ${configFault}.`];
  return causes
    .filter(({ cause }) => cause === 'inventory_token')
    .map(
      ({ count }) =>
        `Its host ${host} could not send the grains of ${formatQuantity(count, 'minion')}, because the token in inventory_token_file is missing, unreadable, expired or revoked. Replace it with one from "colonnade token create NAME --inventories-of ${master}".`,
    );
}
