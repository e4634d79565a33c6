// Deletes and restores pillars. A minion's partial override comes and goes with the merge setting that it needs.
import { formatName, isMapping, orderedEntries, toOrderedObject } from '@colonnade/value/json';
import { useState } from 'preact/hooks';
import { callApi } from '../api/client.ts';
import { useLoad } from '../api/load.ts';
import { canReadMerge } from '../api/merge-access.ts';
import { hasPermissionOn } from '../api/permissions.ts';
import { deleteAndUnmerge, type PillarSnapshot, restorePillar } from '../api/pillars.ts';
import { describeScope, toApiTarget } from '../lib/scopes.ts';
import { Checkbox } from './choices.tsx';
import { readMergeSettings, writeWithMerging } from './create-pillar.ts';
import { ChangeEffects, type PreviewChange } from './effects.tsx';
import { getScopeMinion, MERGE_OPTIONS_PILLAR } from './scope.ts';

function canSetMerging({ pillarenv, name }: PillarSnapshot): boolean {
  return (
    getScopeMinion(pillarenv) !== undefined &&
    name !== MERGE_OPTIONS_PILLAR &&
    hasPermissionOn('pillar:write', { pillarenv, name: MERGE_OPTIONS_PILLAR })
  );
}

/** `remove` returns a function that undoes it. Nothing is loaded unless `isWanted` is true. */
export function usePillarRemoval(pillar: PillarSnapshot, isWanted = true) {
  const { pillarenv, name, clock } = pillar;
  const [stopsMerging, setStopsMerging] = useState(true);
  const isChecked = isWanted && canSetMerging(pillar);
  const { data: options, error } = useLoad(async (signal) => {
    if (!isChecked) return undefined;
    const body = { scopes: [pillarenv], name: MERGE_OPTIONS_PILLAR };
    const value = (await callApi('POST /pillars/search', { body, signal })).items[0]?.value ?? null;
    return isMapping(value) ? orderedEntries(value) : [];
  }, []);
  const isMergedHere = options?.some(([key, strategy]) => key === name && strategy === 'deep') === true;
  const unmerges = isMergedHere && stopsMerging;
  const target = toApiTarget(pillarenv);
  const changes: PreviewChange[] = [{ op: 'delete', ...target, name }];
  if (unmerges) {
    const value = toOrderedObject(options.filter(([key]) => key !== name));
    changes.push({ op: 'set', ...target, name: MERGE_OPTIONS_PILLAR, value });
  }
  const isKnown = !isChecked || options !== undefined;
  const remove = async (reason: string) => {
    await (unmerges ? deleteAndUnmerge(pillar, reason) : restorePillar(pillar, clock, 'deleted', reason));
    return () => restoreDeleted(pillar, clock, unmerges, '');
  };
  const consequences = (
    <>
      {error && <p class="alarm">Could not read how it is merged: {error.message}.</p>}
      {isMergedHere && (
        <Checkbox isChecked={stopsMerging} onChange={setStopsMerging}>
          Also remove <code>{formatName(name)}: deep</code> from {MERGE_OPTIONS_PILLAR} of{' '}
          {describeScope(pillarenv).name}, so that it gets what it inherits
        </Checkbox>
      )}
      {isWanted && isKnown && <ChangeEffects pillarenv={pillarenv} changes={changes} />}
    </>
  );
  return { isKnown, remove, consequences };
}

/**
 * Whether a deleted pillar was merged with other layers and no longer would be, so that it would replace them.
 * @param pillar has the clock of its deletion
 * @throws ApiError
 */
export async function needsMergingAgain(pillar: PillarSnapshot): Promise<boolean> {
  const { pillarenv, name, clock } = pillar;
  const minion = getScopeMinion(pillarenv);
  if (minion === undefined || !canSetMerging(pillar)) return false;
  if (!(await canReadMerge({ master: minion.master, id: minion.minion_id }))) return false;
  if ((await readMergeSettings(pillarenv, name)).options === undefined) return false;
  const query = { ...minion, at: String(clock - 1), values: 'omit' } as const;
  const { keys } = await callApi('GET /explain', { query });
  return keys.some((key) => key.name === name && key.merge === 'deep');
}

/**
 * @returns a function that undoes it
 * @throws the errors of `restorePillar`
 */
export function restoreDeleted(pillar: PillarSnapshot, version: number, merges: boolean, reason: string) {
  return writeWithMerging({ ...pillar, merges }, reason, async () => {
    const restored = await restorePillar(pillar, 'deleted', version, reason);
    return () => restorePillar(pillar, restored, 'deleted');
  });
}
