import type { ExplainedField } from '@colonnade/contracts';
import { escapeInvisible, type Value, type ValueObject } from '@colonnade/value/json';
import {
  isScalarTag,
  markersIn,
  recipeOf,
  referencesOf,
  tagOf,
  writePath,
  writeReference,
} from '@colonnade/value/outline';
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { may } from '../api/client.ts';
import { describeScope } from '../lib/scopes.ts';
import { showBriefly, showField } from '../lib/values.ts';
import { Button } from './controls.tsx';
import { ReplaceField, RotateField } from './field-actions.tsx';
import { Icon } from './icon.tsx';
import { Secret } from './secret.tsx';

const FIELDS_SHOWN = 100;

type Target = NonNullable<ExplainedField['refers_to']>[number];
type FieldsProps = {
  fields: readonly ExplainedField[];
  /** The link to the target of a reference. */
  linkTarget: (target: Target) => ComponentChildren;
  /** `MASTER/ID`, if the fields are resolved for a minion. */
  minion?: string;
  /** Only present secrets can be revealed and changed. */
  isPresent: boolean;
};

/** The markers of one pillar as fields. Nothing is resolved without a minion. */
export function fieldsOfOutline(pid: string, outline: Value): ExplainedField[] {
  return markersIn(outline)
    .filter(({ tag }) => !isScalarTag(tag))
    .map(({ path, tag, marker }) => ({
      path: writePath(path),
      field: writePath(path),
      pid,
      marker,
      value: marker,
      is_secret: tag === '!sealed' || tag === '!generate',
      from: [],
      refers_to: referencesOf(marker).map(({ name, keys }) => ({
        name,
        path: writeReference(name, keys),
        from: [],
      })),
    }));
}

/** A row for each field: a lock and its actions on a secret, and a link on a reference. */
export function Fields({ fields, ...props }: FieldsProps) {
  const [limit, setLimit] = useState(FIELDS_SHOWN);
  return (
    <>
      <ul class="fields" aria-label="Fields">
        {fields.slice(0, limit).map((field) => (
          <Field key={field.path} field={field} {...props} />
        ))}
      </ul>
      {fields.length > limit && (
        <Button class="is" onClick={() => setLimit(limit + 10 * FIELDS_SHOWN)}>
          Show more of the {fields.length} fields
        </Button>
      )}
    </>
  );
}

function Field({
  field: row,
  linkTarget,
  minion,
  isPresent,
}: Omit<FieldsProps, 'fields'> & { field: ExplainedField }) {
  const [isChanging, setChanging] = useState(false);
  const { path, pid, field = '', from, fault, refers_to: targets = [] } = row;
  const marker = row.marker as ValueObject;
  const tag = tagOf(row.marker);
  const isOwnSecret = isPresent && pid !== undefined && (tag === '!sealed' || tag === '!generate');
  const isPerMinion = tag === '!generate' && recipeOf(marker).per === 'minion';
  const revealed = isPerMinion
    ? row.generated_pid && { pid: row.generated_pid, field: '' }
    : pid && { pid, field };
  const isOnlySecret = tag === '!sealed' || typeof row.value === 'string';
  const onClose = () => setChanging(false);
  return (
    <li>
      <span class="mono">
        {escapeInvisible(path) || '(the whole value)'} {row.is_secret && <Icon name="lock" />}
      </span>
      <b>{from.map((scope) => describeScope(scope).short).join(' + ')}</b>
      {!(isOwnSecret && revealed && isOnlySecret) && <p class="mono">{showField(row)}</p>}
      {isOwnSecret && revealed && !isChanging && (
        <Secret key={showBriefly({ outline: marker })} {...revealed} />
      )}
      {targets.map((target) => (
        <p class="faint">from {target.name === 'colonnade' ? target.path : linkTarget(target)}</p>
      ))}
      {fault !== undefined && <p class="alarm">Broken: {fault}.</p>}
      {isOwnSecret && may('pillar:write') && !isChanging && (
        <Button onClick={() => setChanging(true)}>{tag === '!sealed' ? 'Replace' : 'Rotate'}</Button>
      )}
      {isOwnSecret && isChanging && tag === '!sealed' && (
        <ReplaceField pid={pid} field={field} marker={marker} onClose={onClose} />
      )}
      {isOwnSecret && isChanging && tag === '!generate' && (
        <RotateField pid={pid} field={field} marker={marker} minion={minion} onClose={onClose} />
      )}
    </li>
  );
}
