import type { MinionGenerationVerdict, MinionRequestOutcome } from '@colonnade/contracts';
import { loadMinionChangeTickLookup } from '../reads/change-ticks.ts';
import { readReport, readReports } from '../reads/reports.ts';
import type { Clock } from '../records/bookkeeping.ts';
import { carryOverMasterReport } from '../records/master-hosts.ts';
import type { MinionStateRow } from '../records/minion-states.ts';
import { GENERATIONS_REPORT_KEY, masterReportKey } from '../records/reports.ts';
import type { RowStore } from '../records/rows.ts';
import {
  applyGenerationVerdict,
  applyPillarRequestOutcome,
  buildInitialMinionState,
} from '../rules/minion-state.ts';
import { toMinionKey } from '../rules/page.ts';
import { type CredentialUsageUpdate, recordCredentialUsage } from './record-credential-usage.ts';
import { type MasterStatusUpdate, recordMasterStatus } from './record-master-status.ts';
import { recordRefusedMinions } from './record-refused-minions.ts';
import { recordSecretUses, type SecretUseEvidence } from './record-secret-uses.ts';

/** Evidence about minions. An unregistered master is ignored, and of an unregistered minion only a failure is kept. */
export type MinionEvidence = MasterStatusUpdate &
  SecretUseEvidence & {
    /** The estate's current clock. */
    clock: Clock;
    nowMs: number;
    outcomes?: readonly MinionRequestOutcome[];
    /** Masters that were seen. `servedAtMs` is when one last got a pillar. */
    masters?: readonly { id: string; servedAtMs?: number }[];
    credentials?: readonly CredentialUsageUpdate[];
    /** See `estateRecordGenerationVerdicts`. */
    generation?: { id: string; verdicts: readonly MinionGenerationVerdict[]; end?: { follows?: string } };
    /** Minions whose rows are removed if they are no longer registered. */
    doubted?: readonly { master: string; id: string }[];
  };

/** Stores evidence in the caller's transaction, with the same few queries for any number of minions. */
export async function recordMinionEvidence(rows: RowStore, evidence: MinionEvidence): Promise<void> {
  await recordStates(rows, evidence);
  await recordMasters(rows, evidence);
  await recordMasterStatus(rows, evidence);
  await recordGenerationEnd(rows, evidence);
  await recordCredentialUsage(rows, evidence);
  await recordSecretUses(rows, evidence);
}

async function recordStates(rows: RowStore, evidence: MinionEvidence): Promise<void> {
  const { clock, nowMs, outcomes = [], generation, doubted = [] } = evidence;
  const { incarnation, tick } = clock;
  const minions = [...outcomes, ...(generation?.verdicts ?? []), ...doubted];
  const registered = await rows.filterExistingKeys('minions', minions.map(toMinionKey));
  const stored = await rows.getAll('minion_states', [...registered]);
  const changed = new Map<string, MinionStateRow>();
  const updateState = (
    { master, id }: MinionGenerationVerdict | MinionRequestOutcome,
    update: (row: MinionStateRow) => MinionStateRow,
  ) => {
    const key = toMinionKey({ master, id });
    if (!registered.has(key)) return;
    const existing = changed.get(key) ?? stored.get(key);
    const isKnown = existing?.incarnation === incarnation;
    changed.set(
      key,
      update(isKnown ? existing : buildInitialMinionState({ master, id }, incarnation, nowMs)),
    );
  };
  for (const outcome of outcomes) {
    // Registering a minion clears this refusal, even if its report arrives afterward.
    if ('fault' in outcome && outcome.code === 'unknown_minion') continue;
    updateState(outcome, (row) => applyPillarRequestOutcome(row, outcome, { tick, nowMs }));
  }
  if (generation !== undefined) {
    const findTick = await loadMinionChangeTickLookup(
      rows,
      generation.verdicts.flatMap(({ master, id, compiled }) =>
        compiled ? { master, id, clock: compiled.clock } : [],
      ),
    );
    for (const verdict of generation.verdicts)
      updateState(verdict, (row) => applyGenerationVerdict(row, verdict, generation.id, findTick));
  }
  await recordRefusedMinions(rows, evidence, registered);
  await rows.putAll('minion_states', [...changed.values()]);
  for (const key of doubted.map(toMinionKey))
    if (!registered.has(key)) await rows.delete('minion_states', key);
}

async function recordMasters(
  rows: RowStore,
  { clock: { incarnation }, nowMs, masters = [] }: MinionEvidence,
) {
  const registered = await rows.filterExistingKeys(
    'masters',
    masters.map(({ id }) => id),
  );
  const stored = await readReports(rows, [...registered].map(masterReportKey));
  const changed = masters.flatMap(({ id: master, servedAtMs: atMs }) => {
    if (!registered.has(master)) return [];
    const id = masterReportKey(master);
    const existing = stored.get(id);
    const row = { id, incarnation, seenAtMs: nowMs, ...carryOverMasterReport(existing, incarnation) };
    return atMs === undefined
      ? row
      : { ...row, servedAtMs: Math.min(Math.max(atMs, row.servedAtMs ?? 0), nowMs) };
  });
  await rows.putAll('reports', changed);
}

/** After a lost report, only a generation of all minions completes the evidence again. */
async function recordGenerationEnd(rows: RowStore, { clock: { incarnation }, generation }: MinionEvidence) {
  if (generation?.end === undefined) return;
  const { follows } = generation.end;
  const last = await readReport(rows, GENERATIONS_REPORT_KEY);
  const lastGeneration = (last?.incarnation === incarnation && last.generation) || '';
  if (follows !== undefined && lastGeneration < follows) return;
  await rows.put('reports', { id: GENERATIONS_REPORT_KEY, incarnation, generation: generation.id });
}
