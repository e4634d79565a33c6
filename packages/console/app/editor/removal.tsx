// Deletes and restores pillars. A partial override comes and goes with the merge setting that it needs.

import { parseEnv } from '@colonnade/contracts/pillarenv';
import { formatName, isMapping, orderedEntries, toOrderedObject } from '@colonnade/value/json';
import { useState } from 'preact/hooks';
import { callApi } from '../api/client.ts';
import { PAGE_SIZE, readPages, useLoad } from '../api/load.ts';
import { canReadMerge } from '../api/merge-access.ts';
import { canCall, hasPermissionOn } from '../api/permissions.ts';
import { deleteAndUnmerge, type PillarSnapshot, readVersions, restorePillar } from '../api/pillars.ts';
import { describeScope, toApiTarget } from '../lib/scopes.ts';
import { Checkbox } from './choices.tsx';
import { readMergeSettings, writeWithMerging } from './create-pillar.ts';
import { ChangeEffects, type PreviewChange } from './effects.tsx';
import { getScopeMinion, MERGE_OPTIONS_PILLAR } from './scope.ts';

const MAX_DELETED_OPTIONS = 2000;

function canSetMerging({ pillarenv, name }: PillarSnapshot): boolean {
  return (
    pillarenv !== 'base' &&
    ['plain', 'collection', 'minion'].includes(parseEnv(pillarenv).kind) &&
    name !== MERGE_OPTIONS_PILLAR &&
    hasPermissionOn('pillar:write', { pillarenv, name: MERGE_OPTIONS_PILLAR })
  );
}

/** Whether a pillar in a later scope may be merged with this one, and so need its merge setting. */
async function mayBeReliedOn({ pid, pillarenv }: PillarSnapshot, signal: AbortSignal): Promise<boolean> {
  if (getScopeMinion(pillarenv) !== undefined) return false;
  if (!canCall('GET /pillars/:pid/impact')) return true;
  const { merged, withheld } = await callApi('GET /pillars/:pid/impact', { params: { pid }, signal });
  return Boolean(merged || withheld);
}

/** `remove` returns a function that undoes it. Nothing is loaded unless `isWanted` is true. */
export function usePillarRemoval(pillar: PillarSnapshot, isWanted = true) {
  const { pillarenv, name, clock } = pillar;
  const [choice, setStopsMerging] = useState<boolean>();
  const isChecked = isWanted && canSetMerging(pillar);
  const { data, error } = useLoad(async (signal) => {
    if (!isChecked) return undefined;
    const body = { scopes: [pillarenv], name: MERGE_OPTIONS_PILLAR };
    const value = (await callApi('POST /pillars/search', { body, signal })).items[0]?.value ?? null;
    const options = isMapping(value) ? orderedEntries(value) : [];
    const isMergedHere = options.some(([key, strategy]) => key === name && strategy === 'deep');
    return { options, isMergedHere, isReliedOn: isMergedHere && (await mayBeReliedOn(pillar, signal)) };
  }, []);
  const { options = [], isMergedHere = false, isReliedOn = false } = data ?? {};
  const stopsMerging = choice ?? !isReliedOn;
  const unmerges = isMergedHere && stopsMerging;
  const target = toApiTarget(pillarenv);
  const changes: PreviewChange[] = [{ op: 'delete', ...target, name }];
  if (unmerges) {
    const value = toOrderedObject(options.filter(([key]) => key !== name));
    changes.push({ op: 'set', ...target, name: MERGE_OPTIONS_PILLAR, value });
  }
  const isKnown = !isChecked || data !== undefined;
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
      {isReliedOn && (
        <p class={stopsMerging ? 'alarm' : 'faint'}>
          Other overrides of {formatName(name)} may rely on that setting. Without it, they replace the whole
          value.
        </p>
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
  if (!canSetMerging(pillar)) return false;
  if (minion && !(await canReadMerge({ master: minion.master, id: minion.minion_id }))) return false;
  const { options, ownPillar } = await readMergeSettings(pillarenv, name);
  if (options === undefined) return false;
  if (minion === undefined) return await wasMergedByScope(pillar, ownPillar?.pid);
  const query = { ...minion, at: String(clock - 1), values: 'omit' } as const;
  const { keys } = await callApi('GET /explain', { query });
  return keys.some((key) => key.name === name && key.merge === 'deep');
}

/** Whether the scope's own merge options, which may have been deleted too, merged the pillar before its deletion. */
async function wasMergedByScope({ pillarenv, name, clock }: PillarSnapshot, optionsPid: string | undefined) {
  const query = { name: MERGE_OPTIONS_PILLAR, limit: String(PAGE_SIZE) };
  const deleted = await readPages(
    (cursor) => callApi('GET /history/deleted', { query: { ...query, cursor } }),
    MAX_DELETED_OPTIONS,
  );
  const pids = deleted
    .filter((last) => last.pillarenv === pillarenv && last.clock >= clock)
    .map(({ pid }) => pid);
  for (const pid of optionsPid === undefined ? pids : [optionsPid, ...pids]) {
    const { op, value = null } =
      (await readVersions(pid)).items.find((version) => version.clock < clock) ?? {};
    if (op !== 'delete' && isMapping(value) && value[name] === 'deep') return true;
  }
  return false;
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
