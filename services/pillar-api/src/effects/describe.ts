import type { Effects } from '@colonnade/contracts';
import { MINIONS_NAMED } from './tally.ts';

const PATHS_NAMED = 10;

/** Names the first ten broken paths, and the first ten minions, in one line. */
export function describeBroken(broken: Effects['broken']): string {
  const named = new Set<string>();
  const parts = broken.slice(0, PATHS_NAMED).map(({ path, reason, env, minions, count, new_minion }) => {
    const some = minions.filter((one) => named.has(one) || (named.size < MINIONS_NAMED && named.add(one)));
    const who = [
      ...some,
      ...(count > some.length ? ['more minions'] : []),
      ...(new_minion ? ['new minions'] : []),
    ];
    const where = env === undefined ? '' : ` in the environment ${env}`;
    return `${path}${where}${who.length === 0 ? '' : ` for ${who.join(', ')}`}: ${reason}`;
  });
  return [...parts, ...(broken.length > PATHS_NAMED ? ['and more'] : [])].join('; ');
}
