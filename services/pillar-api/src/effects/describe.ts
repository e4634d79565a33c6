import { type Effects, type Misfit, quantity } from '@colonnade/contracts';
import { MINIONS_NAMED } from './tally.ts';

const PATHS_NAMED = 10;
const MISFITS_NAMED = 5;
const SAMPLES = 3;

/** Describes one schema violation, with the number of affected minions and a few examples. */
export function describeMisfit({ path, reason, scope, env, count, minions, new_minion }: Misfit): string {
  const samples = [...minions.slice(0, SAMPLES), ...(count > SAMPLES ? ['…'] : [])].join(', ');
  const who = [
    ...(count > 0 ? [`${quantity(count, 'minion')} (${samples})`] : []),
    ...(new_minion ? ['new minions'] : []),
  ];
  const where = env === undefined ? '' : ` in the environment ${env}`;
  return `${path} ${reason}, by the schema in ${scope}, for ${who.join(' and ')}${where}`;
}

/**
 * The pillar names that a change writes, if its author may not read the whole estate. Such a caller is told only about
 * these pillars, and not about minions.
 */
export type OwnNames = readonly string[] | undefined;

const isOwn = (path: string, own: readonly string[]) =>
  own.some((name) => path === name || path.startsWith(`${name}:`));
const ELSEWHERE = 'A caller who can read the whole estate is told more';

/** Describes the first few schema violations on one line. */
export function describeMisfits(misfits: readonly Misfit[], own: OwnNames = undefined): string {
  if (own !== undefined) {
    const parts = misfits.map(({ path, reason }) =>
      isOwn(path, own) ? `${path} ${reason}` : 'another pillar',
    );
    return `this breaks a schema: ${[...new Set(parts)].slice(0, MISFITS_NAMED).join('; ')}. ${ELSEWHERE}`;
  }
  const more = misfits.length > MISFITS_NAMED ? [`and ${misfits.length - MISFITS_NAMED} more`] : [];
  return `this breaks a schema: ${[...misfits.slice(0, MISFITS_NAMED).map(describeMisfit), ...more].join('; ')}`;
}

/** Names the first ten broken paths, and the first ten minions, in one line. */
export function describeBroken(broken: Effects['broken'], own: OwnNames = undefined): string {
  if (own !== undefined) {
    // The reason is left out, because it describes the keys and types of the reference's target.
    const paths = broken.map(({ path }) => (isOwn(path, own) ? path : 'another pillar'));
    return `${[...new Set(paths)].slice(0, PATHS_NAMED).join('; ')}. ${ELSEWHERE}`;
  }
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
