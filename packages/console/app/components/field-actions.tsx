import { escapeInvisible, formatName, type ValueObject } from '@colonnade/value/json';
import { getRecipe } from '@colonnade/value/outline';
import { useState } from 'preact/hooks';
import { callApi } from '../api/client.ts';
import { submitWrite } from '../api/write.ts';
import { ConfirmForm } from './confirm.tsx';
import { OpenEditorOnMount } from './editor.tsx';
import { showToast } from './toast.tsx';

/** A marker in a stored pillar. `field` is its path. */
export type FieldActionProps = { pid: string; field: string; marker: ValueObject; onClose: () => void };

export function SecretFieldEditor({ pid, field, marker, onClose }: FieldActionProps) {
  return <OpenEditorOnMount task={{ kind: 'field', pid, field, marker }} onClose={onClose} />;
}

/**
 * Asks crypto-kms to regenerate a value.
 * @param minion `MASTER/ID`, if a minion is being shown
 */
export function RotateGeneratedFieldForm({
  pid,
  field,
  marker,
  minion,
  onClose,
}: FieldActionProps & { minion?: string }) {
  const { per, previous } = getRecipe(marker);
  const [dropsPrevious, setDropsPrevious] = useState(false);
  const targetMinion = per === 'minion' ? minion : undefined;
  const rotate = async (reason: string) => {
    const body = {
      field,
      drop_previous: dropsPrevious,
      ...(targetMinion !== undefined && { minion: targetMinion }),
    };
    const params = { pid };
    const pillar = await callApi('GET /pillars/:pid', { params });
    await submitWrite('POST /pillars/:pid/rotate', { params, body }, pillar, reason);
    const name = escapeInvisible(field) || formatName(pillar.name);
    showToast(
      `${name} ${per === 'minion' && targetMinion === undefined ? 'is being rotated' : 'was rotated'}.`,
    );
    onClose();
  };
  return (
    <ConfirmForm
      title={`Rotate ${escapeInvisible(field) || 'the value'}`}
      action={`Rotate for ${targetMinion ? 'this minion' : 'all its minions'}`}
      onConfirm={rotate}
      onCancel={onClose}
    >
      <p>Minions get a new value, which their states then have to apply.</p>
      {previous === true && (
        <label class="check">
          <input type="checkbox" checked={dropsPrevious} onChange={() => setDropsPrevious(!dropsPrevious)} />
          Do not keep the current value as the previous one
        </label>
      )}
    </ConfirmForm>
  );
}
