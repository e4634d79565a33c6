// Finds the lookups that a change would make fail, or fall back to a wider value.
import {
  getLookupName,
  isServiceMember,
  type Lookup,
  minionTarget,
  type Place,
  parseLookupPillarName,
} from '@colonnade/contracts';
import type { EstateStore, EstateView, Mutation, PillarRecord } from '@colonnade/estate-store';
import { BASE_ENV, type LookupResolution, listReferencedNames } from '@colonnade/merge';
import { batchKeys } from '../estate/key-batches.ts';
import { formatMinionKey } from '../minions/reach.ts';
import { createMinionLookupReader, readPossibleUsers, type SecretUseStore } from '../minions/secret-use.ts';
import { type ComparedMinion, streamSelectedMinions } from './affected-minions.ts';
import { type BeforeAfter, mapBeforeAfter } from './before-after.ts';
import { resolveLookupInScopes } from './environment-lookups.ts';
import { listBranchScopes, listMovedCollections, type RecordDiff, readRecordDiff } from './estate-diff.ts';
import { createLookupScopeReader, type LookupContext } from './lookup-scopes.ts';
import type { ScopePillars } from './merging.ts';
import {
  buildReferenceGraph,
  findReachableNames,
  type ReferenceGraph,
  toSharedName,
} from './reference-graph.ts';
import type { MinionMemberships } from './simulate-mutations.ts';

type LossKind = 'fails' | 'falls_back' | 'overridden';

/** `isListed` is false for an environment that the master doesn't list, and if `env` is missing. */
export type LookupLoss = Lookup & { kind: LossKind; minion: string; isAssumed: boolean; isListed: boolean };

type MinionMove = { before: MinionMemberships; after: MinionMemberships };

type LossOptions = {
  /** Checks only the minions and the pillars that a caller may read, and assumes that other pillars have every name. */
  canRead?: ((place: Place) => boolean) | undefined;
  /** Counts an override only for recorded lookups, so that a caller can't try names to find other people's secrets. */
  isForOutsider?: boolean;
  /** The minion that the mutations rename or move to another master. Its losses are listed under its old name. */
  move?: MinionMove | undefined;
  signal?: AbortSignal | undefined;
};

/**
 * Returns each minion's known losses or, if it has none, its first assumed one.
 * @throws ColonnadeError `unavailable`
 */
