import type { Plan } from '@colonnade/contracts';
import { describeMisfit } from '../effects/describe.ts';
import { findAllMisfits } from '../effects/effects.ts';
import type { FilesPlan, PlanParts } from './plan.ts';

const MAX_VIOLATION_NOTES = 100;

/** Adds notes about existing schema violations in the plan's scopes. These do not block the plan. */
export async function addExistingMisfits(
  { estate: { store }, references, schemas }: PlanParts,
  { report, estate }: FilesPlan,
  signal: AbortSignal,
): Promise<Plan> {
  if (estate.schemas.size === 0) return report;
  const violations = await findAllMisfits(store, references, ({ id }) => estate.schemas.has(id), {
    schemas,
    signal,
  });
  const notes = violations
    .slice(0, MAX_VIOLATION_NOTES)
    .map((violation) => `Existing problem: ${describeMisfit(violation)}.`);
  return { ...report, notes: [...notes, ...report.notes], misfits: violations };
}
