import type { Rights, Teams } from '@colonnade/contracts';
import type { EstateStore, TaskTargets } from '@colonnade/estate-store';

/**
 * A request's permissions, and a count of the checks that its handler has made. See `assertScopeChecked` in
 * http/route.ts.
 */
export type CallerAccess = Rights & {
  /** Set if the caller can only send the inventories of this master's minions. */
  inventoriesOf?: string | undefined;
  /** The number of scope checks made during this request. */
  checks: { count: number };
  tree: Tree;
  /** All teams, including those in which the caller has no role. */
  declaredTeams?: Teams;
  /** The targets of the tasks that the request creates. */
  newTasks?: ReadonlyMap<string, TaskTargets>;
};

type Tree = Pick<EstateStore, 'getBranch' | 'listCollections' | 'getTask' | 'readStates'>;
