// A team sees a minion's merged pillar only if it may read every scope in it.
import {
  ColonnadeError,
  formatShortList,
  LOOKUP_COLLECTION_SUFFIX,
  matchesTeamPattern,
  may,
  minionTarget,
  type Rights,
  rootTarget,
  type TargetPlace,
} from '@colonnade/contracts';
import type { EstateStore, MinionRecord } from '@colonnade/estate-store';
import type { CollectionTree } from '@colonnade/merge';
import { indexCollections } from '../estate/collection-index.ts';
import { isLookupCollection } from './lookup-collections.ts';

type Minion = Pick<MinionRecord, 'master' | 'id' | 'collections'>;

export type MergeAccess = {
  /** Whether the caller may see a minion's merge for `auto`. Other environments need `canReadEnv` too. */
  canSee(minion: Minion): boolean;
  /** Returns those of the collections that keep the caller from seeing a member's merge. A team reads all ancestors of the others. */
  listUnreadable(collections: readonly string[]): readonly string[];
  canReadEnv(env: string): boolean;
  canRead(place: TargetPlace): boolean;
  /** Whether an editor of the caller's teams may change the collection, whatever the caller's own role is. */
  ownsCollection(id: string): boolean;
  /** The unreadable collections that hold only hidden pillars, such as lookup secrets. They block nothing, but their pillars must not be shown. */
  lookupCollections: ReadonlySet<string>;
};

/** Whether the caller sees merges through a team. Other callers see either all of them or none. */
export function isTeamViewer({ estateWide, teams }: Rights): boolean {
  return teams.length > 0 && !estateWide.has('estate:read');
}

/**
 * The result caches its verdicts, so use it for one request only.
 * @param tree the current tree by default
 */
export async function createMergeAccess(
  store: Pick<EstateStore, 'listCollections'> & Parameters<typeof isLookupCollection>[0],
  rights: Rights,
  tree?: CollectionTree,
): Promise<MergeAccess> {
  const collections = tree ?? indexCollections(await store.listCollections()).tree;
  // A role shows no merges, and may cover only some of a scope's names.
  const teamRights = { ...rights, scoped: [] };
  const editorRights: Rights = {
    ...teamRights,
    teams: rights.teams.map((grant) => ({ ...grant, role: 'editor' })),
  };
  const getBranch = (id: string) => (collections.get(id) ? collections.branch(id).toReversed() : [id]);
  const canRead = (place: TargetPlace) => may(teamRights, 'estate:read', place, getBranch);
  const canReadCollection = (tgtId: string) => canRead({ tgtType: 'collection', tgtId });

  const lookupCollections = new Set<string>();
  for (const collection of collections.records) {
    const { id, parentId } = collection;
    if (!isForOwnMaster(rights, id) || canReadCollection(id)) continue;
    if (parentId !== undefined && !canReadCollection(parentId)) continue;
    if (await isLookupCollection(store, collection)) lookupCollections.add(id);
  }

  const unreadableByMemberships = new Map<string, readonly string[]>();
  const listUnreadable = (ids: readonly string[]) => {
    const key = ids.join();
    const unreadable =
      unreadableByMemberships.get(key) ??
      ids.filter((id) => !lookupCollections.has(id) && !canReadCollection(id)).sort();
    unreadableByMemberships.set(key, unreadable);
    return unreadable;
  };
  return {
    canSee: (minion) =>
      canRead(minionTarget(minion.id, minion.master)) && listUnreadable(minion.collections).length === 0,
    listUnreadable,
    canReadEnv: (pillarenv) => canRead({ ...rootTarget, pillarenv }),
    canRead,
    ownsCollection: (tgtId) => may(editorRights, 'pillar:write', { tgtType: 'collection', tgtId }, getBranch),
    lookupCollections,
  };
}

function isForOwnMaster({ teams }: Rights, collectionId: string): boolean {
  if (!collectionId.endsWith(LOOKUP_COLLECTION_SUFFIX)) return false;
  const master = collectionId.slice(0, -LOOKUP_COLLECTION_SUFFIX.length);
  return teams.some(({ minions }) =>
    minions.some((pattern) => matchesTeamPattern(pattern.split('/')[0] ?? '', master)),
  );
}

/** @param unreadable the scopes that stop the caller, each written as in a team's `uses` */
export function createUnreadableMergeError(subject: string, unreadable: readonly string[]): ColonnadeError {
  const message = `${subject} includes ${formatShortList(unreadable, 10)}, which your team may not read`;
  const advice =
    'Ask someone who can read the whole estate. An admin can also share a collection or an environment through the team\'s "uses", but sharing a collection gives the team its secrets';
  return new ColonnadeError('forbidden', `${message}. ${advice}`, {
    reason: 'needs_right',
    details: { permission: 'estate:read', place: 'target' },
  });
}
