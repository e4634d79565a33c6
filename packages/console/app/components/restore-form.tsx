import { formatPillarName } from '@colonnade/api-client/lookups';
import { listDroppedRecipes, listSealedFields } from '@colonnade/value/outline';
import { useState } from 'preact/hooks';
import { useLoad } from '../api/load.ts';
import { type PillarVersionView, restorePillar, toVersionClockOrDeleted } from '../api/pillars.ts';
import { needsMergingAgain, restoreDeleted, usePillarRemoval } from '../editor/removal.tsx';
import { describeScope } from '../lib/scopes.ts';
import { isWholeSecret, type ValueHolder } from '../lib/values.ts';
import { ConfirmForm, useMinionCountSaveLabel } from './confirm.tsx';
import { showToast } from './toast.tsx';
import { ValueDiff } from './value-diff.tsx';

export type RestoreRequest = {
  pid: string;
  /** The version that the user sees as current. */
  current: PillarVersionView;
  /** Undefined if the pillar did not exist. */
  desired: PillarVersionView | undefined;
  /** The value that the minion would get without this pillar. */
  inherited?: ValueHolder;
};

/**
 * Whether the API can restore a version. Its value must still be stored, and either both or neither of the two versions
 * must be a whole secret.
 */
export function canRestore(current: PillarVersionView, desired: PillarVersionView): boolean {
  return (
    desired.op !== 'delete' &&
    !desired.purged &&
    isWholeSecret(desired) === isWholeSecret(current) &&
    desired.clock !== current.clock
  );
}

/** Shows a preview of restoring a version, and restores it on confirmation. */
export function RestoreForm({
  request,
  onClose,
}: {
  request: RestoreRequest;
  onClose: (isSaved?: boolean) => void;
}) {
  const [{ pid, current, desired, inherited }] = useState(request);
  const from = toVersionClockOrDeleted(current);
  const to = toVersionClockOrDeleted(desired);
  const name = formatPillarName(current.name);
  const scope = describeScope(current.pillarenv).name;
  const action = useMinionCountSaveLabel(from === 'deleted' ? undefined : pid);
  const pillar = { pid, name: current.name, pillarenv: current.pillarenv, clock: current.clock };
  const removal = usePillarRemoval(pillar, to === 'deleted');
  const merging = useLoad(async () => from === 'deleted' && (await needsMergingAgain(pillar)), []);
  const write = async (reason: string) => {
    if (to === 'deleted') return await removal.remove(reason);
    if (from === 'deleted') return await restoreDeleted(pillar, to, merging.data === true, reason);
    const newState = await restorePillar(pillar, from, to, reason);
    return () => restorePillar(pillar, newState, from);
  };
  const isKnown = removal.isKnown && !(from === 'deleted' && merging.isStale);
  const save = async (reason: string) => {
    const undo = await write(reason);
    showToast(`${name} was ${to === 'deleted' ? 'removed from' : 'put back for'} ${scope}.`, undo);
    onClose(true);
  };
  const droppedFields = listDroppedRecipes(desired?.outline ?? null, current.outline ?? null).flatMap(
    ({ marker }) => listSealedFields(marker),
  );
  const title = to === 'deleted' ? `Remove ${name} from ${scope}` : `Put ${name} back for ${scope}`;
  return (
    <ConfirmForm title={title} action={action} onConfirm={isKnown ? save : undefined} onCancel={onClose}>
      <ValueDiff
        before={from === 'deleted' ? inherited : current}
        after={to === 'deleted' ? inherited : desired}
      />
      {desired &&
        to !== 'deleted' &&
        (desired.name !== current.name || desired.pillarenv !== current.pillarenv) && (
          <p>
            In that version, it was {formatPillarName(desired.name)} in{' '}
            {describeScope(desired.pillarenv).name}. Only the value is put back, so it stays {name} in {scope}
            .
          </p>
        )}
      {removal.consequences}
      {merging.data && <p>It is merged with the inherited value again, as it was before its deletion.</p>}
      {merging.error && <p class="alarm">Could not read how it was merged: {merging.error.message}.</p>}
      {droppedFields.length > 0 && (
        <p>A value that a rotation dropped does not come back. Minions get a new one instead.</p>
      )}
      {restoresOldSecrets(current, desired, droppedFields) && (
        <p class="alarm">
          This restores an earlier secret, which may have been exposed or be overdue for rotation.
        </p>
      )}
    </ConfirmForm>
  );
}

function restoresOldSecrets(
  current: PillarVersionView,
  desired: PillarVersionView | undefined,
  droppedFields: readonly { id: string }[],
): boolean {
  const harmlessIds = new Set(
    [...listSealedFields(current.outline ?? null), ...droppedFields].map(({ id }) => id),
  );
  return listSealedFields(desired?.outline ?? null).some(({ id }) => !harmlessIds.has(id));
}
