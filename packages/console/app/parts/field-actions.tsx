import { escapeInvisible, showName, type ValueObject } from '@colonnade/value/json';
import { recipeOf } from '@colonnade/value/outline';
import { useState } from 'preact/hooks';
import { call } from '../api/client.ts';
import { write } from '../api/write.ts';
import { Confirm } from './confirm.tsx';
import { Opener } from './editor.tsx';
import { announce } from './toast.tsx';

/** A marker in a stored pillar. `field` is its path. */
export type FieldProps = { pid: string; field: string; marker: ValueObject; onClose: () => void };

export function ReplaceField({ pid, field, marker, onClose }: FieldProps) {
  return <Opener task={{ kind: 'field', pid, field, marker }} onClose={onClose} />;
}

/**
 * Asks crypto-kms to regenerate a value.
 * @param minion `MASTER/ID`, if a minion is being shown
 */
export function RotateField({ pid, field, marker, minion, onClose }: FieldProps & { minion?: string }) {
  const { per, previous } = recipeOf(marker);
  const [dropsPrevious, setDropsPrevious] = useState(false);
  const targetMinion = per === 'minion' ? minion : undefined;
  const rotate = async (reason: string) => {
    const body = {
      field,
      drop_previous: dropsPrevious,
      ...(targetMinion !== undefined && { minion: targetMinion }),
    };
    const params = { pid };
    const pillar = await call('GET /pillars/:pid', { params });
    await write('POST /pillars/:pid/rotate', { params, body }, pillar, reason);
    const name = escapeInvisible(field) || showName(pillar.name);
    announce(
      `${name} ${per === 'minion' && targetMinion === undefined ? 'is being rotated' : 'was rotated'}.`,
    );
    onClose();
  };
  return (
    <Confirm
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
    </Confirm>
  );
}
