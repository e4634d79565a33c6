import {
  APPROVAL_EXEMPT_WRITE_KINDS,
  type ApprovalExemptWriteKind,
  ColonnadeError,
  parseEnv,
} from '@colonnade/contracts/basics';
import type { Awaitable } from '../records/awaitable.ts';
import type {
  CollectionRecord,
  MasterRecord,
  MinionRecord,
  ProtectionRecord,
  TaskTargets,
} from '../records/records.ts';
import type { MembershipQuery } from '../records/rows.ts';
import { getExplicitCollections } from './memberships.ts';
import { toMinionKey } from './page.ts';
import { listApprovalExemptUsers } from './trust.ts';

// Determines which protections a change affects. The store's guard and the file planner share this rule.

/**
 * Permission for a write to get past a protection. It is valid only while the protection's record still has this tick.
 * With `only`, it covers nothing but these kinds of routine writes.
 */
export type ProtectionExemption = { id: string; tick: number; only?: readonly ApprovalExemptWriteKind[] };

/** How a write gets past protections. */
export type ProtectionClearance = {
  passes?: readonly ProtectionExemption[];
  /**
   * Set if no user decided on the change: a minion's first registration, a rule-based membership, retention, or
   * generating a value that is missing or due for rotation.
   */
  isAutomatic?: boolean;
  /** A dry run. The write is always rolled back, and throws a `HeldError` unless it fails for another reason. */
  isTrial?: boolean;
};

/** Lists the protections that hold a write. After a dry run, the list may be empty. */
export class HeldError extends ColonnadeError {
  readonly protections: readonly string[];

  constructor(protections: readonly string[]) {
    const subject = protections.length === 1 ? 'the protection' : 'the protections';
    super('conflict', `this change is held by ${subject} ${protections.join(', ')}`, {
      field: 'protection',
      reason: 'held',
      details: { protections: [...protections] },
    });
    this.protections = protections;
  }
}

type BeforeAndAfter<T> = readonly [before: T, after: T];
type Memberships = Pick<MinionRecord, 'collections' | 'byRule'>;
type Collection = Pick<CollectionRecord, 'id' | 'parentId' | 'rule'>;

/** The parts of the estate that a change touches. Minions are identified as `master/id`. */
export type ChangeFootprint = {
  /** The pillarenvs whose pillars or schemas change. Task scopes are covered by `tasks` instead. */
  scopes: Iterable<string>;
  /** At least the collections that change. `FleetLookup.listChildren` provides any others that matter. */
  collections: BeforeAndAfter<readonly Collection[]> | undefined;
  /** The changed minions. `before` or `after` is undefined if the minion does not exist at that point. */
  minions: ReadonlyMap<string, BeforeAndAfter<Memberships | undefined>>;
  /** The masters whose allowed environments or serving mode change. */
  masters?: readonly string[];
  /** The changed tasks that are live before or after the change. */
  tasks?: readonly TaskTargets[];
  /** The minions whose new inventories may change their memberships or pillars. */
  inventories?: readonly string[];
};

/** Lookups for the parts of the estate that the change does not touch. */
export type FleetLookup = {
  listMasters(): Awaitable<readonly MasterRecord[]>;
  pickMinions(keys: readonly string[]): Awaitable<ReadonlyMap<string, Memberships | undefined>>;
  hasMinion(query: MembershipQuery): Awaitable<boolean>;
  listChildren(parents: readonly string[]): Awaitable<readonly Collection[]>;
};

/** `routines` is set if the change reaches the protected minions only through these kinds of routine writes. */
export type ProtectionHit = { protection: ProtectionRecord; routines?: readonly ApprovalExemptWriteKind[] };

/** The minions that one part of a change affects. */
type Reach = {
  isEverybody: boolean;
  masters: Set<string>;
  /** The affected collections, which include all their direct and indirect members. */
  collections: Set<string>;
  hasMinion: boolean;
  /** The collections that the individually affected minions belong to. */
  memberships: Set<string>;
  /** The users whose saved defaults change. */
  defaultsOwners: Set<string>;
};

export const MINION_LOOKUP_BATCH_SIZE = 500;

