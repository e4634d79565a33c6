import { formatName } from '@colonnade/value/json';
import { useMemo } from 'preact/hooks';
import { canReadEstate } from '../../api/client.ts';
import { type Collection, type EditableCollectionFields, updateCollection } from '../../api/fleet.ts';
import { useLoad } from '../../api/load.ts';
import { canPlaceCollection, hasGlobalPermission } from '../../api/permissions.ts';
import { useIsHeldByProtection } from '../../api/safeguards.ts';
import { ConfirmForm } from '../../components/confirm.tsx';
import { TextField } from '../../components/form-fields.tsx';
import { Modal } from '../../components/modal.tsx';
import { showToast } from '../../components/toast.tsx';
import { useFormField } from '../../editor/form-drafts.ts';
import { findInvisibleCharacterProblem } from './create.tsx';
import { listAllowedParents, ParentChoice } from './parent-choice.tsx';
import { BrokenReferenceCheckNotice, checkMoveForBrokenReferences } from './references.tsx';
import { type CollectionsById, getPathFromRoot } from './tree.ts';

type Props = { tree: CollectionsById; collection: Collection; onClose: () => void };

/** Changes a collection's display name or parent. */
export function EditCollectionDialog({ tree, collection, onClose }: Props) {
  const displayId = formatName(collection.id);
  const canMove = canPlaceCollection(collection.id);
  const title = `${canMove ? 'Rename or move' : 'Rename'} ${displayId}`;
  // Track only the fields that the user edited, so that the others follow a newer version.
  const [draft, setDraft] = useFormField<Partial<EditableCollectionFields>>(title, 'fields', {});
  const { name, parent_id: parent } = { ...collection, ...draft };
  const parents = useMemo(() => listPossibleParents(tree, collection), [tree, collection]);
  const isMoved = parent !== collection.parent_id;
  const dryRun = useLoad(
    (signal) =>
      isMoved && canReadEstate()
        ? checkMoveForBrokenReferences(tree, collection.id, parent, signal)
        : undefined,
    [isMoved, parent],
  );
  const isHeld = useIsHeldByProtection([collection.id, parent ?? []].flat()) && isMoved;
  const isRenamed = name !== collection.name;
  const problem = isRenamed ? findInvisibleCharacterProblem(name) : undefined;
  const isReady = name.trim() !== '' && problem === undefined && (isMoved ? !dryRun.isStale : isRenamed);
  const save = async (reason: string) => {
    // Send the parent only if it changed, because sending it at all requires permission on the parent.
    const pickFields = (source: EditableCollectionFields) => ({
      name: source.name,
      parent_id: isMoved ? source.parent_id : undefined,
    });
    const saved = await updateCollection(
      collection,
      pickFields({ name: name.trim(), parent_id: parent }),
      reason,
    );
    showToast(`The collection ${displayId} was ${isMoved ? 'moved' : 'renamed'}.`, () =>
      updateCollection(saved, pickFields(collection)),
    );
    onClose();
  };
  return (
    <Modal label={title} onClose={onClose}>
      <ConfirmForm
        title={title}
        action="Save"
        isHeld={isHeld}
        onConfirm={isReady ? save : undefined}
        onCancel={onClose}
      >
        <TextField
          label="Display name"
          value={name}
          onChange={(text) => setDraft({ ...draft, name: text })}
          hint={`The ID ${displayId} does not change.`}
        />
        {problem && (
          <p class="alarm" role="alert">
            {problem}
          </p>
        )}
        {canMove && (
          <ParentChoice
            parents={parents}
            value={parent}
            onChange={(id) => setDraft({ ...draft, parent_id: id })}
          />
        )}
        {isMoved && (
          <MoveSummary
            from={getPathFromRoot(tree, collection.parent_id)}
            to={getPathFromRoot(tree, parent)}
          />
        )}
        {isMoved && <BrokenReferenceCheckNotice dryRun={dryRun} />}
      </ConfirmForm>
    </Modal>
  );
}

/**
 * Lists the possible parents. A tree has a single owner, and a collection cannot be its own ancestor. Moving to the top
 * level takes a collection out of every scoped role, so it requires a role for the whole estate.
 */
function listPossibleParents(tree: CollectionsById, { id, owner, parent_id }: Collection): (string | null)[] {
  const others = listAllowedParents(tree).filter(
    (candidate) => tree.get(candidate)?.owner === owner && !getPathFromRoot(tree, candidate).includes(id),
  );
  const parents = [...(hasGlobalPermission('collection:write') ? [null] : []), ...others];
  return parents.includes(parent_id) ? parents : [parent_id, ...parents];
}

function MoveSummary({ from, to }: { from: string[]; to: string[] }) {
  const formatDifference = (ids: string[], otherIds: string[]) =>
    ids
      .filter((id) => !otherIds.includes(id))
      .map(formatName)
      .join(', ');
  const lost = formatDifference(from, to);
  const gained = formatDifference(to, from);
  return (
    <div role="status">
      {lost && <p class="was">Its minions no longer get the pillars of {lost} through it.</p>}
      {gained && <p class="is">Its minions get the pillars of {gained}, including secrets.</p>}
    </div>
  );
}
