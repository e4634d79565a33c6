import { formatName } from '@colonnade/value/json';
import { useMemo, useRef, useState } from 'preact/hooks';
import type { Collection } from '../../api/fleet.ts';
import { useLoad } from '../../api/load.ts';
import { hasCollectionPermission, readCollections } from '../../api/permissions.ts';
import { Button } from '../../components/controls.tsx';
import { SearchPicker } from '../../components/picker.tsx';
import { ActionError } from '../../components/states.tsx';

type Props = { ids: readonly string[]; onChange: (ids: string[]) => void };

/** Edits the collections that a minion is explicitly assigned to, and their order. */
export function OrderedCollectionsEditor({ ids, onChange }: Props) {
  const box = useRef<HTMLDivElement>(null);
  const [text, setText] = useState('');
  const { data: collections, error } = useLoad(readCollections, []);
  const options = useMemo(() => collections && findAddable(collections, ids, text), [collections, ids, text]);
  const add = ({ id }: Collection) => {
    setText('');
    onChange([...ids, id]);
  };
  const remove = (index: number) => {
    box.current?.querySelector('input')?.focus();
    onChange(ids.toSpliced(index, 1));
  };
  const move = (from: number, to: number) => {
    if (to < 0 || to >= ids.length) return;
    onChange(ids.toSpliced(from, 1).toSpliced(to, 0, ids[from] as string));
    // A row loses the focus when it is moved in the DOM.
    const pressedButton = document.activeElement as HTMLElement;
    requestAnimationFrame(() => pressedButton.focus());
  };
  return (
    <div class="order" ref={box}>
      <SearchPicker
        label="Add a collection"
        text={text}
        onTextChange={setText}
        options={options}
        describe={({ id, name }) => ({ name: formatName(id), note: name === id ? '' : formatName(name) })}
        onPick={add}
        empty="No other collection covered by your role has this name."
      />
      <ActionError error={error} />
      <ol aria-label="Assigned collections">
        {ids.map((id, index) => (
          <li key={id}>
            <b>{formatName(id)}</b>
            <Button label={`Move ${formatName(id)} up`} onClick={() => move(index, index - 1)}>
              ↑
            </Button>
            <Button label={`Move ${formatName(id)} down`} onClick={() => move(index, index + 1)}>
              ↓
            </Button>
            <Button
              label={`Remove ${formatName(id)}`}
              disabled={!hasCollectionPermission('minion:write', id)}
              onClick={() => remove(index)}
            >
              Remove
            </Button>
          </li>
        ))}
      </ol>
      <small class="faint">
        {ids.length === 0 ? 'It is not assigned to any collection.' : 'A later collection wins.'}
      </small>
    </div>
  );
}

/** An exact ID match comes first. */
function findAddable(
  collections: readonly Collection[],
  assignedIds: readonly string[],
  text: string,
): Collection[] {
  const searchTerm = text.trim().toLowerCase();
  const isExact = ({ id }: Collection) => Number(id.toLowerCase() === searchTerm);
  return collections
    .filter(({ id, name }) => `${id} ${name}`.toLowerCase().includes(searchTerm))
    .filter(({ id }) => !assignedIds.includes(id) && hasCollectionPermission('minion:write', id))
    .sort((a, b) => isExact(b) - isExact(a));
}
