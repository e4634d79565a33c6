import { parseEnv, type ResolvedTarget, ROOT_TGT_ID } from '@colonnade/contracts';

/** Returns the target for a pillarenv, or undefined if the pillarenv is not in a canonical form. */
export function parseEnvTarget(pillarenv: string): ResolvedTarget | undefined {
  const env = parseEnv(pillarenv);
  switch (env.kind) {
    case 'plain':
      return { tgtType: 'root', tgtId: ROOT_TGT_ID, pillarenv };
    case 'collection':
      return { tgtType: 'collection', tgtId: env.collectionId, pillarenv };
    case 'minion':
      return { tgtType: 'minion', tgtId: env.minionId, pillarenv };
    case 'task':
      return { tgtType: 'task', tgtId: env.taskId, pillarenv };
    case 'task_tpl':
      return { tgtType: 'task_tpl', tgtId: env.templateId, pillarenv };
    case 'other':
      return undefined;
  }
}
