import { formatName } from '@colonnade/value/json';
import { useMemo } from 'preact/hooks';
import { createCollection, deleteCollection } from '../../api/fleet.ts';
import { canPlaceCollection, hasCollectionPermission, listRoleCollections } from '../../api/permissions.ts';
import { ConfirmForm } from '../../components/confirm.tsx';
import { TextField } from '../../components/form-fields.tsx';
import { Modal } from '../../components/modal.tsx';
import { showToast } from '../../components/toast.tsx';
import { useFormField } from '../../editor/form-drafts.ts';
import { linkTo, navigate } from '../../lib/router.ts';
import { listAllowedParents, ParentChoice } from './parent-choice.tsx';
import type { CollectionsById } from './tree.ts';

const TITLE = 'New collection';

export function canCreateCollection(tree: CollectionsById): boolean {
  return canCreateAtTopLevel(tree) || listAllowedParents(tree).length > 0;
}

/** A role may name a collection that does not exist yet, in which case the user may create it. */
function canCreateAtTopLevel(tree: CollectionsById): boolean {
  const missing = listRoleCollections().filter((id) => !tree.has(id));
  return [undefined, ...missing].some((id) => canPlaceCollection(id));
}

type Props = { tree: CollectionsById; initialParent: string | undefined; onClose: () => void };

/** Creates a collection and opens it. */
export function CreateCollectionDialog({ tree, initialParent, onClose }: Props) {
  const parents = useMemo(
    () => [...(canCreateAtTopLevel(tree) ? [null] : []), ...listAllowedParents(tree)],
    [tree],
  );
  const [idInput, setIdInput] = useFormField(TITLE, 'id', '');
  const [name, setName] = useFormField(TITLE, 'name', '');
  const [parent, setParent] = useFormField(
    TITLE,
    'parent',
    parents.find((candidate) => candidate === initialParent) ?? parents[0] ?? null,
  );
  const id = idInput.trim();
  const problem = (id && findIdProblem(tree, id, parent)) || findInvisibleCharacterProblem(name);
  const save = async (reason: string) => {
    const created = await createCollection({ id, name: name.trim() || id, parent_id: parent }, reason);
    showToast(`The collection ${formatName(id)} was created.`, async () => {
      await deleteCollection(created);
      if (location.hash === linkTo(['collections', id])) navigate(linkTo(['collections']));
    });
    navigate(linkTo(['collections', id]));
    onClose();
  };
  return (
    <Modal label={TITLE} onClose={onClose}>
      <ConfirmForm
        title={TITLE}
        action="Create"
        onConfirm={id && !problem ? save : undefined}
        onCancel={onClose}
      >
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
      </ConfirmForm>
    </Modal>
  );
}

export function findInvisibleCharacterProblem(input: string): string | undefined {
  const name = input.trim();
  return formatName(name) === name ? undefined : `This name has an invisible character: ${formatName(name)}`;
}

function findIdProblem(tree: CollectionsById, id: string, parent: string | null): string | undefined {
  if (tree.has(id)) return `The collection ${formatName(id)} already exists.`;
  if (id === 'base') return 'base is the scope of every minion. Choose another ID.';
  if (/[:;,]/u.test(id)) return 'An ID cannot contain a colon, a semicolon or a comma.';
  if (formatName(id) !== id) return `This ID has an invisible character: ${formatName(id)}`;
  if (!hasCollectionPermission('collection:write', parent ?? id))
    return 'Your role does not cover this ID at the top level.';
  return undefined;
}
