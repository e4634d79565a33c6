import { type EstateStore, type MasterReportRow, parseMasterHosts } from '@colonnade/estate-store';
import { MASTER_REPORTS_PROBLEM } from '@colonnade/health';
import { readClock } from './record.ts';

/** Whether a report would get through. */
export type MasterReportReception = 'yes' | 'no';

const { silentMs, restoredMs, forgottenMs } = MASTER_REPORTS_PROBLEM.limits;
/** A longer pause between two checks means that this process was suspended, or that its clock was stepped. */
const MAX_PAUSE_MS = 150_000;

/** Returns when a master was last heard, if it used to report but now neither reports nor receives pillars. */
export function findMasterSilentSinceMs(
  report: MasterReportRow | undefined,
  nowMs: number,
): number | undefined {
  const { hosts } = parseMasterHosts(report);
  if (hosts.length === 0 || !hosts.every(({ isSilent }) => isSilent)) return undefined;
  const lastContactMs = getLastMasterContactMs(report);
  const isServed = report?.servedAtMs !== undefined && Math.abs(nowMs - lastContactMs) <= silentMs;
  return isServed ? undefined : lastContactMs;
}

/** Returns the time of a master's last report or pillar, or else when Colonnade began to wait for one. */
export function getLastMasterContactMs(report: MasterReportRow | undefined): number {
  const reportedAtMs = parseMasterHosts(report).hosts[0]?.atMs;
  return Math.max(report?.servedAtMs ?? 0, reportedAtMs ?? 0) || (report?.seenAtMs ?? 0);
}

/**
 * Returns a function that marks the hosts that have stopped reporting. Call it at least once a minute. Any break in
 * reception restarts the wait, so an outage or a restart is never blamed on a master.
 */
export function createMasterSilenceTracker({ store }: { store: EstateStore }) {
  let lastCheckMs = 0;
  let receivingSinceMs = 0;
  return async (reception: MasterReportReception, nowMs = Date.now()): Promise<void> => {
    if (reception !== 'yes' || Math.abs(nowMs - lastCheckMs) > MAX_PAUSE_MS) receivingSinceMs = nowMs;
    lastCheckMs = nowMs;
    try {
      const clock = await readClock(store);
      const receivingMs = nowMs - receivingSinceMs;
      if (receivingMs < restoredMs) return;
      const masters = (await store.listMasters()).map(({ id }) => id);
      const reports = await store.getMasterReports(clock.incarnation, masters);
      for (const silence of masters.flatMap((master, index) =>
        findSilenceChange(master, reports[index], nowMs, receivingMs),
      ))
        await store.recordMinionEvidence({ clock, nowMs, silence });
    } catch (error) {
      // Reports cannot be stored either.
      receivingSinceMs = nowMs;
      throw error;
    }
  };
}

function findSilenceChange(
  master: string,
  report: MasterReportRow | undefined,
  nowMs: number,
  receivingMs: number,
) {
  const silentBeforeMs = receivingMs < silentMs ? 0 : nowMs - silentMs;
  // Counting from the master's last sign of life keeps the hosts of one that is entirely silent.
  const forgetBeforeMs = Math.min(getLastMasterContactMs(report), nowMs) - forgottenMs;
  const isDue = parseMasterHosts(report).hosts.some(({ atMs, isSilent, isRestored }) =>
    isSilent ? atMs < forgetBeforeMs : isRestored || atMs < silentBeforeMs,
  );
  return isDue ? [{ master, silentBeforeMs, forgetBeforeMs }] : [];
}
