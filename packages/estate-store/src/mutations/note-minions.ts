import type { MinionOutcome, MinionVerdict } from '@colonnade/contracts';
import { readChangeTicks } from '../reads/change-ticks.ts';
import { GENERATIONS_KEY, type MinionStateRow, masterReportKey } from '../records/minion-states.ts';
import type { Rows } from '../records/rows.ts';
import type { Clock } from '../records/traces.ts';
import { applyOutcome, applyVerdict, blankState } from '../rules/minion-state.ts';
import { minionCursor } from '../rules/page.ts';
import { type CredentialNote, noteCredentials } from './note-credentials.ts';
import { noteRefused } from './note-refused.ts';
import { noteStatus, type StatusNotes } from './note-status.ts';

/** Evidence about minions. An unregistered master is ignored, and of an unregistered minion only a failure is kept. */
export type MinionNotes = StatusNotes & {
  /** The estate's current clock. */
  clock: Clock;
  nowMs: number;
  outcomes?: readonly MinionOutcome[];
  /** Masters that were seen. `servedAtMs` is when one last got a pillar. */
  masters?: readonly { id: string; servedAtMs?: number }[];
  credentials?: readonly CredentialNote[];
  /** See `estateNoteVerdicts`. */
  generation?: { id: string; verdicts: readonly MinionVerdict[]; end?: { follows?: string } };
  /** Minions whose rows are removed if they are no longer registered. An earlier release leaves such rows behind. */
  doubted?: readonly { master: string; id: string }[];
};

/** Stores evidence in the caller's transaction, with the same few queries for any number of minions. */
export async function noteMinions(rows: Rows, evidence: MinionNotes): Promise<void> {
  await recordStates(rows, evidence);
  await recordMasters(rows, evidence);
  await noteStatus(rows, evidence);
  await recordGenerationEnd(rows, evidence);
  await noteCredentials(rows, evidence);
}

async function recordStates(rows: Rows, evidence: MinionNotes): Promise<void> {
  const { clock, nowMs, outcomes = [], generation, doubted = [] } = evidence;
  const { incarnation, tick } = clock;
  const minions = [...outcomes, ...(generation?.verdicts ?? []), ...doubted];
  const registered = await rows.keepKnown('minions', minions.map(minionCursor));
  const stored = await rows.getAll('minion_states', [...registered]);
  const changed = new Map<string, MinionStateRow>();
  const updateState = (
    { master, id }: MinionVerdict | MinionOutcome,
    update: (row: MinionStateRow) => MinionStateRow,
  ) => {
    const key = minionCursor({ master, id });
    if (!registered.has(key)) return;
    const existing = changed.get(key) ?? stored.get(key);
    const isKnown = existing?.incarnation === incarnation;
    changed.set(key, update(isKnown ? existing : blankState({ master, id }, incarnation, nowMs)));
  };
  for (const outcome of outcomes) updateState(outcome, (row) => applyOutcome(row, outcome, { tick, nowMs }));
  if (generation !== undefined) {
    const findTick = await readChangeTicks(
      rows,
      generation.verdicts.flatMap(({ compiled }) => compiled?.clock ?? []),
    );
    for (const verdict of generation.verdicts)
      updateState(verdict, (row) => applyVerdict(row, verdict, generation.id, findTick));
  }
  await noteRefused(rows, evidence, registered);
  await rows.putAll('minion_states', [...changed.values()]);
  for (const key of doubted.map(minionCursor))
    if (!registered.has(key)) await rows.delete('minion_states', key);
}

async function recordMasters(rows: Rows, { clock: { incarnation }, nowMs, masters = [] }: MinionNotes) {
  const registered = await rows.keepKnown(
    'masters',
    masters.map(({ id }) => id),
  );
  const stored = await rows.getAll('reports', [...registered].map(masterReportKey));
  const changed = masters.flatMap(({ id: master, servedAtMs: atMs }) => {
    if (!registered.has(master)) return [];
    const id = masterReportKey(master);
    const existing = stored.get(id);
    const row = existing?.incarnation === incarnation ? existing : { id, incarnation, seenAtMs: nowMs };
    return atMs === undefined
      ? row
      : { ...row, servedAtMs: Math.min(Math.max(atMs, row.servedAtMs ?? 0), nowMs) };
  });
  await rows.putAll('reports', changed);
}

/** After a lost report, only a generation of all minions completes the evidence again. */
async function recordGenerationEnd(rows: Rows, { clock: { incarnation }, generation }: MinionNotes) {
  if (generation?.end === undefined) return;
  const { follows } = generation.end;
  const last = await rows.get('reports', GENERATIONS_KEY);
  const lastGeneration = (last?.incarnation === incarnation && last.generation) || '';
  if (follows !== undefined && lastGeneration < follows) return;
  await rows.put('reports', { id: GENERATIONS_KEY, incarnation, generation: generation.id });
}
