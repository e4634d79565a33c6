import { describeValue, escapeInvisible, type ValueObject } from '@colonnade/value/json';
import { findField, markerOf, parsePath, recipeOf, setField } from '@colonnade/value/outline';
import { useState } from 'preact/hooks';
import { ApiError, call } from '../api/client.ts';
import { saveOutline } from '../api/pillars.ts';
import { write } from '../api/write.ts';
import { readEntry, toEntry } from '../lib/typed.ts';
import { isSame } from '../lib/values.ts';
import { Confirm, useSaveLabel } from './confirm.tsx';
import { useSecretType } from './secret-type.tsx';
import { announce } from './toast.tsx';
import { useLeaveWarning } from './unsaved.tsx';
import { ValueField } from './value-field.tsx';

/** A marker in a stored pillar. `field` is its path. */
export type FieldProps = { pid: string; field: string; marker: ValueObject; onClose: () => void };

const nameOf = (field: string) => escapeInvisible(field) || 'the value';

/** Gives one secret field a new value, if it is still the field that the user saw. */
export function ReplaceField({ pid, field, marker, onClose }: FieldProps) {
  const [entry, setEntry] = useState(toEntry(''));
  const { value, fault, isEmpty } = readEntry(entry, true);
  const isGiven = value !== undefined && value !== null && !isEmpty;
  const label = useSaveLabel(pid);
  const type = useSecretType(
    { pid, clock: 0, is_secret: true },
    isGiven ? value : undefined,
    field || undefined,
  );
  useLeaveWarning(isGiven);
  const save = async (reason: string) => {
    const pillar = await call('GET /pillars/:pid', { params: { pid } });
    const [outline, keys] = [pillar.outline ?? null, parsePath(field)];
    if (!isSame(findField(outline, keys)?.value, marker))
      throw new ApiError(412, `${pillar.updated_by} changed this field meanwhile`);
    await saveOutline(pillar, setField(outline, keys, markerOf('!secret', value ?? null)), reason);
    announce(`${nameOf(field)} is saved: ${describeValue(value ?? null)}.`);
    onClose();
  };
  return (
    <Confirm
      title={`New secret for ${nameOf(field)}`}
      action={label}
      onConfirm={isGiven && type.isSettled ? save : undefined}
      onCancel={onClose}
    >
      <ValueField entry={entry} isSecret onChange={setEntry} />
      {fault !== undefined && <p class="alarm">This is not JSON: {fault}.</p>}
      {type.notice}
    </Confirm>
  );
}

/** Has crypto-kms make a generated value anew. @param minion `MASTER/ID`, if a minion is shown */
export function RotateField({ pid, field, marker, minion, onClose }: FieldProps & { minion?: string }) {
  const { per, previous } = recipeOf(marker);
  const [dropsPrevious, setDropsPrevious] = useState(false);
  const only = per === 'minion' ? minion : undefined;
  const rotate = async (reason: string) => {
    const body = { field, drop_previous: dropsPrevious, ...(only !== undefined && { minion: only }) };
    const params = { pid };
    await write(
      'POST /pillars/:pid/rotate',
      { params, body },
      await call('GET /pillars/:pid', { params }),
      reason,
    );
    announce(
      `${nameOf(field)} ${per === 'minion' && only === undefined ? 'is being rotated' : 'is rotated'}.`,
    );
    onClose();
  };
  return (
    <Confirm
      title={`Rotate ${nameOf(field)}`}
      action={`Rotate for ${only ? 'this minion' : 'all its minions'}`}
      onConfirm={rotate}
      onCancel={onClose}
    >
      <p>Minions get a new value. Their states must apply it.</p>
      {previous === true && (
        <label class="check">
          <input type="checkbox" checked={dropsPrevious} onChange={() => setDropsPrevious(!dropsPrevious)} />
          Do not keep the present value as the previous one
        </label>
      )}
    </Confirm>
  );
}
