// Narrows a change to techniques down to the minions that it can affect. A technique is part of a minion's pillar only
// through a directive, since no reference may point to it, and a change to a directive has an event of its own.
import {
  type AffectedTarget,
  collectionEnv,
  isLiveTask,
  minionEnv,
  parseEnv,
  parseServiceKey,
  taskEnv,
} from '@colonnade/contracts';
import {
  type BatchLookups,
  type EstateStore,
  type EstateView,
  type PillarRecord,
  readHasVetoHook,
  servesGenerations,
} from '@colonnade/estate-store';
import { BASE_ENV } from '@colonnade/merge';
import { parsePolicyDefinition } from '@colonnade/policies';
import { isMapping } from '@colonnade/value';
import { formatMinionKey, includeDescendants } from '../minions/reach.ts';
import type { ComparedMinion } from './affected-minions.ts';
import type { PillarComparison } from './compare.ts';
import { listBranchScopes, type RecordDiff } from './estate-diff.ts';
import { compareInStoreOrder } from './secret-users.ts';

type Changes = Extract<AffectedTarget, { kind: 'users' }>['changes'];

/**
 * Lists the minions with a directive that may name a changed technique, as `master/id` in the store's order.
 * @returns undefined if the changes can reach other minions too
 */
export async function listTechniqueUserKeys(
  store: EstateStore,
  changes: Changes,
): Promise<string[] | undefined> {
  const names = await listChangedTechniques(store, changes);
  if (names === undefined) return undefined;
  // A generation that is served records a digest of every layer, even of an unused technique.
  const hasVetoHook = await readHasVetoHook(store);
  if ((await store.listMasters()).some((master) => servesGenerations(master, hasVetoHook))) return undefined;

  const directives = (await pickWithPrefix(store, 'directive/')).filter((directive) =>
    mayUse(directive, names),
  );
  const envs = directives.map(({ pillarenv }) => parseEnv(pillarenv));
  if (envs.some(({ kind }) => kind === 'plain')) return undefined;
  const ids = envs.flatMap((env) => (env.kind === 'collection' ? env.collectionId : []));
  const collections = [...(await includeDescendants(store, ids))];
  const members = collections.length === 0 ? [] : await store.pickMinionKeys({ collections });
  const owners = envs.flatMap((env) =>
    env.kind === 'minion' ? formatMinionKey({ master: env.master, id: env.minionId }) : [],
  );
  const keys = [...new Set([...members, ...owners])];
  // A service has no generations.
  return keys.filter((key) => parseServiceKey(key) === undefined).sort(compareInStoreOrder);
}

/** Without a member, it filters the outcomes of a new minion that has no memberships. */
export type TechniqueFilter = (
  outcomes: readonly PillarComparison[],
  member?: ComparedMinion,
) => readonly PillarComparison[];

/** Returns a function that leaves out the changed techniques that none of a minion's directives may name. */
export async function createTechniqueFilter(
  view: EstateView,
  { pillars: { removed, added }, fleets }: RecordDiff,
): Promise<TechniqueFilter> {
  const changed = [...removed, ...added].filter(({ name }) => name.startsWith('technique/'));
  if (changed.length === 0) return (outcomes) => outcomes;
  const readWithAdded = async (prefix: string) => [
    ...(await pickWithPrefix(view, prefix)),
    ...added.filter(({ name }) => name.startsWith(prefix)),
  ];
  const layers = Map.groupBy(await readWithAdded('technique/'), ({ name }) => name);
  const directives = await readWithAdded('directive/');
  const taskTargets = await readTaskTargets(view, fleets, directives);
  const scopesByName = new Map<string, Set<string>>();
  for (const { name } of changed) {
    const names = new Set([name]);
    const scopes = directives
      .filter((directive) => mayUse(directive, names))
      .flatMap(({ pillarenv }) => taskTargets.get(pillarenv) ?? pillarenv);
    // A directive in an environment may reach any minion.
    const isNarrow = scopes.every((scope) => ['collection', 'minion'].includes(parseEnv(scope).kind));
    if (isNarrow && layers.get(name)?.every(isTechnique)) scopesByName.set(name, new Set(scopes));
  }
  return (outcomes, member) => {
    const scopes = listBranchScopes(fleets, member?.collections.flat() ?? []);
    if (member !== undefined) scopes.push(minionEnv(member.minion.id, member.minion.master));
    return outcomes.filter(({ name }) => {
      const directiveScopes = scopesByName.get(name);
      return directiveScopes === undefined || scopes.some((scope) => directiveScopes.has(scope));
    });
  };
}

/** Maps the scope of each stored task that has one of the directives to the scopes of its current targets. */
async function readTaskTargets(
  view: EstateView,
  fleets: RecordDiff['fleets'],
  directives: readonly PillarRecord[],
): Promise<Map<string, string[]>> {
  const ids = new Set(directives.filter(({ tgtType }) => tgtType === 'task').map(({ tgtId }) => tgtId));
  const targets = new Map<string, string[]>();
  if (ids.size === 0) return targets;
  for await (const page of view.pages('tasks')) {
    for (const task of page.filter(({ id }) => ids.has(id))) {
      const scopes = [
        ...task.minions.map(({ master, id }) => minionEnv(id, master)),
        ...fleets.flatMap(({ tree }) => task.collections.map((id) => collectionEnv(id, tree.get(id)?.owner))),
      ];
      targets.set(taskEnv(task.id), isLiveTask(task, Date.now()) ? scopes : []);
    }
  }
  return targets;
}

/** @param names those of the techniques' pillars */
function mayUse({ isSecret, value }: PillarRecord, names: ReadonlySet<string>): boolean {
  return (
    isSecret ||
    (isMapping(value) && typeof value.technique === 'string' && names.has(`technique/${value.technique}`))
  );
}

/** Returns the pillars' names, or undefined unless only directives can see them, before and after the changes. */
async function listChangedTechniques(store: EstateStore, changes: Changes): Promise<Set<string> | undefined> {
  const names = new Set<string>();
  for (const { pid, clock } of changes) {
    const after = await store.getVersion(pid, clock);
    const versions = [
      ...(after?.op === 'delete' ? [] : [after]),
      ...(after?.op === 'create' ? [] : [await store.getVersionBefore(pid, clock)]),
    ];
    for (const version of versions) {
      if (version === undefined || !isTechnique(version)) return undefined;
      names.add(version.name);
    }
  }
  // Merged with another layer, a technique could become an ordinary pillar.
  const layers = (await pickWithPrefix(store, 'technique/')).filter(({ name }) => names.has(name));
  return layers.every(({ pillarenv }) => pillarenv === BASE_ENV) ? names : undefined;
}

/** A secret or a malformed definition is delivered as an ordinary pillar. */
function isTechnique({ name, pillarenv, isSecret, value }: PillarRecord): boolean {
  if (isSecret || pillarenv !== BASE_ENV) return false;
  const definition = parsePolicyDefinition(name, value);
  return typeof definition === 'object' && definition.kind === 'technique';
}

function pickWithPrefix(store: BatchLookups, begins: string): Promise<readonly PillarRecord[]> {
  const name = { from: begins, upTo: `${begins}\u{10ffff}`, begins };
  return store.pickPillars({ tgtType: ['root', 'collection', 'minion', 'task'], name });
}
