import { showName } from '@colonnade/value/json';
import { useMemo, useState } from 'preact/hooks';
import { createCollection, deleteCollection } from '../../api/fleet.ts';
import { mayOnCollection, ownCollections } from '../../api/rights.ts';
import { go, linkTo } from '../../lib/address.ts';
import { Confirm } from '../../parts/confirm.tsx';
import { TextField } from '../../parts/labelled.tsx';
import { Modal } from '../../parts/modal.tsx';
import { announce } from '../../parts/toast.tsx';
import { findParents, ParentChoice } from './parent-choice.tsx';
import type { Tree } from './tree.ts';

const TITLE = 'New collection';

export function mayCreate(tree: Tree): boolean {
  return canCreateAtTopLevel(tree) || findParents(tree).length > 0;
}

/** A role may name a collection that does not exist yet, in which case the user may create it. */
function canCreateAtTopLevel(tree: Tree): boolean {
  const missing = ownCollections().filter((id) => !tree.has(id));
  return [undefined, ...missing].some((id) => mayOnCollection('collection:write', id));
}

type Props = { tree: Tree; below: string | undefined; onClose: () => void };

/** Creates a collection and opens it. `below` is the initially selected parent. */
export function CreateCollection({ tree, below, onClose }: Props) {
  const parents = useMemo(() => [...(canCreateAtTopLevel(tree) ? [null] : []), ...findParents(tree)], [tree]);
  const [idInput, setIdInput] = useState('');
  const [name, setName] = useState('');
  const [parent, setParent] = useState(
    parents.find((candidate) => candidate === below) ?? parents[0] ?? null,
  );
  const id = idInput.trim();
  const problem = (id && findIdProblem(tree, id, parent)) || findNameFault(name);
  const save = async (reason: string) => {
    const created = await createCollection({ id, name: name.trim() || id, parent_id: parent }, reason);
    announce(`The collection ${showName(id)} was created.`, async () => {
      await deleteCollection(created);
      if (location.hash === linkTo(['collections', id])) go(linkTo(['collections']));
    });
    go(linkTo(['collections', id]));
    onClose();
  };
  return (
    <Modal label={TITLE} onClose={onClose}>
      <Confirm title={TITLE} action="Create" onConfirm={id && !problem ? save : undefined} onCancel={onClose}>
        <TextField
          label="ID"
          value={idInput}
          onChange={setIdInput}
          hint="For example, web-eu. It cannot be changed later."
        />
        {problem && (
          <p class="alarm" role="alert">
            {problem}
          </p>
        )}
        <TextField label="Display name (optional)" value={name} onChange={setName} />
        <ParentChoice parents={parents} value={parent} onChange={setParent} />
      </Confirm>
    </Modal>
  );
}

export function findNameFault(input: string): string | undefined {
  const name = input.trim();
  return showName(name) === name ? undefined : `This name has an invisible character: ${showName(name)}`;
}

function findIdProblem(tree: Tree, id: string, parent: string | null): string | undefined {
  if (tree.has(id)) return `The collection ${showName(id)} already exists.`;
  if (id === 'base') return 'base is the scope of every minion. Choose another ID.';
  if (/[:;,]/u.test(id)) return 'An ID cannot contain a colon, a semicolon or a comma.';
  if (showName(id) !== id) return `This ID has an invisible character: ${showName(id)}`;
  if (!mayOnCollection('collection:write', parent ?? id))
    return 'Your role does not cover this ID at the top level.';
  return undefined;
}
