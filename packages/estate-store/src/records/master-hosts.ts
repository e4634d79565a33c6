import type { HostSetup, LockoutCause, StatusSummary } from '@colonnade/contracts';

type Report = { hosts?: string | undefined };

/** The last verified report from one of the hosts that share a master's registration. */
export type MasterHostStatus = {
  host: string;
  atMs: number;
  /** Stored rather than derived from `atMs`, because time in which Colonnade could not listen doesn't count. */
  isSilent?: boolean;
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

/** Returns the custom grains that every sending host of a master reports, or undefined if none has said. */
export function listReportedGrains(report: Report | undefined): string[] | undefined {
  const lists = parseMasterHosts(report).hosts.flatMap(({ setup, isSilent }) =>
    isSilent || setup?.inventory_grains === undefined ? [] : [setup.inventory_grains],
  );
  return lists[0]?.filter((name) => lists.every((list) => list.includes(name)));
}
