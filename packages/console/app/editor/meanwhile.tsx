// Says what became of a pillar while somebody edited it.
import { showName } from '@colonnade/value/json';
import { useImpact } from '../api/pillars.ts';
import { formatCount } from '../lib/format.ts';
import { describeScope } from '../lib/scopes.ts';
import type { Draft } from './drafts.ts';

export type Place = Pick<Draft, 'name' | 'pillarenv'>;

/** `moved from db to base`. Empty: the pillar is where it was. */
export function describeMove(from: Place, to: Place): string {
  const [old, now] = [from, to].map(({ pillarenv }) => describeScope(pillarenv).name);
  return [
    ...(from.pillarenv === to.pillarenv ? [] : [`moved from ${old} to ${now}`]),
    ...(from.name === to.name ? [] : [`renamed from ${showName(from.name)} to ${showName(to.name)}`]),
  ].join(' and ');
}

/** Whom a save reaches after a move. The number is read anew, because the form has that of the old place. */
export function Reach({ pid, pillarenv }: { pid: string; pillarenv: string }) {
  const { data } = useImpact(pid);
  const minions =
    data && `, where it is in force on ${formatCount(data.reached - data.overridden, 'minion')}`;
  return (
    <>
      Saving changes it in {describeScope(pillarenv).name}
      {minions}.{' '}
    </>
  );
}
