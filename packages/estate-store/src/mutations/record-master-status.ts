import type { AcceptedMinionKeyPage, MasterStatus } from '@colonnade/contracts';
import { readReport } from '../reads/reports.ts';
import type { Clock } from '../records/bookkeeping.ts';
import { carryOverMasterReport, type MasterHosts, parseMasterHosts } from '../records/master-hosts.ts';
import { masterReportKey } from '../records/reports.ts';
import type { RowStore } from '../records/rows.ts';
import { applySaltKeyReport } from '../rules/minion-keys.ts';
import { buildInitialMinionState } from '../rules/minion-state.ts';
import { toMinionKey } from '../rules/page.ts';
import { syncRefusedMinionsWithKeys } from './record-refused-minions.ts';

type Status = Omit<MasterStatus, 'at_ms'>;
type TimeContext = { clock: Clock; nowMs: number };

export type MasterStatusUpdate = {
  status?: Status;
  /**
   * Marks a master's hosts as silent, or forgets them, if their last report is older than these times. A host that
   * hasn't reported since a restore is always marked.
   */
  silence?: { master: string; silentBeforeMs: number; forgetBeforeMs: number };
};

const MAX_HOSTS = 32;
/** A host repeats its setup every ten minutes. */
const SETUP_LIFETIME_MS = 1_800_000;

/** Stores what the hosts of a master report, or that they have stopped. */
export async function recordMasterStatus(
  rows: RowStore,
  evidence: MasterStatusUpdate & TimeContext,
): Promise<void> {
  const { status, silence, nowMs } = evidence;
  if (silence !== undefined)
    await updateHosts(rows, silence.master, evidence, ({ hosts, lockout }) => ({
      lockout,
      hosts: hosts
        .filter(({ atMs }) => atMs >= silence.forgetBeforeMs)
        .map((report) =>
          report.atMs < silence.silentBeforeMs || report.isRestored ? { ...report, isSilent: true } : report,
        ),
    }));
  if (status === undefined) return;
  const hosts = await updateHosts(rows, status.master, evidence, (before) =>
    applyStatus(before, status, nowMs),
  );
  if (status.keys === undefined || status.lockout !== undefined) return;
  await recordKeys(rows, status.keys, { ...status, hosts }, evidence);
  await syncRefusedMinionsWithKeys(rows, status.keys, status, evidence.clock);
}

/** @returns the names of the master's hosts afterward */
async function updateHosts(
  rows: RowStore,
  master: string,
  { clock: { incarnation }, nowMs }: TimeContext,
  change: (before: MasterHosts) => MasterHosts,
): Promise<string[]> {
  if ((await rows.getTick('masters', master)) === undefined) return [];
  const id = masterReportKey(master);
  const existing = await readReport(rows, id);
  const row = { id, incarnation, seenAtMs: nowMs, ...carryOverMasterReport(existing, incarnation) };
  const after = change(parseMasterHosts(row));
  await rows.put('reports', { ...row, hosts: JSON.stringify(after) });
  return after.hosts.map(({ host }) => host);
}

function applyStatus({ hosts, lockout }: MasterHosts, status: Status, atMs: number): MasterHosts {
  const { host, summary } = status;
  if (status.lockout !== undefined) return { hosts, lockout: { host, cause: status.lockout, atMs } };
  const previousReport = hosts.find((report) => report.host === host);
  const problems = summary && {
    configFault: summary.config_fault,
    keysFault: summary.keys_fault,
    causes: summary.causes,
  };
  const lastSetup = status.setup ? { ...status.setup, atMs } : previousReport?.setup;
  const setup = lastSetup && Math.abs(atMs - lastSetup.atMs) < SETUP_LIFETIME_MS ? lastSetup : undefined;
  const currentReport = {
    ...previousReport,
    ...problems,
    setup,
    host,
    atMs,
    isSilent: false,
    isRestored: undefined,
  };
  return {
    hosts: [currentReport, ...hosts.filter((report) => report !== previousReport)].slice(0, MAX_HOSTS),
    lockout: lockout?.host === host ? undefined : lockout,
  };
}

/** Compares a page with every registered minion in its range, and writes only the differences. */
async function recordKeys(
  rows: RowStore,
  page: AcceptedMinionKeyPage,
  { master, host, hosts }: { master: string; host: string; hosts: readonly string[] },
  { clock: { incarnation }, nowMs }: TimeContext,
): Promise<void> {
  const minions = await rows.find('minions', {
    where: { master, id: { above: page.after, upTo: page.up_to } },
  });
  const stored = await rows.getAll('minion_states', minions.map(toMinionKey));
  const accepted = new Map(page.accepted.map((key) => [key.id, key]));
  const changed = minions.flatMap((minion) => {
    const existing = stored.get(toMinionKey(minion));
    const row =
      existing?.incarnation === incarnation ? existing : buildInitialMinionState(minion, incarnation, nowMs);
    const next = applySaltKeyReport(row, accepted.get(minion.id), { host, hosts, nowMs });
    return next === row ? [] : next;
  });
  await rows.putAll('minion_states', changed);
}
