// A team can't give another team's host a schema or a task. It must not get there in steps either, such as by moving a
// collection below one that has them, so this compares each minion's collections before and after the whole change.
import {
  ColonnadeError,
  createBranchLookup,
  isServiceMember,
  listTeamGrantsWith,
  may,
  minionTarget,
  type Rights,
} from '@colonnade/contracts';
import { type EstateStore, isEndState, type MinionRecord } from '@colonnade/estate-store';
import type { Principal } from '../../auth/authenticate.ts';
import { iterateRows } from '../../estate/estate.ts';
import { filterChangesByKind, type RecordChange } from '../../estate/pipeline-types.ts';
import { formatMinionKey, includeDescendants } from '../../minions/reach.ts';
import type { ChangeCheck } from './check.ts';
import { describeHowToListForeignMembers } from './foreign-members.ts';
import { listMovedCollectionIds, readParentChange } from './tree-change.ts';

export type TeamReachStore = Pick<
  EstateStore,
  'listCollections' | 'listMinions' | 'listProtections' | 'listSchemas' | 'listTasks'
>;
type MemberChange = { before: MinionRecord; after: MinionRecord };

export const teamReachCheck: ChangeCheck = {
  name: 'teamReach',
  finds: "a team's change that brings another team under a schema, a task or a protection",
  reads: 'minions',
  async run({ store }, { principal, records }) {
    const error = principal && (await findTeamReachRefusal(store, principal, records));
    return error === undefined ? [] : [{ detail: error.message, error }];
  },
};

export async function findTeamReachRefusal(
  store: TeamReachStore,
  { access }: Principal,
  records: readonly RecordChange[],
): Promise<ColonnadeError | undefined> {
  const teams = listTeamGrantsWith(access, 'pillar:write');
  if (teams.length === 0 || access.estateWide.has('pillar:write')) return undefined;
  const schemaIds = filterChangesByKind(records, 'schema').flatMap(({ after }) => after?.collectionId ?? []);
  const members = await readMembers(store, records, [...listMovedCollectionIds(records), ...schemaIds]);
  if (members.length === 0) return undefined;

  // The right to read another team's hosts is no right to constrain them.
  const rights: Rights = { estateWide: new Set(), scoped: [], teams };
  const parents = await readParentChange(store, records);
  const getOldBranch = createBranchLookup(parents.before);
  const getBranch = createBranchLookup(parents.after);
  const isOwn = (tgtId: string) => may(rights, 'pillar:write', { tgtType: 'collection', tgtId }, getBranch);
  const teamRoots = new Set(Object.values(access.declaredTeams ?? {}).flatMap((team) => team.collections));
  const isAnotherTeams = (tgtId: string) =>
    getBranch(tgtId).some((id) => teamRoots.has(id)) &&
    !may(rights, 'estate:read', { tgtType: 'collection', tgtId }, getBranch);

  let constraints: Awaited<ReturnType<typeof readConstraints>> | undefined;
  for (const { before, after } of members) {
    const isForeign = !may(rights, 'pillar:write', minionTarget(after.id, after.master), getBranch);
    const sharedId = isForeign ? undefined : after.collections.find(isAnotherTeams);
    if (!isForeign && sharedId === undefined) continue;
    const knownIds = new Set(before.collections.flatMap(getOldBranch)).difference(new Set(schemaIds));
    for (const id of new Set(after.collections.flatMap(getBranch)).difference(knownIds)) {
      // A scoped role may add any minion to its collections, whatever somebody else has set there.
      if (!isOwn(id) && (!isForeign || access.scoped.length > 0)) continue;
      constraints ??= await readConstraints(store, records);
      const constraint = constraints.get(id);
      if (isForeign && constraint !== undefined) {
        const directIds = after.collections.filter((directId) => getBranch(directId).includes(id));
        const help = describeHowToListForeignMembers(
          new Set(directIds.filter(isOwn)),
          isServiceMember(after),
        );
        return createRefusal(
          `${constraint} of the collection ${id} would apply to a minion that is not your team's`,
          directIds.some(isOwn) ? `. ${help}` : '',
        );
      }
      if (constraint === 'a schema')
        return createRefusal(
          `a schema of the collection ${id} would apply to ${formatMinionKey(after)}, and so limit the values of ${sharedId}, which is another team's`,
        );
    }
  }
  return undefined;
}

/**
 * Returns the minions that the change writes, and the members of these collections. A team's new minion is left out,
 * because it can join only what the team owns or uses.
 */
async function readMembers(
  store: TeamReachStore,
  records: readonly RecordChange[],
  collectionIds: readonly string[],
): Promise<MemberChange[]> {
  const members = new Map<string, MemberChange>();
  const collections = collectionIds.length === 0 ? [] : [...(await includeDescendants(store, collectionIds))];
  if (collections.length > 0)
    for await (const minion of iterateRows((page) =>
      store.listMinions({ collections, withServices: true }, page),
    ))
      members.set(formatMinionKey(minion), { before: minion, after: minion });
  const writtenKeys = new Set<string>();
  for (const { id, master = '', before, after } of filterChangesByKind(records, 'minion')) {
    const key = formatMinionKey({ master, id });
    // An apply can list a minion twice: for its own file, and then for the rules that match it.
    const stored = writtenKeys.has(key) ? members.get(key)?.before : before;
    writtenKeys.add(key);
    if (stored && after) members.set(key, { before: stored, after });
    else members.delete(key);
  }
  return [...members.values()];
}

/** Says what each collection will impose on its members. If there are several things, a schema comes first. */
async function readConstraints(store: TeamReachStore, records: readonly RecordChange[]) {
  const constraints = new Map<string | undefined, 'a schema' | 'a task' | 'a protection'>();
  for (const { collection } of await store.listProtections()) constraints.set(collection, 'a protection');
  for await (const task of iterateRows((page) => store.listTasks({}, page)))
    if (!isEndState(task.state)) for (const id of task.collections) constraints.set(id, 'a task');
  const changes = filterChangesByKind(records, 'schema');
  const changedIds = new Set(changes.map(({ id }) => id));
  for await (const { id, collectionId } of iterateRows((page) => store.listSchemas(page)))
    if (!changedIds.has(id)) constraints.set(collectionId, 'a schema');
  for (const { after } of changes) if (after !== undefined) constraints.set(after.collectionId, 'a schema');
  return constraints;
}

function createRefusal(problem: string, help = ''): ColonnadeError {
  const message = `${problem}. Ask an editor of the whole estate to make this change${help}`;
  return new ColonnadeError('forbidden', message, {
    reason: 'needs_right',
    details: { permission: 'pillar:write', place: 'estate' },
  });
}
