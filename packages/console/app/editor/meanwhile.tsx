// Says what became of a pillar while somebody edited it.
import { showName } from '@colonnade/value/json';
import { useState } from 'preact/hooks';
import { hasStatus } from '../api/client.ts';
import { refresh, useLoad } from '../api/load.ts';
import { readVersions, useImpact } from '../api/pillars.ts';
import { linkTo } from '../lib/address.ts';
import { formatAgo, formatCount } from '../lib/format.ts';
import { describeScope } from '../lib/scopes.ts';
import type { Draft } from './drafts.ts';
import { closeEditor } from './task.ts';

export type Place = Pick<Draft, 'name' | 'pillarenv'>;

/** `moved from db to base`. Empty: the pillar is where it was. */
export function describeMove(from: Place, to: Place): string {
  const [old, now] = [from, to].map(({ pillarenv }) => describeScope(pillarenv).name);
  return [
    ...(from.pillarenv === to.pillarenv ? [] : [`moved from ${old} to ${now}`]),
    ...(from.name === to.name ? [] : [`renamed from ${showName(from.name)} to ${showName(to.name)}`]),
  ].join(' and ');
}

/** Shows how many minions a save reaches after a move. It asks again, because the form counted the old place. */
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

/** Learns from a failed save that the pillar is gone. Then there is a `notice`. `onFailure` throws all else again. */
export function useGone(pid: string, isGoneAtFirst = false) {
  const [isGone, setIsGone] = useState(isGoneAtFirst);
  const onFailure = (thrown: unknown) => {
    if (!hasStatus(thrown, 404)) throw thrown;
    setIsGone(true);
  };
  return { notice: isGone ? <Gone pid={pid} /> : undefined, onFailure };
}

function Gone({ pid }: { pid: string }) {
  const { data, error } = useLoad((signal) => readVersions(pid, undefined, signal), [pid]);
  if (data === undefined && error === undefined) return null;
  const last = data?.items[0];
  const leave = () => {
    // The pillar's screen may be the one under the editor, and still show the pillar.
    closeEditor();
    refresh();
  };
  return (
    <p class="alarm" role="alert">
      <b>Not saved:</b>{' '}
      {last?.op === 'delete' && !last.purged ? (
        <>
          {last.by} deleted this pillar {formatAgo(last.at)}. Your draft is kept. To save it, first{' '}
          <a href={linkTo(['pillars', pid])} onClick={leave}>
            restore the pillar
          </a>
          , then open the draft from the top bar.
        </>
      ) : (
        'this pillar is gone. Your draft is kept, so you can copy it into a new pillar.'
      )}
    </p>
  );
}
