import { ColonnadeError, type Effects, isServiceMember, minionEnv, parseEnv } from '@colonnade/contracts';
import type { EstateView, PillarRecord } from '@colonnade/estate-store';
import { BASE_ENV } from '@colonnade/merge';
import { yieldIfBusy } from '@colonnade/service-kit/scheduling';
import type { ValueObject } from '@colonnade/value';
import { MAX_NAMED_MINIONS } from '@colonnade/value/changes';
import { formatMinionKey } from '../minions/reach.ts';
import {
  type ComparedMinion,
  findAffectedCollections,
  streamAffectedMinions,
  streamDirectlyAffectedMinions,
} from './affected-minions.ts';
import { type BeforeAfter, mapBeforeAfter } from './before-after.ts';
import { createPillarComparer, type PillarComparison } from './compare.ts';
import { type ComparisonPlan, planComparison } from './comparison-plan.ts';
import { createCollectionCoverageTracker } from './coverage.ts';
import { type EstateDiff, extractCollectionIds, readGrainsBeforeAfter } from './estate-diff.ts';
import { createMembershipComparer } from './memberships.ts';
import { createMergeWarningFinder } from './merge-warnings.ts';
import type { ScopePillars } from './merging.ts';
import type { MinionGroups } from './minion-groups.ts';
import type { EffectsOptions, ProblemSearchOptions } from './options.ts';
import { NO_SCHEMAS, type SchemaChange } from './read-schemas.ts';
import type { ReferenceGraph } from './reference-graph.ts';
import { createBatchSchemaValidator } from './schema-violations.ts';
import { createScopeLoader, type ScopeLoader } from './scope-loader.ts';
import { createEffectsTally, type EffectsTally, MAX_LISTED_MINIONS } from './tally.ts';
import { createTeamMask, type TeamMask } from './team-mask.ts';
import { createTechniqueFilter, type TechniqueFilter } from './technique-users.ts';
import { createEffectsViewer } from './viewer.ts';

/** MongoDB keeps a view's snapshot for one minute. */
const COMPARE_TIMEOUT_MS = 60_000;
const NO_SCOPE: ScopePillars = new Map();

type PillarComparer = ReturnType<typeof createPillarComparer>;

type Comparers = {
  comparer: PillarComparer;
  /** Produces the exact rows for the watcher, if there is one. */
  exactComparer: PillarComparer | undefined;
};

/** The state that the steps of one comparison share. */
type ComparisonRun = ComparisonPlan &
  Comparers & {
    viewerMask: TeamMask | undefined;
    authorMask: TeamMask | undefined;
    loader: ScopeLoader;
    omitUnusedTechniques: TechniqueFilter | undefined;
    tally: EffectsTally;
    validator: ReturnType<typeof createBatchSchemaValidator>;
    pause: () => Promise<void>;
  };

/** A run that has come to the existing minions. */
type MinionRun = ComparisonRun & {
  compareMemberships: ReturnType<typeof createMembershipComparer>;
  warningFinder: ReturnType<typeof createMergeWarningFinder> | undefined;
  coverage: ReturnType<typeof createCollectionCoverageTracker> | undefined;
};

type ReachedMinion = {
  member: ComparedMinion;
  key: string;
  scope: string;
  groups: MinionGroups;
  /** The changes to its memberships. */
  joined: readonly PillarComparison[];
};

/** Compares the watcher's hypothetical minions, the changed shared scopes, a new minion, and then the existing minions. */
export async function compareAll(
  view: EstateView,
  change: EstateDiff,
  graphs: readonly ReferenceGraph[],
  options: EffectsOptions & ProblemSearchOptions,
  schemaChange: SchemaChange = NO_SCHEMAS,
): Promise<Effects> {
  const tally = createEffectsTally();
  const pause = createPause(options.signal);
  const validator = createBatchSchemaValidator(options.schemas, tally, pause);
  const watcher = options.watch?.(change);
  const viewer = options.viewer && (await createEffectsViewer(view, options.viewer, change));
  const plan = planComparison({ view, change, graphs, options, schemaChange, watcher, viewer });
  if (plan === undefined) return tally.result();

  const author =
    options.schemas && options.author && (await createEffectsViewer(view, options.author, change));
  const masks = {
    viewerMask: viewer && createTeamMask(viewer, change),
    authorMask: author && createTeamMask(author, change),
  };
  const loader = createScopeLoader(plan);
  const hypotheticalMembers = watcher?.hypotheticalMembers.filter(watcher.shouldWatch) ?? [];
  await loader.loadShared([
    ...extractCollectionIds(plan.changedShared),
    ...listCollections(hypotheticalMembers),
  ]);
  const { comparer, exactComparer } = createComparers(plan, loader);
  // A team's rows must not depend on directives that it may not read.
  const showsUse = viewer === undefined && !plan.onlyBroken && !options.againstEmpty;
  const omitUnusedTechniques = showsUse ? await createTechniqueFilter(view, change) : undefined;
  const run: ComparisonRun = {
    ...plan,
    ...masks,
    comparer,
    exactComparer,
    loader,
    omitUnusedTechniques,
    tally,
    validator,
    pause,
  };
  for (const member of hypotheticalMembers) {
    notifyWatcher(run, member, []);
    await pause();
  }

  const runaways = await findRunaways(run);
  tally.add('nobody', runaways);
  const newMinionOutcomes = comparer.compare(comparer.getGroups([[], []]));
  tally.add('new', omitUnusedTechniques?.(newMinionOutcomes) ?? newMinionOutcomes);
  await validator.validateNewMinion(newMinionOutcomes);
  const hasRunaway = runaways.some(({ broken }) => broken.length > 0);
  await compareExistingMinions(run, hasRunaway);
  return tally.result();
}

