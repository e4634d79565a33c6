import type { HostSetup, LockoutCause, StatusSummary } from '@colonnade/contracts';
import type { MasterReportRow } from './reports.ts';

type Report = { hosts?: string | undefined };

/** The last verified report from one of the hosts that share a master's registration. */
export type MasterHostStatus = {
  host: string;
  atMs: number;
  /** Stored rather than derived from `atMs`, because time in which Colonnade could not listen doesn't count. */
  isSilent?: boolean;
  /** The report is from before the store was restored or copied, and the host has sent none since. */
  isRestored?: boolean | undefined;
  configFault?: string | undefined;
  keysFault?: string | undefined;
  causes?: StatusSummary['causes'];
  setup?: (HostSetup & { atMs: number }) | undefined;
};

export type MasterHosts = {
  /** Newest first. */
  hosts: MasterHostStatus[];
  /** The last report that could not be verified. */
  lockout?: { host: string; cause: LockoutCause; atMs: number } | undefined;
};

export function parseMasterHosts(report: Report | undefined): MasterHosts {
  return report?.hosts === undefined ? { hosts: [] } : JSON.parse(report.hosts);
}

/**
 * Returns what a master's row says in this incarnation. Of an earlier one, only the hosts and their addresses for Redis
 * count, so that a master that doesn't find the restored installation is missed.
 */
export function carryOverMasterReport(
  row: MasterReportRow | undefined,
  incarnation: string,
): MasterReportRow | undefined {
  if (row === undefined || row.incarnation === incarnation) return row;
  const hosts = parseMasterHosts(row).hosts.map(
    ({ host, atMs, setup }): MasterHostStatus => ({
      host,
      atMs,
      isRestored: true,
      setup: setup && { ...setup, findings: [], inventory_grains: undefined },
    }),
  );
  return hosts.length === 0 ? undefined : { id: row.id, incarnation, hosts: JSON.stringify({ hosts }) };
}

/** Returns the custom grains that every sending host of a master reports, or undefined if none has said. */
export function listReportedGrains(report: Report | undefined): string[] | undefined {
  const lists = parseMasterHosts(report).hosts.flatMap(({ setup, isSilent }) =>
    isSilent || setup?.inventory_grains === undefined ? [] : [setup.inventory_grains],
  );
  return lists[0]?.filter((name) => lists.every((list) => list.includes(name)));
}
