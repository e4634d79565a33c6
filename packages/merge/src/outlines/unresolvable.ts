import { ColonnadeError, isExportStopPillarName, LIMITS } from '@colonnade/contracts';
import { describeFieldPath, type PathStep } from '@colonnade/value/outline';

/** Describes a marker that cannot be resolved. It contains paths, never values. */
export type MarkerProblem = {
  name: string;
  path: readonly PathStep[];
  reason: string;
  /** True if the minion's own value hasn't been generated yet. */
  lacksGenerated: boolean;
  lacksGrain?: boolean;
};

export function toResolveError({ name, path, reason, lacksGrain }: MarkerProblem): ColonnadeError {
  return new ColonnadeError(
    'value_invalid',
    isExportStopPillarName(name) ? reason : `${describeFieldPath(path, name)}: ${reason}`,
    lacksGrain ? { reason: 'missing_grain' } : {},
  );
}

/** Doesn't extend Error, because capturing a stack trace would cost more than resolving. */
export class Unresolvable {
  readonly reason: string;
  readonly lacksGenerated: boolean;

  constructor(reason: string, lacksGenerated = false) {
    this.reason = reason;
    this.lacksGenerated = lacksGenerated;
  }
}

export class MissingGrain extends Unresolvable {
  readonly lacksGrain = true;
}

export const CHAIN_TOO_LONG_REASON = `more than ${LIMITS.referenceChain} references are chained together`;
export const TOO_LARGE_REASON = `references add more than ${LIMITS.referenceBytes} bytes to the minion's pillar`;
export const TOO_DEEP_REASON = `references nest it deeper than ${LIMITS.valueDepth} levels`;
export const CYCLE_REASON = 'its references form a cycle';
export const GRAIN_CONTROLS_SALT_REASON =
  'it contains a grain, and minions must not be able to choose values that control Salt';

/**
 * Whether a problem is a cycle or an exceeded limit. Unlike a missing target, these can't be fixed by adding a pillar.
 */
export function isCycleOrOverLimit({ reason }: Pick<MarkerProblem, 'reason'>): boolean {
  return [CYCLE_REASON, CHAIN_TOO_LONG_REASON, TOO_LARGE_REASON, TOO_DEEP_REASON].includes(reason);
}