export async function findProtectionHits(
  protections: readonly ProtectionRecord[],
  footprint: ChangeFootprint,
  fleet: FleetLookup,
): Promise<ProtectionHit[]> {
  const reaches = await findReaches(footprint, fleet);
  const rootIds = [
    ...protections.flatMap(({ collection }) => collection ?? []),
    ...Object.values(reaches).flatMap(({ collections }) => [...collections]),
  ];
  // A moved collection is one of the roots, so its descendants are found under both of its parents.
  const expandSubtrees = createSubtreeExpander([
    ...(footprint.collections?.flat() ?? []),
    ...(await readDescendants(fleet, rootIds)),
  ]);
  const hits: ProtectionHit[] = [];
  for (const protection of protections) {
    if (await isProtectionReached(protection, reaches.reviewed, expandSubtrees, fleet)) {
      hits.push({ protection });
      continue;
    }
    const routines: ApprovalExemptWriteKind[] = [];
    for (const routine of APPROVAL_EXEMPT_WRITE_KINDS)
      if (await isProtectionReached(protection, reaches[routine], expandSubtrees, fleet))
        routines.push(routine);
    if (routines.length > 0) hits.push({ protection, routines });
  }
  return hits;
}

export async function readDescendants(
  fleet: Pick<FleetLookup, 'listChildren'>,
  rootIds: readonly string[],
): Promise<Collection[]> {
  const descendants = new Map<string, Collection>();
  for (let parents = rootIds; parents.length > 0;) {
    const children = (await fleet.listChildren(parents)).filter(({ id }) => !descendants.has(id));
    for (const child of children) descendants.set(child.id, child);
    parents = children.map(({ id }) => id);
  }
  return [...descendants.values()];
}

async function isProtectionReached(
  protection: ProtectionRecord,
  reach: Reach,
  expandSubtrees: ReturnType<typeof createSubtreeExpander>,
  fleet: FleetLookup,
): Promise<boolean> {
  const { collection: rootId } = protection;
  const masters = [...reach.masters];
  if (reach.isEverybody) return true;
  // A trusted user's defaults end up in tasks that nobody reviews.
  if (listApprovalExemptUsers(protection, 'tasks').some((name) => reach.defaultsOwners.has(name)))
    return true;
  if (rootId === undefined) {
    if (reach.hasMinion || reach.collections.size > 0) return true;
    return masters.length > 0 && (await fleet.hasMinion({ masters, inEach: [] }));
  }
  const covered = expandSubtrees([rootId]);
  const reached = expandSubtrees(reach.collections);
  if (!covered.isDisjointFrom(reach.memberships) || !covered.isDisjointFrom(reached)) return true;
  if (reached.size > 0 && (await fleet.hasMinion({ inEach: [[...covered], [...reached]] }))) return true;
  return masters.length > 0 && (await fleet.hasMinion({ masters, inEach: [[...covered]] }));
}

async function findReaches(
  footprint: ChangeFootprint,
  fleet: FleetLookup,
): Promise<Record<'reviewed' | ApprovalExemptWriteKind, Reach>> {
  const reviewed = createReach(footprint.masters);
  const tasks = createReach();
  const inventories = createReach();
  const deletions = createReach();
  if (footprint.collections !== undefined) addCollections(reviewed, footprint.collections);
  for (const [before, after] of footprint.minions.values()) {
    if (before !== undefined && before.collections.join() === after?.collections.join()) continue;
    const isRuleBased =
      before && after && getExplicitCollections(before).join() === getExplicitCollections(after).join();
    addMinions(after === undefined ? deletions : isRuleBased ? inventories : reviewed, [before, after]);
  }
  const scopes = [...footprint.scopes];
  for (const env of scopes.map(parseEnv)) if (env.kind === 'task_tpl') tasks.defaultsOwners.add(env.userSub);
  const minionKeys = await addScopes(reviewed, scopes, fleet);
  for (const key of minionKeys) {
    const [before, after] = footprint.minions.get(key) ?? [];
    // A minion's generated values are deleted along with it.
    addMinions(after === undefined ? deletions : reviewed, [before, after]);
  }
  const unchangedKeys = minionKeys.filter((key) => !footprint.minions.has(key));
  addMinions(reviewed, await readMinions(fleet, unchangedKeys));
  addMinions(inventories, await readMinions(fleet, footprint.inventories ?? []));
  for (const { minions, collections } of footprint.tasks ?? []) {
    for (const id of collections) tasks.collections.add(id);
    const taskMinions = await readMinions(fleet, minions.map(toMinionKey));
    addMinions(tasks, taskMinions);
    // A minion that registers later may be a protected one.
    tasks.isEverybody ||= taskMinions.includes(undefined);
  }
  return { reviewed, tasks, inventories, deletions };
}

