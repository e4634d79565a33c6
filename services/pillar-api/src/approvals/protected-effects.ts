// The facts that an approval covers: which protected minion gets what.

import { createHash, hash } from 'node:crypto';
import {
  type Effects,
  isServiceMember,
  LIMITS,
  minionEnv,
  type Rights,
  startCall,
} from '@colonnade/contracts';
import {
  getExplicitCollections,
  joinMemberships,
  type MinionRecord,
  type ProtectionRecord,
  type TaskRecord,
} from '@colonnade/estate-store';
import { matchesRule } from '@colonnade/merge';
import { compareCodePoints } from '@colonnade/value';
import { createPermissionFilter } from '../auth/rights.ts';
import { createTaskLocator } from '../auth/task-places.ts';
import { type ComparedMinion, findAffectedCollections } from '../effects/affected-minions.ts';
import { type BeforeAfter, mapBeforeAfter } from '../effects/before-after.ts';
import type { PillarComparison } from '../effects/compare.ts';
import { getEffectRowKey } from '../effects/coverage.ts';
import {
  findEffects,
  reportWholePillarsToWatcher,
  type WatchedChange,
  type WatcherFactory,
} from '../effects/effects.ts';
import { type EstateDiff, readEstateDiff, readMinions } from '../effects/estate-diff.ts';
import type { ReferenceCache } from '../effects/reference-cache.ts';
import { getExistingPid, getMutatedMinionKey } from '../effects/simulate-mutations.ts';
import { createEffectsTally, MAX_LISTED_MINIONS } from '../effects/tally.ts';
import { createEffectsViewer } from '../effects/viewer.ts';
import type { Estate } from '../estate/estate.ts';
import type { ChangeEvaluation, ChangeRequest } from '../estate/pipeline-types.ts';
import { buildTeamAccess } from '../estate/protection-visibility.ts';
import type { KmsClient } from '../kms/kms.ts';
import { parseRule } from '../minions/membership/rule.ts';
import { formatMinionKey } from '../minions/reach.ts';
import { withRuleMemberships } from '../pipeline/evaluate.ts';
import { canChangeMinionScopes } from '../pipeline/records.ts';
import { findGainedScopesAndTasks } from './gained-scopes.ts';
import { withMinionRemovalEffects } from './minion-removal-effects.ts';
import { createSecretVersionResolver } from './secret-ids.ts';

export type ProtectedMinionEffects = {
  /**
   * Identifies the exact effects on protected minions, the scopes and tasks that they gain, and the whole pillars of
   * those that become protected.
   */
  hash: string;
  /** The effects, with the rows of protected minions first. */
  effects: Effects | undefined;
  newlyProtected: Effects | undefined;
  /** The paths of the protected minions' rows that are not shown. */
  morePaths: string[];
  pathCount: number;
  /** Names what the approval covers although the effects do not show it. */
  notes: string[];
  /** The scopes of the individual minions that become protected. Until then, writing to them needs no approval. */
  unguarded: string[];
  /** Whether the hash depends on the live tasks, which need no approval until they reach a protected minion. */
  includesTasks: boolean;
};

type Deps = {
  estate: Estate;
  references: ReferenceCache;
  kms: Pick<KmsClient, 'listAuthorities'>;
  config: { requestBudgetMs: number };
};
type Row = Effects['changes'][number];

/**
 * Previews a change, and collects its facts. If the change has a `viewer`, those that are shown cover only what it may read.
 * @param since minions that registered after this tick count only by their rows, and those deleted since count as they
 * last were, so that neither changes the hash
 * @throws ColonnadeError as for `Estate.preview`, or from crypto-kms
 */
