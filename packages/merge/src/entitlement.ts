import { isLiveTask, isServiceMember, minionEnv, parseEnv } from '@colonnade/contracts';
import type { MasterRecord, MinionRecord, TaskRecord } from '@colonnade/contracts/records';
import { BASE_ENV, listServiceScopes } from './scopes.ts';
import type { CollectionTree } from './tree.ts';

export const PILLARENV_POLICIES = ['entitled', 'trust'] as const;
/** `trust` allows any requested environment, as Salt.Box does. */
export type PillarenvPolicy = (typeof PILLARENV_POLICIES)[number];

/** The requesting minion and what the estate knows about it. */
export type PillarRequester = {
  master: Pick<MasterRecord, 'envs'>;
  minion: Pick<MinionRecord, 'master' | 'id' | 'collections'>;
  tree: CollectionTree;
  task(id: string): TaskRecord | undefined;
  /** Milliseconds since the epoch. */
  nowMs: number;
};

/**
 * Returns the first environment that the minion may not read, or undefined if all are allowed. Minions choose their own
 * pillarenv, so a compromised one can ask for anything. It gets only what is known to be meant for it.
 */
export function findForbiddenEnv(
  envs: readonly string[],
  requester: PillarRequester,
  policy: PillarenvPolicy,
): string | undefined {
  if (policy === 'trust') return undefined;
  const branches = collectBranches(requester);
  return envs.find((env) => !isEntitled(env, requester, branches));
}

/** Returns a function that tells whether any request of the minion can merge a scope. */
export function createScopeFilter(
  requester: PillarRequester,
  policy: PillarenvPolicy,
): (pillarenv: string) => boolean {
  if (isServiceMember(requester.minion)) {
    const scopes = new Set(listServiceScopes(requester.minion, requester.tree));
    return (pillarenv) => scopes.has(pillarenv);
  }
  if (policy === 'trust') return () => true;
  const ownScope = minionEnv(requester.minion.id, requester.minion.master);
  const branches = collectBranches(requester);
  return (pillarenv) => pillarenv === ownScope || isEntitled(pillarenv, requester, branches);
}

function collectBranches({ minion, tree }: PillarRequester): Set<string> {
  return new Set(minion.collections.flatMap((id) => tree.branch(id)));
}

function isEntitled(env: string, requester: PillarRequester, branches: ReadonlySet<string>): boolean {
  const { master, tree } = requester;
  const parsed = parseEnv(env);
  switch (parsed.kind) {
    case 'plain':
      return env === BASE_ENV || master.envs.includes(env);
    case 'collection':
      return (
        branches.has(parsed.collectionId) && isOwner(parsed.userSub, tree.get(parsed.collectionId)?.owner)
      );
    case 'task':
      return isForMinion(requester.task(parsed.taskId), requester, branches);
    case 'minion':
    case 'task_tpl':
    case 'other':
      // A minion's own scope is included with `base` and can't be requested by name.
      return false;
  }
}

/** Whether a task is active and targets the minion or one of its collections. */
function isForMinion(
  task: TaskRecord | undefined,
  { minion, nowMs }: PillarRequester,
  branches: ReadonlySet<string>,
): boolean {
  if (task === undefined || !isLiveTask(task, nowMs)) return false;
  return (
    task.minions.some(({ master, id }) => master === minion.master && id === minion.id) ||
    task.collections.some((id) => branches.has(id))
  );
}

/**
 * Whether the user in a collection's environment is its owner. An environment without a user also passes, because it
 * refers to old-format records, which can't belong to another tree.
 */
function isOwner(userSub: string | undefined, owner: string | undefined): boolean {
  return userSub === undefined || userSub === owner;
}
