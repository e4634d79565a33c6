import { formatName } from '@colonnade/value/json';
import { useState } from 'preact/hooks';
import { type Minion, readMinion, saveMemberships } from '../../api/fleet.ts';
import { useAction, useLoad } from '../../api/load.ts';
import { hasMinionPermission } from '../../api/permissions.ts';
import { useIsHeldByProtection } from '../../api/safeguards.ts';
import { ConfirmForm } from '../../components/confirm.tsx';
import { Button } from '../../components/controls.tsx';
import { Modal } from '../../components/modal.tsx';
import { ActionError } from '../../components/states.tsx';
import { showToast } from '../../components/toast.tsx';
import { useFormField } from '../../editor/form-drafts.ts';
import { OrderedCollectionsEditor } from './collection-order.tsx';
import { MembershipPreviewList, useMembershipPreview } from './membership-preview.tsx';

/** The memberships that the user started from, and the ones they want. */
type Draft = { original: readonly string[]; desired: readonly string[] };

/** A button for changing a minion's collections, shown only to users with permission. */
export function EditMembershipsButton({ master, id }: { master: string; id: string }) {
  const [opened, setOpened] = useState<Minion>();
  const { run, error } = useAction();
  if (!hasMinionPermission('minion:write', { master, id })) return null;
  return (
    <>
      <Button onClick={() => run(() => readMinion({ master, id }).then(setOpened))}>Collections…</Button>
      <ActionError error={error} />
      {opened && <Dialog opened={opened} onClose={() => setOpened(undefined)} />}
    </>
  );
}

/**
 * Saves memberships and shows a confirmation with Undo.
 * @throws the errors of `saveMemberships`
 */
export async function saveMembershipsWithUndo(
  minion: Minion,
  collections: readonly string[],
  reason: string,
  text: string,
): Promise<void> {
  const saved = await saveMemberships(minion, collections, reason);
  showToast(text, () => saveMemberships(saved, minion.collections));
}

function Dialog({ opened, onClose }: { opened: Minion; onClose: () => void }) {
  // After a conflict, this reloads to show the other user's version.
  const minion = useLoad((signal) => readMinion(opened, signal), []).data ?? opened;
  const { master, id } = minion;
  const title = `Collections of ${formatName(id)}`;
  const [draft, setDraft] = useFormField<Draft>(title, 'collections', {
    original: opened.collections,
    desired: opened.collections,
  });
  const collections = rebase(draft, minion.collections);
  const isChanged = collections.join() !== minion.collections.join();
  const preview = useMembershipPreview(isChanged ? { master, id, collections } : undefined);
  const isHeld = useIsHeldByProtection([
    ...collections,
    ...minion.collections,
    ...(minion.rule_collections ?? []),
  ]);
  const save = async (reason: string) => {
    await saveMembershipsWithUndo(
      minion,
      collections,
      reason,
      `The collections of ${formatName(id)} were saved.`,
    );
    onClose();
  };
  const byRule = minion.rule_collections?.map(formatName).join(', ');
  return (
    <Modal label={title} onClose={onClose}>
      <ConfirmForm
        title={title}
        action="Save"
        isHeld={isHeld}
        onConfirm={isChanged && preview.isSettled ? save : undefined}
        onCancel={onClose}
      >
        <OrderedCollectionsEditor
          ids={collections}
          onChange={(desired) => setDraft({ original: minion.collections, desired })}
        />
        {isChanged && <MembershipPreviewList preview={preview} />}
        {!isChanged && byRule && <p class="faint">By rule, it is in {byRule}.</p>}
      </ConfirmForm>
    </Modal>
  );
}

/** Updates the draft with the memberships that others have added or removed since it was started. */
function rebase({ original, desired }: Draft, current: readonly string[]): string[] {
  const keptIds = desired.filter((id) => current.includes(id) || !original.includes(id));
  return [...new Set([...keptIds, ...current.filter((id) => !original.includes(id))])];
}
