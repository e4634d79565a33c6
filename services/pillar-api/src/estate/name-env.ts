import { nameScope, parseEnv } from '@colonnade/contracts';

/** Names a pillarenv the way plans do, such as `collection web`. */
export function nameEnv(pillarenv: string): string {
  const env = parseEnv(pillarenv);
  if (env.kind === 'plain') return nameScope({ kind: 'env', id: env.name });
  if (env.kind === 'collection') return nameScope({ kind: 'collection', id: env.collectionId });
  return env.kind === 'minion'
    ? nameScope({ kind: 'minion', master: env.master, id: env.minionId })
    : pillarenv;
}
