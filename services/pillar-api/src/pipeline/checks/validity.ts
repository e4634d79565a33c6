import { ColonnadeError, checkMergeOptions, hasOutline } from '@colonnade/contracts';
import { looksLikeDefinition } from '@colonnade/policies';
import {
  type ChangeEntryPoint,
  filterChangesByKind,
  type PillarRecordChange,
} from '../../estate/pipeline-types.ts';
import { checkPolicyDefinition } from '../../policies/check-definition.ts';
import { ENTRY_POINT_RULES, isCheckEnforced } from '../entry-points.ts';
import type { ChangeCheck, ChangeCheckDeps, CheckSubject } from './check.ts';
import { checkGrainReferences } from './grains.ts';
import { checkPillarRecipeLimit } from './recipes.ts';

export const validityCheck: ChangeCheck = {
  name: 'validity',
  finds: 'an invalid policy, merge option or reference to a grain',
  reads: 'records',
  async run(deps, subject) {
    for (const pillar of filterChangesByKind(subject.records, 'pillar')) {
      try {
        await checkValidity(deps, subject, pillar);
      } catch (cause) {
        if (subject.proposal === undefined || !(cause instanceof ColonnadeError) || cause.retryable)
          throw cause;
        // A constraint, such as the pillar's technique, has changed since it was proposed.
        const detail = `the proposed pillar ${pillar.after?.name} is invalid: ${cause.message}`;
        const advice = 'Close the proposal, and propose again';
        return [{ detail, error: new ColonnadeError(cause.code, `${detail}. ${advice}`, { cause }) }];
      }
    }
    return [];
  },
};

/** @throws ColonnadeError `value_invalid` | `unprocessable` */
async function checkValidity(
  { schemas }: ChangeCheckDeps,
  { door, actor, principal, findPillar }: CheckSubject,
  change: PillarRecordChange,
): Promise<void> {
  const { after } = change;
  if (after === undefined) return;
  checkMergeOptions(after);
  checkGrainReferences(after);
  if (isCheckEnforced(door, 'certificates')) checkPillarRecipeLimit(change);
  if (!shouldValidateAsPolicy(door, change)) return;
  const caller = principal?.rateKey ?? `user:${actor.name}`;
  await checkPolicyDefinition({ store: { findPillar }, schemas, caller }, after);
}

/**
 * Whether to validate a pillar as a policy definition. Pillars that predate policies may use the same names, and can
 * still be edited, restored and imported.
 */
function shouldValidateAsPolicy(
  entryPoint: ChangeEntryPoint,
  { before, after, isRestored }: PillarRecordChange,
): boolean {
  if (after === undefined || hasOutline(after.value)) return false;
  const isNewName = before?.name !== after.name;
  if (!isNewName && before.value === after.value) return false;
  if (!ENTRY_POINT_RULES[entryPoint].reservesPolicyNames || isRestored)
    return looksLikeDefinition(after.name, after.value);
  return isNewName || [before, after].some(({ value }) => looksLikeDefinition(after.name, value));
}