export async function previewProtectedMinionEffects(
  deps: Deps,
  change: ChangeRequest,
  since: number,
): Promise<{ outcome: ChangeEvaluation; facts: ProtectedMinionEffects }> {
  const { estate, references } = deps;
  const collector = await createFactCollector(deps, change, since);
  const watched: WatchedChange = { ...change, watch: collector.watch };
  const outcome = await estate.preview(watched);
  const facts = await collector.finish(outcome);
  const { viewer } = change;
  if (viewer === undefined) return { outcome, facts };

  const { mutations } = withRuleMemberships(outcome);
  const team = await readTeamFilter(estate.store, viewer, mutations);
  const { watch, finish } = await createFactCollector(deps, change, since, team);
  await findEffects(estate.store, references, mutations, {
    watch,
    viewer,
  });
  const { effects, newlyProtected, morePaths, notes } = await finish(outcome);
  return { outcome, facts: { ...facts, effects, newlyProtected, morePaths, notes } };
}

type TeamFilter = Awaited<ReturnType<typeof readTeamFilter>>;

async function readTeamFilter(store: Estate['store'], viewer: Rights, mutations: ChangeRequest['mutations']) {
  const canRead = await createPermissionFilter(
    { access: buildTeamAccess(store, viewer.teams) },
    'estate:read',
  );
  await using view = await store.openView();
  const { canSee } = await createEffectsViewer(view, viewer, await readEstateDiff(view, mutations));
  const locate = createTaskLocator(store);
  const canReadTask = async (task: TaskRecord) => canRead(await locate(task));
  return { viewer, canSee, canReadTask };
}

/** Pass `watch` to one comparison of the minions, and then call `finish`. */
async function createFactCollector(
  { estate: { store }, references, kms, config }: Deps,
  change: ChangeRequest,
  since: number,
  team?: TeamFilter,
) {
  const protections = await store.listProtections();
  const deleted = team ? [] : await readDeletedMinions(store, since);
  const secretIds = createSecretVersionResolver(
    store,
    since,
    new Set(change.mutations.map(getExistingPid)),
    () => kms.listAuthorities(startCall(config.requestBudgetMs)),
  );
  const changed = createLedger();
  const entering = createLedger();
  const createWatcherFactory =
    (
      ledger: Ledger,
      matchesCoverage: (covering: BeforeAfter<readonly string[]>) => boolean,
    ): WatcherFactory =>
    (estateChange) => {
      const listCovering = createProtectionLookup(protections, estateChange);
      const future = ledger === changed ? buildFutureMembers(estateChange) : [];
      return {
        ...secretIds,
        hypotheticalMembers: [...deleted.map((minion) => toDeletedMember(minion, estateChange)), ...future],
        shouldWatch: (member) => matchesCoverage(listCovering(member)) && team?.canSee(member) !== false,
        add: ledger.add,
      };
    };

  const watch = createWatcherFactory(changed, (covering) => covering.flat().length > 0);
  return { watch, finish };

  async function finish(outcome: ChangeEvaluation): Promise<ProtectedMinionEffects> {
    const { mutations, records } = withRuleMemberships(outcome);
    const unguarded: string[] = [];
    if (protections.length > 0 && records.some(({ kind }) => kind === 'minion' || kind === 'collection')) {
      const watchEntering = createWatcherFactory(entering, ([before, after]) =>
        after.some((id) => !before.includes(id)),
      );
      const members = await reportWholePillarsToWatcher(
        store,
        references,
        mutations,
        watchEntering,
        team?.viewer,
      );
      unguarded.push(...members.map(({ minion }) => minionEnv(minion.id, minion.master)));
    }

    const gains =
      protections.length > 0 && canChangeMinionScopes(records)
        ? await findGainedScopesAndTasks(store, protections, mutations, watch, secretIds, team?.canReadTask)
        : undefined;

    // Read this last, so that a minion that changed during the comparison is not mistaken for a new one.
    const previousStates = await store.listPreviousMinionStates(since);
    const olderKeys = new Set(previousStates.filter(({ tick }) => tick <= since).map(formatMinionKey));
    // A minion that the change itself adds counts too, even if it has registered in the meantime.
    const writtenKeys = new Set(change.mutations.map(getMutatedMinionKey));
    const existed = (key: string, tick: number) =>
      tick <= since || olderKeys.has(key) || writtenKeys.has(key);
    const changedResult = changed.result(existed);
    const enteringResult = entering.result(existed);
    const gainedLines = [...(gains?.contents ?? []), ...formatMinionLines(gains?.minions ?? [], existed)];
    const display =
      outcome.effects &&
      (await withMinionRemovalEffects(
        store,
        references,
        records,
        prioritizeEffects(changedResult.shown, outcome.effects),
        team?.viewer,
      ));
    return {
      hash: hash('sha256', changedResult.hash + enteringResult.hash + gainedLines.join('\n')),
      notes: [...(display?.notes ?? []), ...(gains?.notes ?? [])],
      effects: display?.effects,
      newlyProtected: enteringResult.shown.affected > 0 ? enteringResult.shown : undefined,
      morePaths: [...changedResult.omitted.union(enteringResult.omitted)].slice(0, LIMITS.proposalPaths),
      pathCount: changedResult.paths.union(enteringResult.paths).size,
      unguarded,
      includesTasks: gains !== undefined,
    };
  }
}

