import type { TgtType } from '@colonnade/contracts';
import { parseEnv } from '@colonnade/contracts/pillarenv';
import { isServiceMember } from '@colonnade/contracts/service-members';
import { linkTo } from './router.ts';

/** The display name of each target type. The API's `root` is the scope `base`. */
export const TARGET_LABELS: Record<TgtType, string> = {
  root: 'base',
  collection: 'collections',
  minion: 'minions',
  task: 'tasks',
  task_tpl: 'task templates',
};

/** Returns a scope's display name, and a link to its screen if it has one. */
export function describeScope(pillarenv: string): { name: string; short: string; link?: string } {
  const env = parseEnv(pillarenv);
  if (env.kind === 'collection')
    return {
      name: env.collectionId,
      short: env.collectionId,
      link: linkTo(['collections', env.collectionId]),
    };
  if (env.kind === 'minion' && isServiceMember(env)) {
    const name = `service ${env.minionId}`;
    return { name, short: name, link: linkToService(env.minionId) };
  }
  if (env.kind === 'minion')
    return {
      name: env.minionId,
      short: getShortHostname(env.minionId),
      link: linkTo(['minions', env.master, env.minionId]),
    };
  if (env.kind === 'task')
    return { name: pillarenv, short: pillarenv, link: linkTo(['system', 'tasks', env.taskId]) };
  return {
    name: pillarenv,
    short: pillarenv,
    link: pillarenv === 'base' ? linkTo(['collections']) : undefined,
  };
}

export function linkToService(id: string): string {
  return linkTo(['system', 'events', id]);
}

/** Shortens `shop-1.example` to `shop-1`. IP addresses are not shortened. */
export function getShortHostname(minionId: string): string {
  return /^[^.]*[^\d.][^.]*/u.exec(minionId)?.[0] ?? minionId;
}

export function toScopeTarget(pillarenv: string): { tgtType: TgtType; tgtId: string } {
  const env = parseEnv(pillarenv);
  if (env.kind === 'collection') return { tgtType: env.kind, tgtId: env.collectionId };
  if (env.kind === 'minion') return { tgtType: env.kind, tgtId: env.minionId };
  if (env.kind === 'task') return { tgtType: env.kind, tgtId: env.taskId };
  if (env.kind === 'task_tpl') return { tgtType: env.kind, tgtId: env.templateId };
  return { tgtType: 'root', tgtId: 'root' };
}

/** Converts a scope to the target fields of an API request. */
export function toApiTarget(pillarenv: string) {
  const env = parseEnv(pillarenv);
  if (env.kind === 'collection') return { tgt_type: 'collection', collection_id: env.collectionId } as const;
  if (env.kind === 'minion')
    return { tgt_type: 'minion', master: env.master, minion_id: env.minionId } as const;
  return { tgt_type: 'root', ...(pillarenv !== 'base' && { env: pillarenv }) } as const;
}