export async function findLookupLosses(
  store: SecretUseStore & Pick<EstateStore, 'openView'>,
  graph: ReferenceGraph,
  mutations: readonly Mutation[],
  { canRead, isForOutsider = false, move, signal }: LossOptions = {},
): Promise<LookupLoss[]> {
  await using view = await store.openView();
  const diff = await readRecordDiff(view, mutations);
  const graphs = [graph, buildReferenceGraph(diff.pillars.added)];
  const endangered = await readEndangeredNames(view, diff, mutations, graphs, move);
  const candidates = [...findReachableNames(graphs, 'referrers', endangered)].filter(getLookupName);
  if (candidates.length === 0) return [];
  const readContexts = createLookupScopeReader(
    view,
    diff,
    findReachableNames(graphs, 'targets', candidates),
    canRead,
  );
  const candidateNames = new Set(listLookupNames(candidates));
  const listCandidates = (scopes: readonly ScopePillars[]) => {
    const names = scopes.flatMap((scope) => [...scope.keys()]);
    return new Set(listLookupNames(findReachableNames(graphs, 'referrers', names))).intersection(
      candidateNames,
    );
  };
  const kindsByContext = new WeakMap<LookupContext, Map<string, LossKind | undefined>>();
  function* findLosses(context: LookupContext, lookups: Iterable<Lookup>) {
    const kinds = kindsByContext.getOrInsertComputed(context, () => new Map());
    for (const { name, env } of lookups) {
      const kind = kinds.getOrInsertComputed(JSON.stringify([name, env]), () =>
        classifyLoss({ name, env }, context, canRead !== undefined),
      );
      if (kind !== undefined)
        yield { name, env, kind, isListed: listKnownEnvs(context).some((known) => known === env) };
    }
  }

  // Most minions share their context, so only the names that are lost there or in their own scope need a closer look.
  const lostByContext = new Map<LookupContext, Set<string>>();
  async function findLostNames(context: LookupContext): Promise<Set<string>> {
    const lost = new Set<string>();
    for await (const names of batchKeys(listCandidates(context.scopes.flat())))
      for (const { name } of findLosses(context, listPossibleLookups(names, context))) lost.add(name);
    return lost;
  }

  const readLookups = createMinionLookupReader(store);
  const losses: LookupLoss[] = [];
  const changedScopes = [...diff.pillars.removed, ...diff.pillars.added].flatMap(({ name, pillarenv }) =>
    endangered.has(name) ? pillarenv : [],
  );
  const selectUsers = (collections: readonly string[] | undefined) =>
    readPossibleUsers(store, candidateNames, collections);
  async function* streamMinions(): AsyncGenerator<ComparedMinion[]> {
    if (move !== undefined) {
      const { before, after } = move;
      yield [{ minion: after, stored: before, collections: [before.collections, after.collections] }];
    }
    yield* streamSelectedMinions(view, diff, changedScopes, selectUsers);
  }
  for await (const page of streamMinions()) {
    const members = page.filter(
      ({ stored }) =>
        stored !== undefined &&
        !isServiceMember(stored) &&
        canRead?.(minionTarget(stored.id, stored.master)) !== false,
    );
    const suspects = [];
    for (const { member, context, shared } of await readContexts(members)) {
      if (!lostByContext.has(shared)) lostByContext.set(shared, await findLostNames(shared));
      const ownScopes = context.scopes.flatMap((side, i) => side.slice(shared.scopes[i]?.length));
      const names = [lostByContext.get(shared) ?? new Set<string>(), listCandidates(ownScopes)];
      const minion = member.stored ?? member.minion;
      if (names.some(({ size }) => size > 0)) suspects.push({ minion, context, names });
    }
    const uses = await readLookups(suspects.map(({ minion }) => minion));
    for (const [i, { minion, context, names }] of suspects.entries()) {
      const { lookups = [], isAssumed = false } = uses[i] ?? {};
      const used = lookups.filter(({ name }) => names.some((set) => set.has(name)));
      const known = [...findLosses(context, used)];
      const everything = names.values().flatMap((set) => listPossibleLookups(set, context));
      const isGuess = known.length === 0 && isAssumed;
      const guesses = findLosses(context, everything).filter(
        ({ kind }) => !isForOutsider || kind !== 'overridden',
      );
      for (const loss of isGuess ? guesses.take(1) : known)
        losses.push({ ...loss, minion: formatMinionKey(minion), isAssumed: isGuess });
    }
    signal?.throwIfAborted();
  }
  return losses;
}

/** Returns the pillar names that some minion may lose, and those that may start to depend on the environment. */
async function readEndangeredNames(
  view: EstateView,
  { pillars, fleets, minions }: RecordDiff,
  mutations: readonly Mutation[],
  graphs: readonly ReferenceGraph[],
  move: MinionMove | undefined,
): Promise<Set<string>> {
  // A new value matters only if it meets a value for an environment, under its own name or through a reference.
  const added = pillars.added.filter(({ name }) =>
    graphs.some(({ envValues, targets }) => envValues.has(toSharedName(name)) || targets.has(name)),
  );
  const names = new Set([...pillars.removed, ...added].map(({ name }) => name).filter(getLookupName));
  const namesWithEnvs = graphs.flatMap(({ envValues }) => [...envValues.keys()]);
  const [before, after] = fleets;
  let endangersEnvs = [...before.envs].some(([id, envs]) =>
    envs.some((env) => !after.envs.get(id)?.includes(env)),
  );

  const memberships = new Map<string, BeforeAfter<readonly string[]>>();
  for (const id of listMovedCollections(mutations, before)) memberships.set(id, [[id], [id]]);
  for (const [key, minion] of minions[1]) {
    const ids = [minions[0].get(key)?.collections, minion?.collections] as const;
    if (ids[0] && ids[1]) memberships.set(ids.join(';'), [ids[0], ids[1]]);
  }
  if (move !== undefined) {
    const ids = [move.before.collections, move.after.collections] as const;
    memberships.set(ids.join(';'), ids);
    endangersEnvs ||= move.before.master !== move.after.master;
  }
  const scopes = new Set<string>();
  for (const ids of memberships.values()) {
    const [had, has] = mapBeforeAfter(fleets, (fleet, i) => new Set(listBranchScopes([fleet], ids[i])));
    // A scope that a minion joins can bring a name's first value for an environment.
    for (const scope of namesWithEnvs.length > 0 ? had.symmetricDifference(has) : had.difference(has))
      scopes.add(scope);
    // A new order can put a shared value above an environment's.
    const listKept = (side: Set<string>) => [...side].filter((scope) => had.has(scope) && has.has(scope));
    endangersEnvs ||= listKept(had).join() !== listKept(has).join();
  }
  if (endangersEnvs) for (const name of namesWithEnvs) names.add(name);
  for await (const pillarenv of batchKeys(scopes))
    for (const { name } of await view.pickPillars({ pillarenv })) names.add(name);
  return names;
}

