// Finds the reasons why working mergers are not enough to say that Salt gets pillars.
import { type SaltAnswer, toIsoTime } from '@colonnade/contracts';
import { parseMasterHosts } from '@colonnade/estate-store/master-hosts';
import { MASTER_REPORTS_PROBLEM } from './checks/master-reports.ts';
import { PROMOTE_ADVICE } from './checks/rehearsal.ts';
import type { FleetEvidence } from './evidence.ts';

/** Two reports have been missed by then. */
export const OVERDUE_MS = MASTER_REPORTS_PROBLEM.limits.restoredMs;
const CHECK_MASTER_ACTION = 'Run "salt-run colonnade.check" on the master.';

export const toUnknown = (cause: string, action: string): SaltAnswer => ({
  gets_pillars: 'unknown',
  cause,
  action,
});

/** Lists how long ago each master got a pillar, and how long ago it got one or sent a report. */
export function listMasters(fleet: FleetEvidence | undefined) {
  return (fleet?.masters ?? []).map((id, index) => {
    const report = fleet?.reports[index];
    const getAgeMs = (atMs: number | undefined) =>
      atMs === undefined ? Infinity : Math.abs((fleet?.nowMs ?? 0) - atMs);
    const [lastReport] = parseMasterHosts(report).hosts;
    const servedMs = getAgeMs(report?.servedAtMs);
    const contactMs = Math.min(servedMs, getAgeMs(lastReport?.isRestored ? undefined : lastReport?.atMs));
    return { id, servedMs, contactMs, lastReport };
  });
}

/** @param isConfirmed whether a master has just reported or got a pillar */
export function findDoubt(
  fleet: FleetEvidence,
  isRehearsal: boolean | undefined,
  isConfirmed: boolean,
): SaltAnswer | undefined {
  if (isRehearsal)
    return isConfirmed
      ? undefined
      : toUnknown(
          'Merges work, but this is a rehearsal, which no master uses',
          `${PROMOTE_ADVICE} Otherwise, connect a test master.`,
        );
  const masters = listMasters(fleet);
  for (const { id, lastReport, contactMs, servedMs } of masters) {
    if (lastReport && contactMs >= OVERDUE_MS)
      return toUnknown(
        `The master ${id} has not reported since ${toIsoTime(lastReport.atMs)}`,
        CHECK_MASTER_ACTION,
      );
    // Salt keeps using the module until it restarts, and the engine goes on reporting afterward.
    const hasLostModule = lastReport?.setup?.findings.some(
      ({ code, message }) => code === 'reverted_setting' && message.includes('ext_pillar'),
    );
    if (hasLostModule && servedMs >= OVERDUE_MS)
      return toUnknown(`The master ${id} no longer lists Colonnade under ext_pillar`, CHECK_MASTER_ACTION);
  }
  if (!isConfirmed)
    return toUnknown(
      'Merges work, but no master has reported or received a pillar in the last few minutes',
      'Check that the colonnade engine runs on the master, with "salt-run colonnade.check".',
    );
  // Elsewhere, such a master has just not been connected yet.
  if (!fleet.isRestored) return undefined;
  const unheard = masters.find(({ id, contactMs }) => contactMs === Infinity && fleet.sizes.get(id));
  return (
    unheard &&
    toUnknown(
      `The master ${unheard.id} has minions, but has not reported or received a pillar since the restore`,
      CHECK_MASTER_ACTION,
    )
  );
}
