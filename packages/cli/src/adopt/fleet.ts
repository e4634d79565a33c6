import { LIMITS } from '@colonnade/contracts';
import type { SaltBoxCollection, SaltBoxData, SaltBoxMinion } from '@colonnade/estate-store/salt-box';
import type { AdoptionLedger } from './ledger.ts';

/**
 * An adopted collection. `branch` lists the collection IDs from the root down to this one, and `members` holds minion
 * IDs. If its query or an ancestor's was skipped, its members in Salt.Box are unknown, and `candidates` holds the
 * minions that match all the queries above the skipped one.
 */
type CollectionNode = {
  title: string;
  branch: readonly string[];
  members: ReadonlySet<string>;
  candidates?: ReadonlySet<string> | undefined;
};
/** Collections by ID. Parents come before their children, and older siblings before younger ones. */
export type AdoptedCollectionTree = ReadonlyMap<string, CollectionNode>;

/** The estate's current memberships by `MASTER/ID`, and the parent of each of its collections. */
export type ExistingMemberships = {
  memberships: ReadonlyMap<string, readonly string[]>;
  parents: ReadonlyMap<string, string | null>;
};

export type AdoptedMinion = SaltBoxMinion & { collections: readonly string[] };

/** @param owner the tree's owner, or undefined for the caller */
export function planCollectionTree(
  ledger: AdoptionLedger,
  source: SaltBoxData,
  owner: string | undefined,
): AdoptedCollectionTree {
  const tree = new Map<string, CollectionNode>();
  const children = Map.groupBy(source.collections, ({ parentId }) => parentId);
  const unvisited = new Set(source.collections);
  const toOrigin = ({ id, title }: SaltBoxCollection) => ({ kind: 'collection', id, name: title }) as const;
  const visit = (collection: SaltBoxCollection, parent: Omit<CollectionNode, 'title'>) => {
    const { id, title, parentId } = collection;
    unvisited.delete(collection);
    if (parent.branch.length >= LIMITS.collectionDepth) {
      const reason = `a tree can have at most ${LIMITS.collectionDepth} levels`;
      return ledger.omit(toOrigin(collection), 'misfit', reason);
    }
    const fields = { id, name: title, parent_id: parentId || null, ...(owner && { owner }) };
    if (!ledger.admit(toOrigin(collection), fields)) return;
    const members = parent.members.intersection(getMatchedMinions(ledger, collection));
    const candidates = parent.candidates ?? ('skipped' in collection.matches ? parent.members : undefined);
    const node = { title, branch: [...parent.branch, id], members, candidates };
    tree.set(id, node);
    for (const child of children.get(id) ?? []) visit(child, node);
  };
  const allMinionIds = new Set(source.minions.map(({ id }) => id));
  for (const root of children.get('') ?? []) visit(root, { branch: [], members: allMinionIds });
  for (const collection of unvisited)
    ledger.omit(toOrigin(collection), 'misfit', 'its parent is missing or not adopted');
  return tree;
}

function getMatchedMinions(
  ledger: AdoptionLedger,
  { id, title, matches }: SaltBoxCollection,
): ReadonlySet<string> {
  if ('minions' in matches) return matches.minions;
  const summary = `the collection "${title}" (${id}) and those below it get no members`;
  ledger.warnings.add(
    `${summary}: ${matches.skipped}. Add the minions with "colonnade minion add"; existing members are kept`,
  );
  return new Set();
}

/**
 * Plans the accepted masters and their minions.
 * @returns the adopted minions, by ID
 */
export function planMinions(
  ledger: AdoptionLedger,
  source: SaltBoxData,
  tree: AdoptedCollectionTree,
  fleet: ExistingMemberships | undefined,
): ReadonlyMap<string, AdoptedMinion> {
  const masters = new Set<string>();
  for (const { name, status } of source.masters) {
    const origin = { kind: 'master', id: name, name } as const;
    if (status !== 'accepted') ledger.omit(origin, 'unused', 'it is not accepted');
    else if (ledger.admit(origin, { id: name })) masters.add(name);
  }
  /** A collection that was created in Colonnade counts as its nearest adopted ancestor. */
  const findNearestNode = (id: string | null | undefined): CollectionNode | undefined =>
    typeof id === 'string' ? (tree.get(id) ?? findNearestNode(fleet?.parents.get(id))) : undefined;
  const adopted = new Map<string, AdoptedMinion>();
  for (const minion of source.minions) {
    const { id, master, name } = minion;
    const origin = { kind: 'minion', id, name: `${master}/${name}` } as const;
    const current = fleet?.memberships.get(origin.name) ?? [];
    // Any other member would inherit the pillars of an ancestor that Salt.Box keeps it out of.
    const mustStay = (collection: string) => findNearestNode(collection)?.candidates?.has(id) === true;
    const collections = keepMemberships(findDeepestCollections(tree, id), current, mustStay);
    if (!masters.has(master)) ledger.omit(origin, 'unused', 'its master is not adopted');
    else if (ledger.admit(origin, { master, id: name, collections }))
      adopted.set(id, { ...minion, collections });
  }
  return adopted;
}

/** Adds the current memberships that must stay. Positions count from the end, because later ones win. */
function keepMemberships(
  matched: readonly string[],
  current: readonly string[],
  mustStay: (id: string) => boolean,
): string[] {
  const reversed = matched.toReversed();
  for (const [index, id] of current.toReversed().entries()) if (mustStay(id)) reversed.splice(index, 0, id);
  return reversed.reverse();
}

/**
 * Finds the deepest collections that match a minion. That is enough, because members inherit the pillars of parent
 * collections.
 */
function findDeepestCollections(tree: AdoptedCollectionTree, minionId: string): string[] {
  const deepest = new Set<string>();
  for (const [id, { branch, members }] of tree) {
    if (!members.has(minionId)) continue;
    deepest.delete(branch.at(-2) ?? '');
    deepest.add(id);
  }
  return [...deepest];
}

/**
 * Warns wherever the order of a minion's memberships decides which pillar wins. Salt.Box doesn't order branches,
 * because each request names its collections, but `auto` merges them all.
 * @param names the names of the adopted pillars, by collection
 */
export function warnAboutOrderConflicts(
  ledger: AdoptionLedger,
  tree: AdoptedCollectionTree,
  minions: Iterable<AdoptedMinion>,
  names: ReadonlyMap<string, readonly string[]>,
): void {
  const lists = new Map(Array.from(minions, ({ collections }) => [String(collections), collections]));
  for (const collections of lists.values()) {
    const winners = new Map<string, string>();
    for (const id of new Set(collections.flatMap((collectionId) => tree.get(collectionId)?.branch ?? []))) {
      const { title, branch } = tree.get(id) as CollectionNode;
      for (const name of names.get(id) ?? []) {
        const previousWinner = winners.get(name) ?? id;
        winners.set(name, id);
        if (branch.includes(previousWinner)) continue;
        const summary = `"${tree.get(previousWinner)?.title}" and "${title}" share members and the pillar ${name}`;
        ledger.warnings.add(`${summary}: with the pillarenv auto, "${title}" wins`);
      }
    }
  }
}
