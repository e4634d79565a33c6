import { formatName } from '@colonnade/value/json';
import { callApi } from '../../api/client.ts';
import { type Collection, deleteCollection } from '../../api/fleet.ts';
import { useLoad } from '../../api/load.ts';
import { listProtections } from '../../api/protections.ts';
import { ConfirmForm } from '../../components/confirm.tsx';
import { Modal, ReadOnlyDialogBody } from '../../components/modal.tsx';
import { ActionError } from '../../components/states.tsx';
import { showToast } from '../../components/toast.tsx';
import { focusOn } from '../../lib/keyboard.ts';
import { linkTo, navigate } from '../../lib/router.ts';
import { readMemberServices } from './member-services.tsx';
import type { CollectionsById } from './tree.ts';

const MAX_NAMES_SHOWN = 5;

type Props = { tree: CollectionsById; collection: Collection; onClose: () => void };
/** Something that keeps a collection from being deleted. */
type DeletionBlocker = { label: string; names: string[]; remedy: string };

/** Deletes a collection, or explains what prevents that. The user's role must cover minions. */
export function DeleteCollectionDialog({ tree, collection, onClose }: Props) {
  const { id, parent_id: parent } = collection;
  const { data: blockers, error } = useLoad((signal) => findBlockers(tree, id, signal), [tree]);
  const remove = async (reason: string) => {
    await deleteCollection(collection, reason);
    showToast(`The collection ${formatName(id)} was deleted.`);
    navigate(linkTo(parent !== null && tree.has(parent) ? ['collections', parent] : ['collections']));
    onClose();
    // The focused button disappears along with the collection.
    requestAnimationFrame(() => focusOn('.tree .list'));
  };
  if (blockers === undefined && error === undefined) return null;
  const title = `Delete ${formatName(id)}`;
  return (
    <Modal label={title} onClose={onClose}>
      {blockers?.length === 0 ? (
        <ConfirmForm title={title} action="Delete" onConfirm={remove} onCancel={onClose}>
          <p>Its membership rule and schemas are deleted too. This cannot be undone.</p>
        </ConfirmForm>
      ) : (
        <ReadOnlyDialogBody title={`${formatName(id)} cannot be deleted yet`} onClose={onClose}>
          {blockers?.map(({ label, names, remedy }) => (
            <p key={label} class="alarm" role="alert">
              <b>It still has {label}:</b> {names.slice(0, MAX_NAMES_SHOWN).map(formatName).join(', ')}
              {names.length > MAX_NAMES_SHOWN && ' and more'}. {remedy}
            </p>
          ))}
          <ActionError error={error} />
        </ReadOnlyDialogBody>
      )}
    </Modal>
  );
}

async function findBlockers(
  tree: CollectionsById,
  id: string,
  signal: AbortSignal,
): Promise<DeletionBlocker[]> {
  const [{ pillars }, members, services, protections] = await Promise.all([
    callApi('GET /collections/:id', { params: { id }, signal }),
    callApi('GET /minions', { query: { collection: id, limit: String(MAX_NAMES_SHOWN + 1) }, signal }),
    readMemberServices([id], signal),
    listProtections(signal),
  ]);
  const toIds = (records: readonly { id: string }[]) => records.map((record) => record.id);
  const hasRule = tree.get(id)?.rule !== undefined;
  const blockers: DeletionBlocker[] = [
    {
      label: 'collections below it',
      names: toIds([...tree.values()].filter(({ parent_id }) => parent_id === id)),
      remedy: 'Move or delete them first.',
    },
    {
      label: 'members',
      names: toIds(members.items),
      remedy: hasRule ? 'Remove them and the membership rule first.' : 'Remove them first.',
    },
    { label: 'services', names: services, remedy: 'Remove it from each with colonnade service set first.' },
    { label: 'pillars', names: pillars.map(({ name }) => name), remedy: 'Move or delete them first.' },
    {
      label: 'a protection',
      names: toIds(protections.filter(({ collection }) => collection === id)),
      remedy: 'An admin must delete it first.',
    },
  ];
  return blockers.filter(({ names }) => names.length > 0);
}
