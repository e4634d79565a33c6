import type { MinionFailureKind, MinionStateName } from '@colonnade/contracts';
import { carryOverMasterReport } from '../records/master-hosts.ts';
import type { MinionStateRow } from '../records/minion-states.ts';
import {
  credentialUsageKey,
  GENERATIONS_REPORT_KEY,
  masterReportKey,
  parseRefusedMinions,
  refusedMinionsKey,
} from '../records/reports.ts';
import type { RangeCondition, Where } from '../records/rows.ts';
import { toMinionKey } from '../rules/page.ts';
import type { ReadRunner } from './records.ts';
import { type ReportKey, readReport, readReports } from './reports.ts';

/** The selections that have an index. */
export type MinionStateFilter =
  | { state: MinionStateName; master?: string; id?: RangeCondition; changedGeneration?: string }
  | { rekeyedAtMs: { from: number } }
  | { fault: MinionFailureKind; sinceMs: number }
  | { isRejected: true };

export type MinionStateReads = ReturnType<typeof createMinionStateReads>;

/** Reads the evidence about minions. Every read ignores the rows of other incarnations, except for a master's hosts. */
export function createMinionStateReads(read: ReadRunner) {
  const matchIncarnation = <R extends { incarnation: string }>(row: R | undefined, incarnation: string) =>
    row?.incarnation === incarnation ? row : undefined;
  const getReports = <K extends ReportKey>(incarnation: string, keys: readonly K[]) =>
    read(async (rows) => {
      const reports = await readReports(rows, keys);
      return keys.map((key) => matchIncarnation(reports.get(key), incarnation));
    });
  return {
    /** Returns the row of each minion, in the same order. */
    getMinionStates: (incarnation: string, minions: readonly { master: string; id: string }[]) =>
      read(async (rows): Promise<(MinionStateRow | undefined)[]> => {
        const keys = minions.map(toMinionKey);
        const states = await rows.getAll('minion_states', keys);
        return keys.map((key) => matchIncarnation(states.get(key), incarnation));
      }),
    countMinionStates: (incarnation: string, filter: MinionStateFilter) =>
      read((rows) => rows.count('minion_states', toWhere(incarnation, filter))),
    findMinionStates: (incarnation: string, filter: MinionStateFilter, limit: number) =>
      read((rows) => rows.find('minion_states', { where: toWhere(incarnation, filter), limit })),
    /** Returns the report of each master, in the same order. */
    getMasterReports: (incarnation: string, masters: readonly string[]) =>
      read(async (rows) => {
        const keys = masters.map(masterReportKey);
        const reports = await readReports(rows, keys);
        return keys.map((key) => carryOverMasterReport(reports.get(key), incarnation));
      }),
    /** Returns the latest failures of a master's unregistered minions. Some may have been registered since. */
    getRefusedMinions: (incarnation: string, master: string) =>
      read(async (rows) =>
        parseRefusedMinions(await readReport(rows, refusedMinionsKey(master)), incarnation),
      ),
    /** Returns the evidence about each token or enrollment, in the same order. */
    getCredentials: (incarnation: string, ids: readonly string[]) =>
      getReports(incarnation, ids.map(credentialUsageKey)),
    /** Returns the last generation up to which no report is missing. */
    getReportedGeneration: (incarnation: string) =>
      read(
        async (rows) =>
          matchIncarnation(await readReport(rows, GENERATIONS_REPORT_KEY), incarnation)?.generation,
      ),
  };
}

function toWhere(incarnation: string, filter: MinionStateFilter): Where {
  if (!('fault' in filter)) return { incarnation, ...filter };
  return { incarnation, state: 'failed', fault: filter.fault, failedAtMs: { from: filter.sinceMs } };
}