function createReach(masters: readonly string[] = []): Reach {
  const sets = { masters: new Set(masters), collections: new Set<string>(), memberships: new Set<string>() };
  return { isEverybody: false, hasMinion: false, defaultsOwners: new Set(), ...sets };
}

function addCollections(reach: Reach, snapshots: BeforeAndAfter<readonly Collection[]>): void {
  const before = new Map(snapshots[0].map((collection) => [collection.id, collection]));
  const after = new Map(snapshots[1].map((collection) => [collection.id, collection]));
  for (const { id } of snapshots.flat()) {
    const previous = before.get(id);
    const current = after.get(id);
    reach.isEverybody ||= previous?.rule !== current?.rule;
    if (previous === undefined || current === undefined || previous.parentId !== current.parentId)
      reach.collections.add(id);
  }
}

function addMinions(reach: Reach, minions: readonly (Memberships | undefined)[]): void {
  for (const minion of minions) {
    reach.hasMinion ||= minion !== undefined;
    for (const id of minion?.collections ?? []) reach.memberships.add(id);
  }
}

/** @returns the minions whose own scopes are in `scopes` */
async function addScopes(reach: Reach, scopes: Iterable<string>, fleet: FleetLookup): Promise<string[]> {
  const minionKeys: string[] = [];
  const envs = new Set<string>();
  for (const scope of scopes) {
    const env = parseEnv(scope);
    if (env.kind === 'minion') minionKeys.push(toMinionKey({ master: env.master, id: env.minionId }));
    else if (env.kind === 'collection') reach.collections.add(env.collectionId);
    else if (env.kind === 'plain' && scope !== 'base') envs.add(scope);
    // A template's defaults reach minions only through tasks.
    else if (env.kind !== 'task_tpl') reach.isEverybody = true;
  }
  for (const master of envs.size === 0 ? [] : await fleet.listMasters())
    if (master.envs.some((env) => envs.has(env))) reach.masters.add(master.id);
  return minionKeys;
}

async function readMinions(
  fleet: FleetLookup,
  keys: readonly string[],
): Promise<(Memberships | undefined)[]> {
  const minions: (Memberships | undefined)[] = [];
  for (let offset = 0; offset < keys.length; offset += MINION_LOOKUP_BATCH_SIZE)
    minions.push(
      ...(await fleet.pickMinions(keys.slice(offset, offset + MINION_LOOKUP_BATCH_SIZE))).values(),
    );
  return minions;
}

/** Returns a function that expands a set of collections to include their descendants. */
export function createSubtreeExpander(
  collections: readonly Collection[],
): (rootIds: Iterable<string>) => Set<string> {
  const children = Map.groupBy(collections, ({ parentId }) => parentId);
  return (rootIds) => {
    const ids = new Set(rootIds);
    // Iterating over a Set also visits the items that are added during the loop.
    for (const id of ids) for (const child of children.get(id) ?? []) ids.add(child.id);
    return ids;
  };
}

type Rule = { field?: string; all?: Rule[]; any?: Rule[]; not?: Rule };

/** Minions choose their own facts, so facts must not decide who is protected. @throws ColonnadeError conflict */
export function assertNoFactsInProtectedRules(
  protections: readonly ProtectionRecord[],
  collections: readonly Collection[],
): void {
  const listFields = ({ field, all = [], any = [], not }: Rule): string[] =>
    field === undefined ? [...all, ...any, ...(not ? [not] : [])].flatMap(listFields) : [field];
  const expandSubtrees = createSubtreeExpander(collections);
  for (const protection of protections) {
    const covered = expandSubtrees(protection.collection === undefined ? [] : [protection.collection]);
    for (const { id, rule } of collections) {
      if (rule === undefined || !covered.has(id)) continue;
      const fact = listFields(JSON.parse(rule)).find((field) => field !== 'minion_id' && field !== 'master');
      if (fact === undefined) continue;
      const reason = `the rule for collection ${id} uses ${fact}, which a minion can set to any value`;
      throw new ColonnadeError(
        'conflict',
        `${reason}. Under the protection ${protection.id}, rules may use only minion_id and master`,
        { field: 'rule' },
      );
    }
  }
}
