import { ColonnadeError, type FileScope, nameScope, type Plan } from '@colonnade/contracts';
import type { Value } from '@colonnade/value';
import type { Planned, Planning } from '../bulk/planned.ts';
import type { Subject } from './drift.ts';
import type { OwnedEstate } from './owned-estate.ts';

export type Problem = Plan['problems'][number];

/** A record that the files change. `before` is undefined for a new record, and `after` for a deleted one. */
export type Difference = Subject & {
  line: number | undefined;
  planned: Planned;
  before: Value | undefined;
  after: Value | undefined;
  /** For a pillar: whether it is hidden, before and after. */
  hidden?: readonly [boolean, boolean];
};

/** The state that the steps of a comparison share and add to. */
export type Comparison = {
  estate: OwnedEstate;
  planning: Planning;
  /** Listed in the order that the store must apply them. */
  differences: Difference[];
  problems: Problem[];
  notes: string[];
};

/** Compares one record. A rejection is recorded as a problem rather than thrown, so that the plan can list them all. */
export async function attempt(
  { problems }: Comparison,
  { line, scope }: { line?: number | undefined; scope: FileScope },
  compare: () => Promise<void> | void,
): Promise<void> {
  try {
    await compare();
  } catch (thrown) {
    if (!(thrown instanceof ColonnadeError) || thrown.retryable || thrown.code === 'internal') throw thrown;
    const detail = `${nameScope(scope)}: ${thrown.message}`;
    problems.push({ code: thrown.code === 'forbidden' ? 'forbidden' : 'invalid', line, detail });
  }
}

export function invalid(why: string): ColonnadeError {
  return new ColonnadeError('unprocessable', why);
}

export function notOwned(what = 'this scope'): ColonnadeError {
  return invalid(`${what} does not belong to the repository; "colonnade repository get" shows its scopes`);
}
