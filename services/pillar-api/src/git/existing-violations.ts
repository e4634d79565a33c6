import type { Plan } from '@colonnade/contracts';
import { describeSchemaViolation } from '../effects/describe.ts';
import { findAllSchemaViolations } from '../effects/effects.ts';
import type { FilesPlan, FilesPlanDeps } from './plan.ts';

const MAX_VIOLATION_NOTES = 100;

/** Adds notes about existing schema violations in the plan's scopes. These do not block the plan. */
export async function addExistingSchemaViolationNotes(
  { estate: { store }, references, schemas }: FilesPlanDeps,
  { report, estate }: FilesPlan,
  signal: AbortSignal,
): Promise<Plan> {
  if (estate.schemas.size === 0) return report;
  const violations = await findAllSchemaViolations(store, references, ({ id }) => estate.schemas.has(id), {
    schemas,
    signal,
  });
  const notes = violations
    .slice(0, MAX_VIOLATION_NOTES)
    .map((violation) => `Existing problem: ${describeSchemaViolation(violation)}.`);
  return { ...report, notes: [...notes, ...report.notes], misfits: violations };
}
