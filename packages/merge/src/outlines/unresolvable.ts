import { ColonnadeError, isStopName, LIMITS } from '@colonnade/contracts';
import { describeFieldPath, type PathStep } from '@colonnade/value/outline';

/** Describes a marker that cannot be resolved. It contains paths, never values. */
export type MarkerProblem = {
  name: string;
  path: readonly PathStep[];
  reason: string;
  /** True if the minion's own value hasn't been generated yet. */
  lacksGenerated: boolean;
};

export function toResolveError({ name, path, reason }: MarkerProblem): ColonnadeError {
  return new ColonnadeError(
    'value_invalid',
    isStopName(name) ? reason : `${describeFieldPath(path, name)}: ${reason}`,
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

export const TOO_LONG = `more than ${LIMITS.referenceChain} references are chained together`;
export const TOO_LARGE = `references add more than ${LIMITS.referenceBytes} bytes to the minion's pillar`;
export const TOO_DEEP = `references nest it deeper than ${LIMITS.valueDepth} levels`;
export const CYCLE = 'its references form a cycle';
export const CONTROLS_SALT =
  'it contains a grain, and minions must not be able to choose values that control Salt';

/**
 * Whether a problem is a cycle or an exceeded limit. Unlike a missing target, these can't be fixed by adding a pillar.
 */
export function isCycleOrOverLimit({ reason }: Pick<MarkerProblem, 'reason'>): boolean {
  return [CYCLE, TOO_LONG, TOO_LARGE, TOO_DEEP].includes(reason);
}
