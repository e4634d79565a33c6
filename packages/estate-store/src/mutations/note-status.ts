import type { KeyPage, MasterStatus } from '@colonnade/contracts';
import { type MasterHosts, readHosts } from '../records/master-hosts.ts';
import { masterReportKey } from '../records/minion-states.ts';
import type { Rows } from '../records/rows.ts';
import type { Clock } from '../records/traces.ts';
import { applyKey } from '../rules/minion-keys.ts';
import { blankState } from '../rules/minion-state.ts';
import { minionCursor } from '../rules/page.ts';
import { noteRefusedKeys } from './note-refused.ts';

type Status = Omit<MasterStatus, 'at_ms'>;
type Moment = { clock: Clock; nowMs: number };

export type StatusNotes = {
  status?: Status;
  /** Marks a master's hosts as silent, or forgets them, if their last report is older than these times. */
  silence?: { master: string; silentBeforeMs: number; forgetBeforeMs: number };
};

const MAX_HOSTS = 32;

/** Stores what the hosts of a master report, or that they have stopped. */
export async function noteStatus(rows: Rows, notes: StatusNotes & Moment): Promise<void> {
  const { status, silence, nowMs } = notes;
  if (silence !== undefined)
    await changeHosts(rows, silence.master, notes, ({ hosts, lockout }) => ({
      lockout,
      hosts: hosts
        .filter(({ atMs }) => atMs >= silence.forgetBeforeMs)
        .map((one) => (one.atMs < silence.silentBeforeMs ? { ...one, isSilent: true } : one)),
    }));
  if (status === undefined) return;
  const hosts = await changeHosts(rows, status.master, notes, (before) => applyStatus(before, status, nowMs));
  if (status.keys === undefined || status.lockout !== undefined) return;
  await noteKeys(rows, status.keys, { ...status, hosts }, notes);
  await noteRefusedKeys(rows, status.keys, status, notes.clock);
}

/** @returns the names of the master's hosts afterward */
async function changeHosts(
  rows: Rows,
  master: string,
  { clock: { incarnation }, nowMs }: Moment,
  change: (before: MasterHosts) => MasterHosts,
): Promise<string[]> {
  if ((await rows.getTick('masters', master)) === undefined) return [];
  const id = masterReportKey(master);
  const found = await rows.get('reports', id);
  const row = found?.incarnation === incarnation ? found : { id, incarnation, seenAtMs: nowMs };
  const after = change(readHosts(row));
  await rows.put('reports', { ...row, hosts: JSON.stringify(after) });
  return after.hosts.map(({ host }) => host);
}

function applyStatus({ hosts, lockout }: MasterHosts, status: Status, atMs: number): MasterHosts {
  const { host, summary } = status;
  if (status.lockout !== undefined) return { hosts, lockout: { host, cause: status.lockout, atMs } };
  const last = hosts.find((one) => one.host === host);
  const faults = summary && {
    configFault: summary.config_fault,
    keysFault: summary.keys_fault,
    causes: summary.causes,
  };
  const own = { ...last, ...faults, host, atMs, isSilent: false };
  return {
    hosts: [own, ...hosts.filter((one) => one !== last)].slice(0, MAX_HOSTS),
    lockout: lockout?.host === host ? undefined : lockout,
  };
}

/** Compares a page with every registered minion in its range, and writes only the differences. */
async function noteKeys(
  rows: Rows,
  page: KeyPage,
  { master, host, hosts }: { master: string; host: string; hosts: readonly string[] },
  { clock: { incarnation }, nowMs }: Moment,
): Promise<void> {
  const minions = await rows.find('minions', {
    where: { master, id: { above: page.after, upTo: page.up_to } },
  });
  const stored = await rows.getAll('minion_states', minions.map(minionCursor));
  const accepted = new Map(page.accepted.map((key) => [key.id, key]));
  const changed = minions.flatMap((minion) => {
    const found = stored.get(minionCursor(minion));
    const row = found?.incarnation === incarnation ? found : blankState(minion, incarnation, nowMs);
    const next = applyKey(row, accepted.get(minion.id), { host, hosts, nowMs });
    return next === row ? [] : next;
  });
  await rows.putAll('minion_states', changed);
}
