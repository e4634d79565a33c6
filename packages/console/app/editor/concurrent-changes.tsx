// Reports what happened to a pillar while it was being edited.
import { formatName } from '@colonnade/value/json';
import { useState } from 'preact/hooks';
import { isApiErrorWithStatus } from '../api/client.ts';
import { refreshScreen, useLoad } from '../api/load.ts';
import { readVersions, usePillarMinionCounts } from '../api/pillars.ts';
import { formatAgo, formatCount } from '../lib/format.ts';
import { linkTo } from '../lib/router.ts';
import { describeScope } from '../lib/scopes.ts';
import type { Draft } from './drafts.ts';
import { closeEditor } from './task.ts';

export type PillarNameAndScope = Pick<Draft, 'name' | 'pillarenv'>;

/** Returns a phrase such as `moved from db to base`, or an empty string if the pillar was neither moved nor renamed. */
export function describeMove(from: PillarNameAndScope, to: PillarNameAndScope): string {
  const oldScope = describeScope(from.pillarenv).name;
  const newScope = describeScope(to.pillarenv).name;
  return [
    ...(from.pillarenv === to.pillarenv ? [] : [`moved from ${oldScope} to ${newScope}`]),
    ...(from.name === to.name ? [] : [`renamed from ${formatName(from.name)} to ${formatName(to.name)}`]),
  ].join(' and ');
}

/**
 * Shows how many minions a save affects after a move. It fetches the count again, because the form's count is for the
 * old location.
 */
export function MovedPillarImpactNote({ pid, pillarenv }: { pid: string; pillarenv: string }) {
  const { data } = usePillarMinionCounts(pid);
  const minions =
    data && `, where it is in force on ${formatCount(data.reached - data.overridden, 'minion')}`;
  return (
    <>
      Saving changes it in {describeScope(pillarenv).name}
      {minions}.{' '}
    </>
  );
}

/**
 * Detects from a failed save that the pillar was deleted, and then returns a `notice`. `onFailure` rethrows all other
 * errors.
 */
export function useDeletedNotice(pid: string, isInitiallyDeleted = false) {
  const [isDeleted, setIsDeleted] = useState(isInitiallyDeleted);
  const onFailure = (error: unknown) => {
    if (!isApiErrorWithStatus(error, 404)) throw error;
    setIsDeleted(true);
  };
  return { notice: isDeleted ? <DeletedNotice pid={pid} /> : undefined, onFailure };
}

function DeletedNotice({ pid }: { pid: string }) {
  const { data, error } = useLoad((signal) => readVersions(pid, undefined, signal), [pid]);
  if (data === undefined && error === undefined) return null;
  const lastVersion = data?.items[0];
  const leave = () => {
    // The screen behind the editor may still be showing the deleted pillar.
    closeEditor();
    refreshScreen();
  };
  return (
    <p class="alarm" role="alert">
      <b>Not saved:</b>{' '}
      {lastVersion?.op === 'delete' && !lastVersion.purged ? (
        <>
          {lastVersion.by} deleted this pillar {formatAgo(lastVersion.at)}. Your draft is kept. To save it,
          first{' '}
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
