import type { Random } from '@colonnade/test-support/random';
import type { Estate } from '../estate.ts';
import type { Request, Response } from '../http.ts';
import type { Proposal, Run, Step } from '../run.ts';
import type { User } from '../users.ts';

export type Chooser = Random & {
  run: Run;
  estate: Estate;
  /** Returns a string that no other step uses. */
  unique(prefix: string): string;
  /** Like `pick`, but gives up on the operation if the list is empty. */
  one<T>(list: readonly T[]): T;
};

/** A step whose user and way are still to be chosen. */
export type Draft = Pick<Step, 'kind' | 'args'>;

/** A server's answer about a change that turns `before` into `after`. */
export type Report = { user: User; source: string; body: Response['body']; before: Estate; after: Estate };

/** The invariants read these after the step. */
export type Evidence = {
  reports: Report[];
  /** Set if the step applied a proposal. */
  applied?: Proposal;
};

export type Performer = {
  run: Run;
  step: Step;
  /** The model's estate if the step succeeds. */
  after: Estate;
  evidence: Evidence;
  /** Sends the step's write, as its user and in its way. */
  write(request: Request): Promise<Response>;
  /** Sends any other request as the step's user. */
  read(request: Request): Promise<Response>;
};

export type Operation<Args extends object = object> = {
  /** The write operations of the API that it sends. */
  routes: readonly string[];
  /** Its share of the steps, relative to the others. */
  weight: number;
  /** Chooses arguments that will probably be accepted. */
  choose(chooser: Chooser): Args;
  /** The steps that a user would take first. */
  prepare?(args: Args, chooser: Chooser): Draft[];
  /** The users who are likely to succeed. By default, those who may edit the records that change. */
  users?(args: Args, run: Run): readonly User[];
  /** Changes a copy of the model's estate as the manual says. The server alone decides whether the step succeeds. */
  change?(estate: Estate, args: Args, context: { run: Run; n: number }): void;
  /** Whether the server must refuse the step if it breaks a minion's pillar, unless it is forced. */
  checksReferences?: true;
  perform(args: Args, performer: Performer): Promise<Response>;
};

export const defineOperation = <Args extends object>(operation: Operation<Args>): Operation => operation;

export const IF_MATCH = { 'if-match': '*' };
export const ifExists = (exists: unknown): Record<string, string> =>
  exists ? IF_MATCH : { 'if-none-match': '*' };
export const ADMIN_ONLY = (): User[] => ['admin'];
