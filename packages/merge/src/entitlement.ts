import { parseEnv } from '@colonnade/contracts';
import type { MasterRecord, MinionRecord, TaskRecord } from '@colonnade/estate-store';
import { isLiveTask } from '@colonnade/estate-store/task-rules';
import { BASE_ENV } from './scopes.ts';
import type { CollectionTree } from './tree.ts';

export const PILLARENV_POLICIES = ['entitled', 'trust'] as const;
/** `trust` reads any environment it is asked for, as Salt.Box does. */
export type PillarenvPolicy = (typeof PILLARENV_POLICIES)[number];

/** The minion that asks, and what the estate knows about it. */
export type Asker = {
  master: Pick<MasterRecord, 'envs'>;
  minion: Pick<MinionRecord, 'master' | 'id' | 'collections'>;
  tree: CollectionTree;
  task(id: string): TaskRecord | undefined;
  /** Milliseconds since the epoch. */
  nowMs: number;
};

/**
 * The first environment that this minion may not have, or undefined when it may have all. A minion
 * chooses its pillarenv itself, so a compromised minion can ask for anything. It gets only what is known to be meant for it.
 */
export function findForbiddenEnv(
  envs: readonly string[],
  asker: Asker,
  policy: PillarenvPolicy,
): string | undefined {
  if (policy === 'trust') return undefined;
  const branches = new Set(asker.minion.collections.flatMap((id) => asker.tree.branch(id)));
  return envs.find((env) => !isEntitled(env, asker, branches));
}

function isEntitled(env: string, asker: Asker, branches: ReadonlySet<string>): boolean {
  const { master, tree } = asker;
  const parsed = parseEnv(env);
  switch (parsed.kind) {
    case 'plain':
      return env === BASE_ENV || master.envs.includes(env);
    case 'collection':
      return (
        branches.has(parsed.collectionId) && isOwner(parsed.userSub, tree.get(parsed.collectionId)?.owner)
      );
    case 'task':
      return isForMinion(asker.task(parsed.taskId), asker, branches);
    case 'minion':
    case 'task_tpl':
    case 'other':
      // The minion's own scope comes with `base`, and never by its name.
      return false;
  }
}

/** Whether a task is live, and names the minion or one of its collections. */
function isForMinion(
  task: TaskRecord | undefined,
  { minion, nowMs }: Asker,
  branches: ReadonlySet<string>,
): boolean {
  if (task === undefined || !isLiveTask(task, nowMs)) return false;
  return (
    task.minions.some(({ master, id }) => master === minion.master && id === minion.id) ||
    task.collections.some((id) => branches.has(id))
  );
}

/** Without a user the environment names records of the old form, which belong to no other tree. */
function isOwner(userSub: string | undefined, owner: string | undefined): boolean {
  return userSub === undefined || userSub === owner;
}
