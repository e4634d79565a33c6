import { type MinionStateName, toIsoTime } from '@colonnade/contracts';
import { type EstateStore, isFromEarlierIncarnation, type MinionStateFilter } from '@colonnade/estate-store';
import type { FleetEvidence, MinionSample, UnknownStatesReason } from '@colonnade/health';
import type { MinionCountsByMaster } from '../minions/counts.ts';
import { recordMinionEvidence } from '../minions/states/record.ts';
import { findMasterSilentSinceMs } from '../minions/states/silence.ts';
import { toDisplayState } from '../minions/states/view.ts';

const SAMPLE_ROWS = 20;

/** Counts the minions in each state, from indexes alone. @throws ColonnadeError `unavailable` */
export async function readMinionStateSummary(
  store: EstateStore,
  { clock, counts: sizes }: MinionCountsByMaster,
  gap: UnknownStatesReason | undefined,
  nowMs = Date.now(),
): Promise<FleetEvidence> {
  const { incarnation, tick } = clock;
  const sample = (filter: MinionStateFilter) => readSample(store, incarnation, filter);
  const masters = [...sizes.keys()];
  const total = [...sizes.values()].reduce((sum, size) => sum + size, 0);
  const [reports, states] = await Promise.all([
    store.getMasterReports(incarnation, masters),
    countStates(store, incarnation, total, gap !== undefined),
  ]);
  const silentMasters = masters.filter(
    (_, index) => findMasterSilentSinceMs(reports[index], nowMs) !== undefined,
  );
  for (const master of silentMasters) {
    const count = await store.countMinionStates(incarnation, { state: 'current', master });
    const unconfirmedCount = Math.min(count, states.current);
    states.current -= unconfirmedCount;
    states.unknown += unconfirmedCount;
  }
  const liveMasters = (await store.listMasters()).filter(({ serve }) => serve === 'live').map(({ id }) => id);
  const servedMs = reports.reduce((last, report) => Math.max(last, report?.servedAtMs ?? 0), 0);
  const counts = { ...states, last_served_at: servedMs === 0 ? null : toIsoTime(servedMs) };
  return {
    nowMs,
    incarnation,
    tick,
    isRestored: isFromEarlierIncarnation({ tick: 0 }, clock),
    masters,
    silentMasters,
    liveMasters,
    sizes,
    reports,
    counts,
    gap,
    sample,
  };
}

async function countStates(store: EstateStore, incarnation: string, total: number, hasGap: boolean) {
  const counts: Record<MinionStateName, number> = {
    current: 0,
    behind: 0,
    failed: 0,
    rejected: 0,
    unknown: 0,
  };
  const knownStates = (['current', 'behind', 'failed', 'rejected'] as const).filter(
    (state) => toDisplayState(state, hasGap) === state,
  );
  const stateCounts = await Promise.all(
    knownStates.map((state) => store.countMinionStates(incarnation, { state })),
  );
  for (const [index, state] of knownStates.entries()) counts[state] = stateCounts[index] ?? 0;
  counts.unknown = Math.max(
    0,
    stateCounts.reduce((rest, count) => rest - count, total),
  );
  return counts;
}

async function readSample(
  store: EstateStore,
  incarnation: string,
  filter: MinionStateFilter,
): Promise<MinionSample> {
  const candidates = await store.findMinionStates(incarnation, filter, SAMPLE_ROWS);
  const minions = await Promise.all(candidates.map(({ master, id }) => store.getMinion(master, id)));
  const orphanedRows = candidates.filter((_, index) => minions[index] === undefined);
  if (orphanedRows.length > 0) await recordMinionEvidence(store, { doubted: orphanedRows });
  const rows = candidates.filter((row) => !orphanedRows.includes(row));
  return {
    rows,
    count: candidates.length < SAMPLE_ROWS ? rows.length : await store.countMinionStates(incarnation, filter),
  };
}
