import type { MergeWarning } from '@colonnade/contracts';
import type { ChangeEvaluation, ChangeProblem } from '../../estate/pipeline-types.ts';
import { type CheckEnforcementLevels, getCheckEnforcementLevels } from '../entry-points.ts';
import { CHANGE_CHECKS } from './all-checks.ts';
import type { ChangeCheck, ChangeCheckDeps, CheckSubject } from './check.ts';

export type CheckResults = Pick<ChangeEvaluation, 'faults' | 'warnings'>;

/** Runs the checks of one step in order, and sorts their findings by the entry point's verdicts. */
export async function runChangeChecks(
  deps: ChangeCheckDeps,
  step: ChangeCheck['reads'],
  subject: CheckSubject,
  verdicts: CheckEnforcementLevels = getCheckEnforcementLevels(subject.door, subject.actor),
): Promise<CheckResults> {
  const problems: ChangeProblem[] = [];
  const warnings: MergeWarning[] = [];
  for (const { name: check, reads, run } of CHANGE_CHECKS) {
    const verdict = verdicts[check] ?? 'refuse';
    if (reads !== step || verdict === 'skip' || (verdict === 'report' && !subject.showsEffects)) continue;
    for (const { detail, error, pillarenv = '', name = '' } of await run(deps, subject)) {
      if (error === undefined || verdict === 'warn') warnings.push({ pillarenv, name, detail });
      else problems.push({ check, isRefused: verdict === 'refuse', detail, error });
    }
  }
  return { faults: problems, warnings };
}

/** @throws ColonnadeError the first refusal */
export function assertChecksPassed({ faults }: CheckResults): void {
  const refusal = faults.find(({ isRefused }) => isRefused);
  if (refusal !== undefined) throw refusal.error;
}
