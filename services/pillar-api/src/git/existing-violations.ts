import { collectionEnv, type Plan } from '@colonnade/contracts';
import { describeSchemaViolation } from '../effects/describe.ts';
import { findAllSchemaViolations } from '../effects/effects.ts';
import { isTeamViewer } from '../minions/merge-access.ts';
import { listOwnedIds } from './ownership.ts';
import type { FilesPlan, FilesPlanDeps, FilesPlanOptions } from './plan.ts';

const MAX_VIOLATION_NOTES = 100;

/** Adds notes about existing schema violations in the plan's scopes. These do not block the plan. */
export async function addExistingSchemaViolationNotes(
  { estate: { store }, references, schemas }: FilesPlanDeps,
  { report, estate }: FilesPlan,
  { signal, principal: { access } }: Pick<FilesPlanOptions, 'signal' | 'principal'>,
): Promise<Plan> {
  if (estate.schemas.size === 0) return report;
  const violations = await findAllSchemaViolations(store, references, ({ id }) => estate.schemas.has(id), {
    schemas,
    signal,
    // A team's schemas belong to its collections, so only their members have to be read.
    within: estate.isForTeam
      ? listOwnedIds(estate.owns, 'collection').map((id) =>
          collectionEnv(id, estate.collections.get(id)?.owner),
        )
      : undefined,
    viewer: isTeamViewer(access) ? access : undefined,
  });
  const notes = violations
    .slice(0, MAX_VIOLATION_NOTES)
    .map((violation) => `Existing problem: ${describeSchemaViolation(violation)}.`);
  return { ...report, notes: [...notes, ...report.notes], misfits: violations };
}