function createComparers(plan: ComparisonPlan, { sides, loaded }: ScopeLoader): Comparers {
  const { change, names, graphs, onlyBroken, watcher } = plan;
  const changed = plan.options.againstEmpty ? loaded : plan.changed;
  const comparerOptions = { sides, names, graphs, changed, onlyBroken };
  // A move changes a secret's ciphertext but not its value. The exact rows keep the difference, as approvals expect.
  const toDisplayLayer = (layer: PillarRecord) => change.reencrypted.get(layer) ?? layer;
  const comparer = createPillarComparer({
    ...comparerOptions,
    convert: change.reencrypted.size > 0 ? toDisplayLayer : undefined,
  });
  const exactComparer =
    watcher && createPillarComparer({ ...comparerOptions, convert: watcher.identify, isExact: true });
  return { comparer, exactComparer };
}

/** Finds new cycles and exceeded limits in the changed shared scopes, even if no minion has them. */
async function findRunaways({
  changedShared,
  comparer,
  viewer,
  pause,
}: ComparisonRun): Promise<PillarComparison[]> {
  const runaways: PillarComparison[] = [];
  for (const scope of changedShared) {
    if (viewer?.canReadSharedScope(scope) === false) continue;
    const env = parseEnv(scope);
    if (env.kind === 'collection') runaways.push(...comparer.findRunaways([env.collectionId]));
    else runaways.push(...comparer.findRunaways([], scope === BASE_ENV ? undefined : scope));
    await pause();
  }
  return runaways;
}

async function compareExistingMinions(run: ComparisonRun, hasRunaway: boolean): Promise<void> {
  const { view, change, options, changed, changedShared, loader, comparer, tally, validator, pause } = run;
  const { firstBroken, againstEmpty, minionScopes } = options;
  const compareMemberships = createMembershipComparer(mapBeforeAfter(loader.sides, ({ tree }) => tree));
  const warningFinder =
    options.onWarnings &&
    createMergeWarningFinder(
      change,
      options.checksAllPillars,
      minionScopes !== undefined,
      run.viewer?.isLookupScope,
    );
  const searchedScopes = options.within ?? (againstEmpty ? [BASE_ENV] : changed);
  const reach = findAffectedCollections(change, searchedScopes);
  const coverage =
    !minionScopes && options.onCoverage
      ? createCollectionCoverageTracker(view, change, reach, run.viewer?.canReadCollection)
      : undefined;
  const pages = minionScopes
    ? streamDirectlyAffectedMinions(view, change, minionScopes)
    : streamAffectedMinions(view, change, searchedScopes, reach);
  const minionRun: MinionRun = { ...run, compareMemberships, warningFinder, coverage };

  let isPartial = false;
  for await (const page of pages) {
    const { visible, withheld } = withholdUnreadable(run, page);
    isPartial ||= withheld > 0;
    tally.addWithheld(withheld);
    await loader.loadShared(listCollections(visible));
    for (const { minion } of page) coverage?.addMinion(minion);
    const reached = listReachedMinions(minionRun, visible);
    const ownScopes = await loader.read(reached.map(({ scope }) => scope));
    const keysNeedingGrains = comparer.needsGrains ? reached.map(({ key }) => key) : [];
    const grains = await readGrainsBeforeAfter(view, keysNeedingGrains, change);
    for (const minion of reached) {
      compareMinion(minionRun, minion, findOwnScope(ownScopes, minion.scope), grains.get(minion.key));
      if (firstBroken && tally.affected() > MAX_LISTED_MINIONS) return;
      await pause();
    }
    if (firstBroken && hasRunaway) break;
    await validator.flush();
    await pause();
  }
  // A change to a few minions is described by their names, so it doesn't need the size of each collection.
  const isNamed = !change.movesScopes && changedShared.length === 0 && tally.affected() <= MAX_NAMED_MINIONS;
  if (coverage !== undefined && !isNamed) options.onCoverage?.(await coverage.result());
  options.onWarnings?.(warningFinder?.result(isPartial) ?? []);
}

