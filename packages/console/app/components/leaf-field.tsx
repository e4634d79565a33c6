import type { ExplainedField } from '@colonnade/contracts';
import type { ValueObject } from '@colonnade/value/json';
import { getMarkerTag, getRecipe, outlineToValue } from '@colonnade/value/outline';
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { hasPermissionOn } from '../api/permissions.ts';
import { describeScope } from '../lib/scopes.ts';
import {
  formatField,
  formatFullValue,
  formatShortValue,
  isExportStopMarker,
  toClipboardText,
  toValueHolder,
} from '../lib/values.ts';
import { Button } from './controls.tsx';
import { CopyButton } from './copy.tsx';
import { RotateGeneratedFieldForm, SecretFieldEditor } from './field-actions.tsx';
import { Icon } from './icon.tsx';
import { RevealableSecret } from './secret.tsx';

type Target = NonNullable<ExplainedField['refers_to']>[number];
export type LeafFieldSharedProps = {
  /** Renders a link to the target of a reference. */
  linkTarget: (target: Target) => ComponentChildren;
  /** `MASTER/ID`, if the fields are resolved for a minion. */
  minion?: string;
  /**
   * Returns the scope and name of a secret field's pillar. It is undefined when viewing the past, where secrets cannot
   * be revealed or changed.
   */
  findPillar?: (pid: string) => { pillarenv: string; name: string } | undefined;
};

/** Shows a leaf field. A secret gets a lock icon and actions, and a reference gets a link. */
export function PillarLeafField({
  name,
  field: row,
  linkTarget,
  minion,
  findPillar,
}: LeafFieldSharedProps & { name: string; field: ExplainedField }) {
  const [isChanging, setChanging] = useState(false);
  const { path, pid = '', field = '', from, fault, refers_to: targets = [] } = row;
  const marker = row.marker as ValueObject;
  const tag = getMarkerTag(row.marker);
  const pillar = tag === '!sealed' || tag === '!generate' ? findPillar?.(pid) : undefined;
  const isPerMinion = tag === '!generate' && getRecipe(marker).per === 'minion';
  const revealTarget = isPerMinion
    ? row.generated_pid && { pid: row.generated_pid, field: '' }
    : { pid, field };
  const isOnlySecret = pillar && revealTarget && (tag === '!sealed' || typeof row.value === 'string');
  const plain =
    row.is_secret || fault !== undefined || tag === '!remove' ? undefined : outlineToValue(row.value);
  const onClose = () => setChanging(false);
  return (
    <li class="field">
      <span class="mono">
        {name || '(the whole value)'} {row.is_secret && <Icon name="lock" />}
      </span>
      {!isOnlySecret && (
        <span class="mono content">
          {plain === undefined ? formatField(row) : formatFullValue(toValueHolder(row.value))}
        </span>
      )}
      <OriginScopesLabel from={from} />
      {plain !== undefined && (
        <CopyButton isBare label={`Copy ${path || 'the value'}`} text={() => toClipboardText(plain)} />
      )}
      {pillar && revealTarget && !isChanging && (
        <RevealableSecret key={formatShortValue({ outline: marker })} pillar={pillar} {...revealTarget}>
          {hasPermissionOn('pillar:write', pillar) && (
            <Button onClick={() => setChanging(true)}>{tag === '!sealed' ? 'Replace' : 'Rotate'}</Button>
          )}
        </RevealableSecret>
      )}
      {pillar && !revealTarget && !isChanging && hasPermissionOn('pillar:write', pillar) && (
        <Button onClick={() => setChanging(true)}>Rotate</Button>
      )}
      {targets.map((target) => (
        <p class="faint">from {target.name === 'colonnade' ? target.path : linkTarget(target)}</p>
      ))}
      {fault !== undefined && (
        <p class="alarm">
          {isExportStopMarker(marker) ? 'Stopped' : 'Broken'}: {fault}.
        </p>
      )}
      {isChanging && tag === '!sealed' && (
        <SecretFieldEditor pid={pid} field={field} marker={marker} onClose={onClose} />
      )}
      {isChanging && tag === '!generate' && (
        <RotateGeneratedFieldForm pid={pid} field={field} marker={marker} minion={minion} onClose={onClose} />
      )}
    </li>
  );
}

export function OriginScopesLabel({ from }: { from: readonly string[] }) {
  return <b class="origin">{from.map((scope) => describeScope(scope).short).join(' + ')}</b>;
}