type MinionRows = { key: string; tick: number; rows: string };
type ExistenceCheck = (key: string, tick: number) => boolean;

function formatMinionLines(minions: readonly MinionRows[], existed: ExistenceCheck): string[] {
  return minions
    .filter(({ key, tick }) => existed(key, tick))
    .map(({ key, rows }) => `${key} ${rows}`)
    .sort();
}

type Ledger = ReturnType<typeof createLedger>;

/** Records the distinct rows of the minions that it is given, and which minion has which. */
function createLedger() {
  const rows = new Set<string>();
  const paths = new Set<string>();
  const omitted = new Set<string>();
  const tally = createEffectsTally((path) => omitted.add(path));
  const minions: MinionRows[] = [];
  // Minions with the same layers share their outcomes.
  const hashes = new WeakMap<PillarComparison, string>();

  function hashComparison(comparison: PillarComparison): string {
    const cached = hashes.get(comparison);
    if (cached !== undefined) return cached;
    const keys = [...comparison.rows, ...comparison.broken].map(
      ({ key }) => `${comparison.env ?? ''} ${key}`,
    );
    for (const key of keys) rows.add(key);
    for (const { shown } of comparison.rows) paths.add(shown.path);
    const digest = keys.length === 0 ? '' : hash('sha256', JSON.stringify(keys));
    hashes.set(comparison, digest);
    return digest;
  }

  return {
    add(
      { minion, stored }: ComparedMinion,
      shownOutcomes: readonly PillarComparison[],
      exactOutcomes: readonly PillarComparison[],
    ): void {
      const joinedHashes = exactOutcomes.map(hashComparison).sort().join('');
      if (minion.id === '') return;
      const key = formatMinionKey(minion);
      tally.add({ minion: key }, shownOutcomes);
      if (joinedHashes !== '')
        minions.push({ key, tick: stored?.tick ?? 0, rows: hash('sha256', joinedHashes) });
    },
    result(existed: ExistenceCheck) {
      const lines = formatMinionLines(minions, existed);
      const hasher = createHash('sha256').update(JSON.stringify([[...rows].sort(), lines]));
      const shown = tally.result();
      if (shown.more)
        for (const path of paths.difference(new Set(shown.changes.map(getRowPath)))) omitted.add(path);
      return { hash: hasher.digest('hex'), shown, paths, omitted };
    },
  };
}

function getRowPath({ path }: Row): string {
  return path;
}

/** Returns a function that lists the protections that cover a minion, before and after the change. */
export function createProtectionLookup(protections: readonly ProtectionRecord[], { fleets }: EstateDiff) {
  const byCollection = Map.groupBy(protections, ({ collection }) => collection);
  const listCovering = (collections: readonly string[], side: 0 | 1) => {
    const covering = [...(byCollection.get(undefined) ?? [])];
    for (const member of collections)
      for (const ancestor of fleets[side].tree.branch(member))
        covering.push(...(byCollection.get(ancestor) ?? []));
    return covering.map(({ id }) => id);
  };
  return ({ stored, collections }: ComparedMinion): BeforeAfter<readonly string[]> => [
    stored === undefined ? [] : listCovering(collections[0], 0),
    listCovering(collections[1], 1),
  ];
}