/** Counts the reached minions that the viewer may not see, and returns those that it may. */
function withholdUnreadable(
  { viewer, changed }: ComparisonRun,
  page: readonly ComparedMinion[],
): { visible: readonly ComparedMinion[]; withheld: number } {
  if (viewer === undefined) return { visible: page, withheld: 0 };
  const { visible = [], hidden = [] } = Object.groupBy(page, (member) =>
    viewer.canSee(member) ? 'visible' : 'hidden',
  );
  return { visible, withheld: hidden.filter((member) => viewer.isReached(member, changed)).length };
}

/** Returns the minions whose pillars or memberships may change. */
function listReachedMinions(run: MinionRun, page: readonly ComparedMinion[]): ReachedMinion[] {
  const { change, options, changed, comparer, findsMemberships, compareMemberships } = run;
  return page.flatMap((member) => {
    const { minion, collections } = member;
    const key = formatMinionKey(minion);
    const scope = minionEnv(minion.id, minion.master);
    const groups = comparer.getGroups(collections, minion.master);
    // Only Salt is told a minion's collections.
    const joined = findsMemberships && !isServiceMember(minion) ? compareMemberships(collections) : [];
    const isReached =
      options.againstEmpty ||
      joined.length > 0 ||
      changed.has(scope) ||
      change.grains.has(key) ||
      groups.some(({ isTouched }) => isTouched);
    return isReached ? { member, key, scope, groups, joined } : [];
  });
}

/** @returns undefined if neither side has the scope */
function findOwnScope(
  sides: BeforeAfter<ReadonlyMap<string, ScopePillars>>,
  scope: string,
): BeforeAfter<ScopePillars> | undefined {
  if (!sides.some((side) => side.has(scope))) return undefined;
  return mapBeforeAfter(sides, (side) => side.get(scope) ?? NO_SCOPE);
}

/** Compares one minion, and passes the outcomes to everything that collects them. */
function compareMinion(
  run: MinionRun,
  { member, key, scope, groups, joined }: ReachedMinion,
  ownScope: BeforeAfter<ScopePillars> | undefined,
  grains: BeforeAfter<ValueObject> | undefined,
): void {
  const { options, comparer, viewerMask, authorMask, tally, validator, coverage, warningFinder } = run;
  const { minion } = member;
  const allOutcomes = comparer.compare(groups, ownScope, grains);
  const merges = { member, groups, ownScope };
  const outcomes = viewerMask?.maskOutcomes(merges, allOutcomes, run) ?? allOutcomes;
  const shown = run.omitUnusedTechniques?.(outcomes, member) ?? outcomes;
  // These rows bypass `notifyWatcher`, so that they change neither what an approval covers nor its limits.
  const isAffected = tally.add({ minion: key }, [...shown, ...joined], coverage?.createCounter(minion));
  if (!run.onlyBroken && viewerMask?.isPartial(member)) {
    if (isAffected) tally.addWithheldInPart();
    else if (viewerMask.mayChange(merges)) tally.addWithheld(1);
  }
  if (outcomes.some(({ broken }) => broken.length > 0)) options.onBroken?.(scope);
  validator.add(minion, authorMask?.omitProbingChecks(merges, outcomes) ?? outcomes);
  warningFinder?.add(groups[0]?.scopes[1] ?? [], ownScope?.[1]);
  notifyWatcher(run, member, shown, ownScope, grains);
}

function notifyWatcher(
  run: ComparisonRun,
  member: ComparedMinion,
  outcomes: readonly PillarComparison[],
  ownScope?: BeforeAfter<ScopePillars>,
  grains?: BeforeAfter<ValueObject>,
): void {
  const { watcher, exactComparer, viewerMask } = run;
  if (exactComparer === undefined || !watcher?.shouldWatch(member)) return;
  const groups = exactComparer.getGroups(member.collections, member.minion.master);
  const exact = exactComparer.compare(groups, ownScope, grains);
  // A plan lists the paths of the exact rows if it has no room for all of its own.
  watcher.add(member, outcomes, viewerMask?.maskOutcomes({ member, groups, ownScope }, exact, run) ?? exact);
}

function listCollections(members: readonly ComparedMinion[]): string[] {
  return members.flatMap(({ collections }) => collections.flat());
}

/** Returns a function that periodically yields to other requests, and throws once the time limit is reached. */
function createPause(signal: AbortSignal | undefined): () => Promise<void> {
  const endMs = performance.now() + COMPARE_TIMEOUT_MS;
  return async () => {
    await yieldIfBusy();
    signal?.throwIfAborted();
    if (performance.now() < endMs) return;
    const reason = 'comparing the pillars of all minions took more than a minute';
    const summary = `${reason}; change fewer pillars at once`;
    const advice = '--force skips the check of references, but not that of schemas';
    throw new ColonnadeError('unavailable', `${summary}. ${advice}`, {
      reason: 'check_timed_out',
      details: { summary },
    });
  };
}