function listLookupNames(pillarNames: Iterable<string>): string[] {
  return [...pillarNames].flatMap((pillarName) => getLookupName(pillarName) ?? []);
}

function listKnownEnvs({ masterEnvs }: LookupContext): string[] {
  return [...new Set([BASE_ENV, ...masterEnvs.flat()])];
}

function* listPossibleLookups(names: Iterable<string>, context: LookupContext): Generator<Lookup> {
  const envs = [...listKnownEnvs(context), undefined];
  for (const name of names) for (const env of envs) yield { name, env };
}

/** @param mayExist whether a name that the scopes lack could be in a scope that was left out */
function classifyLoss(
  lookup: Lookup,
  { scopes, masterEnvs }: LookupContext,
  mayExist: boolean,
): LossKind | undefined {
  const [before, after] = mapBeforeAfter(scopes, (side, i) =>
    resolveLookupInScopes(lookup, side, masterEnvs[i]),
  );
  if (before.kind !== 'found')
    return mayExist && before.kind === 'unknown_secret' && after.kind === 'unknown_env' ? 'fails' : undefined;
  if (after.kind !== 'found' || losesReference(before, after)) return 'fails';
  const replacements = [...before.merged].flatMap(([name, { winner }]) => {
    const next = after.merged.get(name)?.winner;
    return next !== undefined && getLookupName(name) ? [[winner, next] as const] : [];
  });
  if (replacements.some(([previous, next]) => isFallback(previous, next, scopes))) return 'falls_back';
  return replacements.some(([previous, next]) => losesEnv(previous, next)) ? 'overridden' : undefined;
}

type Found = Extract<LookupResolution, { kind: 'found' }>;

function losesReference(before: Found, after: Found): boolean {
  return [...after.merged.values()]
    .flatMap(({ winner }) => listReferencedNames(winner))
    .some((name) => before.merged.has(name) && !after.merged.has(name));
}

/** Whether a shared value takes the place of an environment's own. */
function losesEnv(previous: PillarRecord, next: PillarRecord): boolean {
  const [previousEnv, nextEnv] = [previous, next].map(({ name }) => parseLookupPillarName(name)?.env);
  return previous.pid !== next.pid && previousEnv !== undefined && nextEnv === undefined;
}

/**
 * A lookup falls back if it gets a value that had lost to its earlier one. A value that is new to the minion is an
 * override, and so is a new order of its collections.
 */
function isFallback(
  previous: PillarRecord,
  next: PillarRecord,
  [before, after]: LookupContext['scopes'],
): boolean {
  const hasSameAddress = (a: PillarRecord, b: PillarRecord | undefined) =>
    a.pillarenv === b?.pillarenv && a.name === b.name;
  const hasAddress = (scopes: readonly ScopePillars[], record: PillarRecord) =>
    scopes.some((scope) => hasSameAddress(record, scope.get(record.name)));
  if (next.pid === previous.pid || hasSameAddress(previous, next)) return false;
  if (hasAddress(before, next)) return !hasAddress(after, previous);
  // The shared value has moved above an environment's own, or has moved while that was deleted.
  return losesEnv(previous, next) && before.some((scope) => scope.get(next.name)?.pid === next.pid);
}
