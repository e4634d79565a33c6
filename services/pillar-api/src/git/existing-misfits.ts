import type { Plan } from '@colonnade/contracts';
import { describeMisfit } from '../effects/describe.ts';
import { findAllMisfits } from '../effects/effects.ts';
import type { FilesPlan, PlanParts } from './plan.ts';

const MISFITS_NOTED = 100;

/** Adds notes about existing schema violations in the plan's scopes. These do not block the plan. */
export async function addExistingMisfits(
  { estate: { store }, references, schemas }: PlanParts,
  { report, estate }: FilesPlan,
  signal: AbortSignal,
): Promise<Plan> {
  if (estate.schemas.size === 0) return report;
  const misfits = await findAllMisfits(store, references, ({ id }) => estate.schemas.has(id), {
    schemas,
    signal,
  });
  const notes = misfits
    .slice(0, MISFITS_NOTED)
    .map((misfit) => `Existing problem: ${describeMisfit(misfit)}.`);
  return { ...report, notes: [...notes, ...report.notes], misfits };
}
