import { ColonnadeError, type FileScope, nameScope, type Plan } from '@colonnade/contracts';
import type { Value } from '@colonnade/value';
import type { Planned, Planning } from '../bulk/planned.ts';
import type { Subject } from './drift.ts';
import type { OwnedEstate } from './owned-estate.ts';

export type Problem = Plan['problems'][number];

/** A record that the files change. A side is undefined where the record does not exist. */
export type Difference = Subject & {
  line: number | undefined;
  planned: Planned;
  before: Value | undefined;
  after: Value | undefined;
  /** For a pillar: whether it is hidden, before and after. */
  hidden?: readonly [boolean, boolean];
};

/** What the parts of a comparison share, and add to. */
export type Comparison = {
  estate: OwnedEstate;
  planning: Planning;
  /** In the order in which the store must get them. */
  differences: Difference[];
  problems: Problem[];
  notes: string[];
};

/** Runs the comparison of one record. A refusal becomes a problem, so that the plan names all of them. */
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
