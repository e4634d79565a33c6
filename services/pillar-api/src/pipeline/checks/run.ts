import type { MergeWarning } from '@colonnade/contracts';
import type { Fault, Outcome } from '../../estate/pipeline-types.ts';
import { type Verdicts, verdictsOf } from '../doors.ts';
import type { Check, CheckParts, Subject } from './check.ts';
import { CHECKS } from './list.ts';

export type Found = Pick<Outcome, 'faults' | 'warnings'>;

/** Runs the checks of one step in order, and sorts their findings by the door's verdicts. */
export async function runChecks(
  deps: CheckParts,
  step: Check['reads'],
  subject: Subject,
  verdicts: Verdicts = verdictsOf(subject.door, subject.actor),
): Promise<Found> {
  const [problems, warnings]: [Fault[], MergeWarning[]] = [[], []];
  for (const { name: check, reads, run } of CHECKS) {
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
export function requirePassed({ faults }: Found): void {
  const refusal = faults.find(({ isRefused }) => isRefused);
  if (refusal !== undefined) throw refusal.error;
}