/**
 * A nameless member of each collection that the change can affect, so that the facts also cover a protected collection
 * that is still empty.
 * @param scopes those whose contents change
 */
export function buildFutureMembers(
  change: EstateDiff,
  scopes: Iterable<string> = [...change.pillars.removed, ...change.pillars.added].map(
    ({ pillarenv }) => pillarenv,
  ),
): ComparedMinion[] {
  const [before, after] = mapBeforeAfter(change.fleets, ({ collections }) => collections);
  const keepsScopes = before === after && change.envMasters.length === 0;
  const reach = keepsScopes ? findAffectedCollections(change, scopes) : 'all';
  const reachedIds = reach === 'all' ? after.keys() : reach;
  const memberships: string[][] = [[], ...Array.from(reachedIds, (id) => [id])];
  return memberships.map((collections) => {
    const minion = { master: '', id: '', collections };
    return { minion, stored: minion, collections: [collections, collections] };
  });
}

/** Returns the last state of each minion that existed at a tick and has been deleted since. */
async function readDeletedMinions(store: Estate['store'], since: number): Promise<MinionRecord[]> {
  const states = Map.groupBy(await store.listPreviousMinionStates(since), formatMinionKey);
  const currentMinions = await readMinions(store, states.keys());
  return [...states].flatMap(([key, [first, ...later]]) =>
    first === undefined || first.tick > since || currentMinions.get(key) ? [] : (later.at(-1) ?? first),
  );
}

/** A deleted minion's inventory is gone, so only the rules that change are evaluated again. */
function toDeletedMember(stored: MinionRecord, { fleets }: EstateDiff): ComparedMinion {
  const explicitCollections = getExplicitCollections(stored);
  const joins = ({ id, rule }: { id: string; rule?: string | undefined }) =>
    rule === fleets[0].collections.get(id)?.rule
      ? stored.byRule?.includes(id)
      : rule !== undefined &&
        !isServiceMember(stored) &&
        !explicitCollections.includes(id) &&
        matchesRule(parseRule(rule), { ...stored, facts: undefined });
  const byRule = [...fleets[1].collections.values()].filter(joins).map(({ id }) => id);
  const minion = { ...stored, ...joinMemberships(explicitCollections, byRule.sort(compareCodePoints)) };
  return { minion, stored, collections: [stored.collections, minion.collections] };
}

/** Lists the rows of `first` before the other rows of `all`. */
function prioritizeEffects(first: Effects, all: Effects): Effects {
  const identifyBroken = ({ env, path, reason }: Effects['broken'][number]) =>
    JSON.stringify([env, path, reason]);
  const changes = mergeRows(first.changes, all.changes, getEffectRowKey);
  const broken = mergeRows(first.broken, all.broken, identifyBroken);
  const maxChanges = first.more ? first.changes.length : LIMITS.diffChanges;
  // The count of omitted names in `all` is left behind, because other rows are cut here.
  return {
    affected: all.affected,
    changes: changes.slice(0, maxChanges),
    broken: broken.slice(0, LIMITS.diffChanges),
    ...(all.misfits && { misfits: all.misfits }),
    more: all.more || first.more,
    ...(all.withheld_in_part && { withheld_in_part: all.withheld_in_part }),
  };
}

/** A row that both lists have keeps the count from `all`, and names the minions from `first` first. */
function mergeRows<R extends { minions: string[] }>(first: R[], all: R[], identify: (row: R) => string): R[] {
  const others = new Map(all.map((row) => [identify(row), row]));
  const rows = first.map((row) => {
    const id = identify(row);
    const counted = others.get(id) ?? row;
    others.delete(id);
    return {
      ...counted,
      minions: [...new Set([...row.minions, ...counted.minions])].slice(0, MAX_LISTED_MINIONS),
    };
  });
  return [...rows, ...others.values()];
}
