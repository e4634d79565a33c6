import { formatName, type Value } from '@colonnade/value/json';
import { useLoad } from '../api/load.ts';
import { hasPermissionOn } from '../api/permissions.ts';
import { toPolicyDefinitionSummary } from '../lib/policies.ts';
import { describeScope } from '../lib/scopes.ts';
import { Checkbox } from './choices.tsx';
import { readMergeSettings } from './create-pillar.ts';
import type { UpdateDraft } from './draft-form.tsx';
import type { Draft } from './drafts.ts';
import { isMergeableMapping } from './field-merge.ts';
import { getScopeMinion, MERGE_OPTIONS_PILLAR } from './scope.ts';
import type { CreatePillarTask } from './task.ts';

/**
 * Offers to override only some fields of an inherited mapping. In the result, `isOn` means that only the changed fields
 * are saved, `options` is the `colonnade_merge` value that this requires, and `isMerged` means that the new pillar
 * would be merged with the inherited one.
 */
export function usePartialOverrideChoice(
  { task, name, pillarenv, choices }: Draft,
  inheritedValue: Value | undefined,
  update: UpdateDraft,
) {
  const isCompound = isMergeableMapping(inheritedValue) || Array.isArray(inheritedValue);
  const canMerge =
    isCompound && name !== MERGE_OPTIONS_PILLAR && toPolicyDefinitionSummary(name) === undefined;
  const { data, error } = useLoad(() => (canMerge ? readMergeSettings(pillarenv, name) : undefined), []);
  const mergeOff = {
    isOn: false,
    isMerged: false,
    appends: false,
    isKnown: true,
    options: undefined,
    notice: undefined,
  };
  if (!canMerge || choices?.sort !== 'plain') return mergeOff;
  if (error !== undefined)
    return {
      ...mergeOff,
      isKnown: false,
      notice: <p class="alarm">Could not read how it is merged: {error.message}.</p>,
    };
  if (data === undefined) return { ...mergeOff, isKnown: false };
  const { appends } = data;
  const isMerged = data.options === undefined;
  if (Array.isArray(inheritedValue) && !appends) return mergeOff;
  if (!isMerged && !hasPermissionOn('pillar:write', { pillarenv, name: MERGE_OPTIONS_PILLAR }))
    return mergeOff;
  const { secretsBelow = [], hiddenBelow = [] } = isMerged ? {} : (task as CreatePillarTask);
  const isHarmless = secretsBelow.length === 0 && hiddenBelow.length === 0;
  // Merging is off by default in a collection, because it would also change how its minions' overrides are applied.
  const isOn = choices.onlyChanges ?? (isMerged || (getScopeMinion(pillarenv) !== undefined && isHarmless));
  const notice = (
    <>
      <Checkbox isChecked={isOn} onChange={(onlyChanges) => update({ choices: { ...choices, onlyChanges } })}>
        Set only the fields that I change, and inherit the others
      </Checkbox>
      {isMerged && (
        <p class="faint">
          The layers of {formatName(name)} are merged{appends && ', and their lists are appended'}.
        </p>
      )}
      {secretsBelow.length > 0 && (
        <p class={isOn ? 'alarm' : 'faint'}>
          If this is checked, minions may also get the overridden secrets of {formatScopeNames(secretsBelow)}.
        </p>
      )}
      {hiddenBelow.length > 0 && (
        <p class={isOn ? 'alarm' : 'faint'}>
          If this is checked, minions get {formatName(name)} only through references, because it is hidden in{' '}
          {formatScopeNames(hiddenBelow)}.
        </p>
      )}
      {isOn && !isMerged && (
        <p class="faint">
          This adds <code>{formatName(name)}: deep</code> to {MERGE_OPTIONS_PILLAR} of{' '}
          {describeScope(pillarenv).name}. All its layers are then merged there, also those that are
          overridden now.
        </p>
      )}
    </>
  );
  return {
    isOn,
    isMerged: isMerged || isOn,
    appends,
    isKnown: true,
    options: isOn ? data.options : undefined,
    notice,
  };
}

function formatScopeNames(scopes: readonly string[]): string {
  return scopes.map((scope) => describeScope(scope).name).join(', ');
}
