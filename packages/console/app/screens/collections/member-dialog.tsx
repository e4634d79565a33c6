import { formatName } from '@colonnade/value/json';
import { callApi } from '../../api/client.ts';
import type { Minion } from '../../api/fleet.ts';
import { readMinion } from '../../api/fleet.ts';
import { useLoad } from '../../api/load.ts';
import { hasMinionPermission, seesOnlyTeamMinions } from '../../api/permissions.ts';
import { useIsHeldByProtection } from '../../api/safeguards.ts';
import { ConfirmForm } from '../../components/confirm.tsx';
import { Modal } from '../../components/modal.tsx';
import { SearchPicker } from '../../components/picker.tsx';
import { ActionError } from '../../components/states.tsx';
import { useFormField } from '../../editor/form-drafts.ts';
import { MembershipPreviewList, useMembershipPreview } from '../minions/membership-preview.tsx';
import { saveMembershipsWithUndo } from '../minions/memberships.tsx';

/** Fetch more results than the picker shows, so that an exact match is likely to be among them. */
const SEARCH_LIMIT = '100';

const LABELS = {
  add: {
    action: 'Add',
    title: 'Add a minion to',
    done: 'added to',
    empty: 'No registered minion has this name.',
  },
  remove: {
    action: 'Remove',
    title: 'Remove a minion from',
    done: 'removed from',
    empty: 'No member has this name.',
  },
};

export type MemberAction = keyof typeof LABELS;
type Props = { collection: string; action: MemberAction; onClose: () => void };

/** Adds a minion to a collection or removes it, after previewing the effect on that minion. */
export function AddOrRemoveMemberDialog({ collection, action, onClose }: Props) {
  const labels = LABELS[action];
  const title = `${labels.title} ${formatName(collection)}`;
  const [text, setText] = useFormField(title, 'text', '');
  const [picked, setPicked] = useFormField<Pick<Minion, 'master' | 'id'> | null>(title, 'picked', null);
  const matches = useMatches(text.trim(), action === 'remove' ? collection : undefined);
  // After a conflict, this reloads to show the other user's version.
  const current = useLoad((signal) => (picked ? readMinion(picked, signal) : undefined), [picked]);
  const minion = current.isStale ? undefined : current.data;
  const problem = minion && findProblem(minion, collection, action);
  const others = minion?.collections.filter((id) => id !== collection) ?? [];
  const collections = action === 'add' ? [...others, collection] : others;
  const isPossible = minion !== undefined && problem === undefined;
  const preview = useMembershipPreview(
    isPossible ? { master: minion.master, id: minion.id, collections } : undefined,
  );
  const isHeld = useIsHeldByProtection([collection, ...others, ...(minion?.rule_collections ?? [])]);
  const save = async (member: Minion, reason: string) => {
    await saveMembershipsWithUndo(
      member,
      collections,
      reason,
      `${formatName(member.id)} was ${labels.done} ${formatName(collection)}.`,
    );
    onClose();
  };
  const choose = (choice: Minion | undefined, name: string) => {
    setPicked(choice ? { master: choice.master, id: choice.id } : null);
    setText(name);
  };
  return (
    <Modal label={title} onClose={onClose}>
      <ConfirmForm
        title={title}
        action={labels.action}
        isHeld={isHeld}
        onConfirm={isPossible && preview.isSettled ? (reason) => save(minion, reason) : undefined}
        onCancel={onClose}
      >
        <SearchPicker
          label="Minion"
          isInitiallyOpen={picked === null}
          text={text}
          onTextChange={(input) => choose(undefined, input)}
          options={matches.isStale ? undefined : matches.data}
          describe={({ id, master }) => ({ name: formatName(id), note: `on ${master}` })}
          onPick={(choice) => choose(choice, choice.id)}
          empty={seesOnlyTeamMinions() ? 'None of your team’s minions matches.' : labels.empty}
        />
        <ActionError error={matches.error ?? current.error} />
        {minion && (
          <p role="status">
            <b>{formatName(minion.id)}</b> on {minion.master} {problem ?? describeNewMemberships(collections)}
          </p>
        )}
        {isPossible && <MembershipPreviewList preview={preview} />}
      </ConfirmForm>
    </Modal>
  );
}

/** Loads the minions whose ID contains the search text, with an exact match first. */
function useMatches(search: string, collection: string | undefined) {
  return useLoad(
    async (signal) => {
      const query = { search: search || undefined, collection, limit: SEARCH_LIMIT };
      const { items } = await callApi('GET /minions', { query, signal });
      return items.sort((a, b) => Number(b.id === search) - Number(a.id === search));
    },
    [search],
  );
}

function findProblem(
  { master, id, collections, rule_collections }: Minion,
  collection: string,
  action: MemberAction,
): string | undefined {
  if (!hasMinionPermission('minion:write', { master, id })) return 'is not one of your team’s minions.';
  if (collections.includes(collection)) return action === 'add' ? 'is already a member.' : undefined;
  if (action === 'add') return undefined;
  return rule_collections?.includes(collection)
    ? 'is a member by rule. To remove it, change the membership rule.'
    : 'is not a member.';
}

function describeNewMemberships(collections: readonly string[]): string {
  if (collections.length === 0) return 'will not be assigned to any collection.';
  return `will be in ${collections.map(formatName).join(', ')}.${collections.length > 1 ? ' A later collection wins.' : ''}`;
}
