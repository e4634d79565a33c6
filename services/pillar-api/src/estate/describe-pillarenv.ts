import { formatFileScope, parseEnv } from '@colonnade/contracts';

/** Names a pillarenv the way plans do, such as `collection web`. */
export function describePillarenv(pillarenv: string): string {
  const env = parseEnv(pillarenv);
  if (env.kind === 'plain') return formatFileScope({ kind: 'env', id: env.name });
  if (env.kind === 'collection') return formatFileScope({ kind: 'collection', id: env.collectionId });
  return env.kind === 'minion'
    ? formatFileScope({ kind: 'minion', master: env.master, id: env.minionId })
    : pillarenv;
}
