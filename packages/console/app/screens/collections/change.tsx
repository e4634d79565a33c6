import { showName } from '@colonnade/value/json';
import { useMemo, useState } from 'preact/hooks';
import { seesEstate } from '../../api/client.ts';
import { type Collection, changeCollection, type Placement } from '../../api/fleet.ts';
import { useLoad } from '../../api/load.ts';
import { mayEverywhere } from '../../api/rights.ts';
import { useIsHeld } from '../../api/safeguards.ts';
import { Confirm } from '../../parts/confirm.tsx';
import { TextField } from '../../parts/labelled.tsx';
import { Modal } from '../../parts/modal.tsx';
import { announce } from '../../parts/toast.tsx';
import { findNameFault } from './create.tsx';
import { findParents, ParentChoice } from './parent-choice.tsx';
import { ReferenceCheck, tryMove } from './references.tsx';
import { branchOf, type Tree } from './tree.ts';

type Props = { tree: Tree; collection: Collection; onClose: () => void };

/** Changes a collection's display name or parent. */
export function ChangeCollection({ tree, collection, onClose }: Props) {
  // Track only the fields that the user edited, so that the others follow a newer version.
  const [draft, setDraft] = useState<Partial<Placement>>({});
  const { name, parent_id: parent } = { ...collection, ...draft };
  const parents = useMemo(() => listPossibleParents(tree, collection), [tree, collection]);
  const isMoved = parent !== collection.parent_id;
  const dryRun = useLoad(
    (signal) => (isMoved && seesEstate() ? tryMove(tree, collection.id, parent, signal) : undefined),
    [isMoved, parent],
  );
  const isHeld = useIsHeld([collection.id, parent ?? []].flat()) && isMoved;
  const isRenamed = name !== collection.name;
  const problem = isRenamed ? findNameFault(name) : undefined;
  const isReady = name.trim() !== '' && problem === undefined && (isMoved ? !dryRun.isStale : isRenamed);
  const displayId = showName(collection.id);
  const save = async (reason: string) => {
    // Send the parent only if it changed, because sending it at all requires permission on the parent.
    const pickFields = (source: Placement) => ({
      name: source.name,
      parent_id: isMoved ? source.parent_id : undefined,
    });
    const saved = await changeCollection(
      collection,
      pickFields({ name: name.trim(), parent_id: parent }),
      reason,
    );
    announce(`The collection ${displayId} was ${isMoved ? 'moved' : 'renamed'}.`, () =>
      changeCollection(saved, pickFields(collection)),
    );
    onClose();
  };
  const title = `Rename or move ${displayId}`;
  return (
    <Modal label={title} onClose={onClose}>
      <Confirm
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
        <ParentChoice
          parents={parents}
          value={parent}
          onChange={(id) => setDraft({ ...draft, parent_id: id })}
        />
        {isMoved && <MoveSummary from={branchOf(tree, collection.parent_id)} to={branchOf(tree, parent)} />}
        {isMoved && <ReferenceCheck trial={dryRun} />}
      </Confirm>
    </Modal>
  );
}

/**
 * Lists the possible parents. A tree has a single owner, and a collection cannot be its own ancestor. Moving to the top
 * level takes a collection out of every scoped role, so it requires a role for the whole estate.
 */
function listPossibleParents(tree: Tree, { id, owner, parent_id }: Collection): (string | null)[] {
  const others = findParents(tree).filter(
    (candidate) => tree.get(candidate)?.owner === owner && !branchOf(tree, candidate).includes(id),
  );
  const parents = [...(mayEverywhere('collection:write') ? [null] : []), ...others];
  return parents.includes(parent_id) ? parents : [parent_id, ...parents];
}

function MoveSummary({ from, to }: { from: string[]; to: string[] }) {
  const formatDifference = (ours: string[], theirs: string[]) =>
    ours
      .filter((id) => !theirs.includes(id))
      .map(showName)
      .join(', ');
  const [lost, gained] = [formatDifference(from, to), formatDifference(to, from)];
  return (
    <div role="status">
      {lost && <p class="was">Its minions no longer get the pillars of {lost} through it.</p>}
      {gained && <p class="is">Its minions get the pillars of {gained}, including secrets.</p>}
    </div>
  );
}
