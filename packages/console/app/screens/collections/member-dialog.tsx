import { showName } from '@colonnade/value/json';
import { useState } from 'preact/hooks';
import { call } from '../../api/client.ts';
import type { Minion } from '../../api/fleet.ts';
import { useLoad } from '../../api/load.ts';
import { useIsHeld } from '../../api/safeguards.ts';
import { Confirm } from '../../parts/confirm.tsx';
import { Modal } from '../../parts/modal.tsx';
import { Picker } from '../../parts/picker.tsx';
import { ActionError } from '../../parts/states.tsx';
import { readMinion, saveAndAnnounce } from '../minions/memberships.tsx';
import { OutlookList, useOutlook } from '../minions/outlook.tsx';

/** Fetch more results than the picker shows, so that an exact match is likely to be among them. */
const SEARCHED = '100';

const WORDS = {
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

export type Deed = keyof typeof WORDS;
type Props = { collection: string; deed: Deed; onClose: () => void };

/** Adds a minion to a collection or removes it, after previewing the effect on that minion. */
export function ChangeMember({ collection, deed, onClose }: Props) {
  const words = WORDS[deed];
  const [text, setText] = useState('');
  const [picked, setPicked] = useState<Minion>();
  const found = useMatches(text.trim(), deed === 'remove' ? collection : undefined);
  // After a conflict, this reloads to show the other user's version.
  const present = useLoad((signal) => picked && readMinion(picked, signal), [picked]);
  const minion = present.isStale ? undefined : present.data;
  const fault = minion && findFault(minion, collection, deed);
  const others = minion?.collections.filter((id) => id !== collection) ?? [];
  const collections = deed === 'add' ? [...others, collection] : others;
  const isPossible = minion !== undefined && fault === undefined;
  const outlook = useOutlook(isPossible ? { master: minion.master, id: minion.id, collections } : undefined);
  const isHeld = useIsHeld([collection, ...others, ...(minion?.rule_collections ?? [])]);
  const save = async (one: Minion, reason: string) => {
    await saveAndAnnounce(
      one,
      collections,
      reason,
      `${showName(one.id)} was ${words.done} ${showName(collection)}.`,
    );
    onClose();
  };
  const choose = (one: Minion | undefined, name: string) => {
    setPicked(one);
    setText(name);
  };
  const title = `${words.title} ${showName(collection)}`;
  return (
    <Modal label={title} onClose={onClose}>
      <Confirm
        title={title}
        action={words.action}
        isHeld={isHeld}
        onConfirm={isPossible && outlook.isSettled ? (reason) => save(minion, reason) : undefined}
        onCancel={onClose}
      >
        <Picker
          label="Minion"
          opensAtOnce
          text={text}
          onText={(typed) => choose(undefined, typed)}
          options={found.isStale ? undefined : found.data}
          describe={({ id, master }) => ({ name: showName(id), note: `on ${master}` })}
          onPick={(one) => choose(one, one.id)}
          empty={words.empty}
        />
        <ActionError error={found.error ?? present.error} />
        {minion && (
          <p role="status">
            <b>{showName(minion.id)}</b> on {minion.master} {fault ?? describeAfter(collections)}
          </p>
        )}
        {isPossible && <OutlookList outlook={outlook} />}
      </Confirm>
    </Modal>
  );
}

/** Loads the minions whose ID contains the search text, with an exact match first. */
function useMatches(search: string, collection: string | undefined) {
  return useLoad(
    async (signal) => {
      const query = { search: search || undefined, collection, limit: SEARCHED };
      const { items } = await call('GET /minions', { query, signal });
      return items.sort((a, b) => Number(b.id === search) - Number(a.id === search));
    },
    [search],
  );
}

function findFault(
  { collections, rule_collections }: Minion,
  collection: string,
  deed: Deed,
): string | undefined {
  if (collections.includes(collection)) return deed === 'add' ? 'is already a member.' : undefined;
  if (deed === 'add') return undefined;
  return rule_collections?.includes(collection)
    ? 'is a member by rule. To remove it, change the membership rule.'
    : 'is not a member.';
}

function describeAfter(collections: readonly string[]): string {
  if (collections.length === 0) return 'will not be assigned to any collection.';
  return `will be in ${collections.map(showName).join(', ')}.${collections.length > 1 ? ' A later collection wins.' : ''}`;
}
