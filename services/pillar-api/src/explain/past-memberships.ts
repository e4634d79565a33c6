import type { PastMemberships } from '@colonnade/contracts';
import type { CollectionRecord, EstateStore, RecordState, VersionMetadata } from '@colonnade/estate-store';
import { AUTO_ENV } from '@colonnade/merge';

type MinionQuery = {
  master: string;
  minion_id: string;
  pillarenv: string;
  collections?: string[] | undefined;
};
type PickedState = { label: string; state: RecordState<{ tick: number }> };

type PastPlacement = {
  /** Undefined if nothing has changed since then, or if the minion did not exist. */
  memberships: PastMemberships | undefined;
  /** The next change to each record. When a time is converted to a tick, the result precedes all of these. */
  nextChanges: Pick<VersionMetadata, 'tick' | 'updatedAtMs'>[];
  /** Returns one sentence for each record that is unknown at this tick. */
  listGaps(tick: number): string[];
};

/**
 * Reads a minion's memberships, their ancestors and its master's environments as of a clock or time. If the history has
 * a gap, the next known state is used.
 */
export async function readPastMemberships(
  store: Pick<EstateStore, 'readStates'>,
  query: MinionQuery,
  at: number | string,
): Promise<PastPlacement> {
  const picked: PickedState[] = [];
  const missingNotes: string[] = [];
  const pick = <R extends { tick: number }>(
    label: string,
    states: readonly RecordState<R>[],
  ): R | undefined => {
    const state = states.find(
      ({ end }) => end === undefined || (typeof at === 'number' ? end.tick > at : end.atMs > Date.parse(at)),
    );
    if (state !== undefined) picked.push({ label, state });
    return state?.record;
  };
  const tree = new Map<string, CollectionRecord | undefined>();
  /**
   * Adds a collection and its ancestors to `tree`.
   * @returns the ID, or undefined if the collection is unknown or is its own ancestor, which a gap in the history can
   * cause
   */
  const addWithAncestors = async (id: string | undefined): Promise<string | undefined> => {
    if (id === undefined || tree.has(id)) return id && tree.get(id)?.id;
    tree.set(id, undefined);
    const record = pick(`collection ${id}`, await store.readStates('collections', id));
    if (record === undefined)
      missingNotes.push(`collection ${id} has no history for that moment, so it is left out`);
    else tree.set(id, { ...record, parentId: await addWithAncestors(record.parentId) });
    return record?.id;
  };

  const key = `${query.master}/${query.minion_id}`;
  const minion = pick(`minion ${key}`, await store.readStates('minions', key));
  if (minion === undefined) return { memberships: undefined, nextChanges: [], listGaps: () => [] };
  for (const id of query.collections ?? minion.collections) await addWithAncestors(id);
  const master =
    query.pillarenv === AUTO_ENV
      ? undefined
      : pick(`master ${query.master}`, await store.readStates('masters', query.master));
  const nextChanges = picked.flatMap(({ state: { end } }) =>
    end ? [{ tick: end.tick, updatedAtMs: end.atMs }] : [],
  );
  const memberships: PastMemberships = {
    collections: minion.collections.filter((id) => tree.get(id) !== undefined),
    ...(minion.byRule && { by_rule: [...minion.byRule] }),
    tree: [...tree.values()]
      .filter((collection) => collection !== undefined)
      .map(({ id, parentId, owner }) => ({ id, owner, ...(parentId && { parent_id: parentId }) })),
    ...(master && { envs: [...master.envs] }),
  };
  return {
    memberships: nextChanges.length + missingNotes.length === 0 ? undefined : memberships,
    nextChanges,
    listGaps: (tick) => [
      ...picked.filter(({ state }) => state.record.tick > tick).map(describeGap),
      ...missingNotes,
    ],
  };
}

function describeGap({ label, state }: PickedState): string {
  return `${label} has no history for that moment, so its state at clock ${state.record.tick} is used`;
}
