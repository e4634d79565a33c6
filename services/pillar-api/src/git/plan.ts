import {
  type CallContext,
  type FilesHeader,
  findTeam,
  formatFileScope,
  type MergeWarning,
  type Plan,
  type Teams,
} from '@colonnade/contracts';
import type {
  CollectionRecord,
  EstateStore,
  ImportChange,
  PillarRecord,
  RepositoryRecord,
} from '@colonnade/estate-store';
import { mapWithYields } from '@colonnade/service-kit/scheduling';
import type { Principal } from '../auth/authenticate.ts';
import { withNewCollections } from '../auth/new-collections.ts';
import {
  createImportLookup,
  type PlannedRecordWithLine,
  type PlanningContext,
  toRecordChange,
} from '../bulk/planned-record.ts';
import { viewPlanOutcome } from '../effects/coverage.ts';
import { describeSchemaViolation } from '../effects/describe.ts';
import type { ReferenceCache } from '../effects/reference-cache.ts';
import type { Estate } from '../estate/estate.ts';
import type {
  Actor,
  ChangeEvaluation,
  ChangeProblem,
  ChangeRequest,
  RecordChange,
} from '../estate/pipeline-types.ts';
import { maskProtections } from '../estate/protection-visibility.ts';
import type { KmsClient } from '../kms/kms.ts';
import { formatMinionKey } from '../minions/reach.ts';
import { getTeamViewer } from '../pipeline/compare-for-caller.ts';
import { assertCertificateAuthoritiesExist } from '../secrets/outlines/write.ts';
import { compareCollections, planCollectionDeletions } from './compare-collections.ts';
import { compareMinionMemberships } from './compare-minions.ts';
import { comparePillars } from './compare-pillars.ts';
import { compareSchemas } from './compare-schemas.ts';
import {
  type ComparisonContext,
  type FileDifference,
  type PlanProblem,
  tryCompareRecord,
} from './comparison.ts';
import { checkDeletionLimit, checkSecretLoss, checkUnpulledSecrets } from './data-loss.ts';
import { findDrift, getDriftBaseline } from './drift.ts';
import type { FileRecordByKind } from './file-form.ts';
import { addMissedMinionNotes } from './missed-minions.ts';
import { canMoveSecrets } from './move-rights.ts';
import { describeCollectionRename, indexFiles, resolveMoves } from './moves.ts';
import { type OwnedEstate, readOwnedEstate, toMinionScope, toScopedPillarKey } from './owned-estate.ts';
import { assertNoOverlap } from './ownership.ts';
import { createPastSecretSearch } from './past-secrets.ts';
import { type AuthorPermissionCheck, createProposedSecretLookup } from './proposed-secrets.ts';
import type { RecordWithLine } from './read-files.ts';
import { buildPlanReport } from './report.ts';
import { hasRepositoryPermission } from './repository-permissions.ts';
import { findRequiredPermissions, predictApprovals } from './required-permissions.ts';
import { createMoveSuggester } from './suggest-move.ts';
import { createSecretSupplierLookup } from './suppliers.ts';
import { addUnrevertedSecretNotes } from './unreverted-secrets.ts';

export type FilesPlanDeps = Pick<PlanningContext, 'schemas' | 'subscriptions'> & {
  estate: Estate;
  kms: KmsClient;
  references: ReferenceCache;
  newCall: () => CallContext;
  canStillWrite: AuthorPermissionCheck;
  teams: Teams;
  /** The store's transaction size limit in MiB, or undefined if it has none. */
  maxMib: number | undefined;
};

export type FilesPlanOptions = {
  head: FilesHeader;
  records: readonly RecordWithLine[];
  repository: RepositoryRecord | undefined;
  /** Carries the permissions that the changes are checked against. */
  principal: Principal;
  actor: Actor;
  signal: AbortSignal;
};

export type FilesPlanStep = PlannedRecordWithLine & Pick<FileDifference, 'assembly' | 'origins'>;

export type FilesPlan = {
  report: Plan;
  estate: OwnedEstate;
  steps: FilesPlanStep[];
  /** Undefined if a record was rejected. */
  previewed?: {
    change: ChangeRequest;
    outcome: ChangeEvaluation;
    renames: string[] | undefined;
    hiddenPids: string[];
    keptPids: string[];
  };
};

const MAX_RENAMES = 100;
const MAX_WARNINGS = 100;

/**
 * Compares files with the scopes that they own, without writing anything. Rejections are listed in the report's
 * `problems`.
 * @throws ColonnadeError `conflict` (overlapping repositories) | `too_large` | `unavailable`
 */
export async function planFiles(deps: FilesPlanDeps, request: FilesPlanOptions): Promise<FilesPlan> {
  const { store } = deps.estate;
  const { repository } = request;
  const estate = await readOwnedEstate(store, repository);
  const created = new Map<string, CollectionRecord>();
  const withCreated = (caller: Principal) =>
    estate.isForTeam ? withNewCollections(caller, created) : caller;
  const options = { ...request, principal: withCreated(request.principal) };
  // Moving a collection can put one repository's tree under another's.
  if (repository)
    assertNoOverlap(
      repository,
      await store.listRepositories(),
      [...estate.collections.values()],
      options.principal.access.estateWide.has('estate:read'),
    );
  const problems = [...checkStaleness(estate, options), ...(await findDuplicates(options.records))];
  const applier = withCreated(getApplier(request));
  const warnings: MergeWarning[] = [];
  const comparison = startComparison(deps, options, estate, { problems, warnings, applier, created });
  // A diff of stale files would be meaningless.
  if (problems.length > 0) return { report: buildPlanReport(comparison), estate, steps: [] };

  const steps = await compareAll(deps, comparison, options);
  await checkAuthorities(deps, comparison);
  const isValid = problems.length === 0;
  const subjects = comparison.differences.flatMap(withPreviousLocation);
  const movedByHand = new Set<PillarRecord | undefined>();
  for await (const { subject, detail, wasMoved } of findDrift(store, estate, comparison.baseline, subjects)) {
    problems.push({ code: 'drift', line: subject.line, detail });
    if (wasMoved) movedByHand.add(subject.stored);
  }
  await checkUnpulledSecrets(store, comparison);
  await addUnrevertedSecretNotes(store, comparison);
  checkDeletionLimit(comparison);
  checkSecretLoss(comparison, movedByHand);
  if (problems.some(({ code }) => code === 'drift'))
    comparison.notes.push('To keep the manual changes, run "colonnade pull" and commit.');
  addUnlistedEnvNotes(comparison);
  addMissedMinionNotes(comparison);
  addGrownTeamNote(comparison, repository, deps.teams);

  if (!isValid) return { report: buildPlanReport(comparison), estate, steps };
  const mutations = steps.map(({ planned }) => planned.change as ImportChange);
  const { actor, principal, signal } = options;
  const change: ChangeRequest = {
    door: 'git',
    actor,
    principal,
    mutations,
    bulk: { records: steps.map(({ planned }) => toRecordChange(planned)), audited: [] },
    showsEffects: true,
    signal,
  };
  const problemCount = problems.length;
  const outcome = await deps.estate.preview(change);
  await checkRuleMemberships(comparison, outcome);
  if (problems.length > problemCount) return { report: buildPlanReport(comparison), estate, steps };
  for (const fault of outcome.faults) {
    if (fault.check === 'lookupLoss' && !fault.isRefused)
      warnings.push({ pillarenv: '', name: '', detail: fault.detail });
    else problems.push(...toPlanProblems(fault, outcome));
  }
  const { effects } = outcome;
  const protections = await maskProtections(
    store,
    getTeamViewer(change),
    predictApprovals(outcome.held, applier, repository, comparison),
  );
  const needs = await findRequiredPermissions(
    { store, references: deps.references, teams: deps.teams },
    applier,
    repository,
    comparison.differences,
  );
  const outcomeView = viewPlanOutcome(effects, {
    ...outcome,
    warnings: [...warnings, ...outcome.warnings].slice(0, MAX_WARNINGS),
  });
  const planOutcome = { ...outcomeView, needs: needs.length > 0 ? needs : undefined };
  const report = buildPlanReport(comparison, effects, protections, planOutcome);
  const renames = [...comparison.moves.collections].map(([to, from]) => describeCollectionRename(from, to));
  const previewed = {
    change,
    outcome,
    renames: renames.length > 0 ? renames.slice(0, MAX_RENAMES) : undefined,
    hiddenPids: [...comparison.hiddenPids].sort(),
    keptPids: comparison.kept.map(({ pillar }) => pillar.pid),
  };
  return { report, estate, steps, previewed };
}

/** Returns the caller with the permissions that their own apply would have. A CI job plans with those already. */
function getApplier({ principal, actor }: FilesPlanOptions): Principal {
  return principal.identity?.kind === 'ci' ? principal : (actor.request?.principal ?? principal);
}

function startComparison(
  deps: FilesPlanDeps,
  { head, records, repository, principal, actor }: FilesPlanOptions,
  estate: OwnedEstate,
  {
    problems,
    warnings,
    applier,
    created,
  }: Pick<ComparisonContext, 'problems' | 'created'> & { warnings: MergeWarning[]; applier: Principal },
): ComparisonContext {
  const { store } = deps.estate;
  const fileIndex = indexFiles(records);
  const moveContext = { estate, head, fileIndex, problems, notes: [] };
  const moves = resolveMoves(moveContext, head);
  return {
    ...moveContext,
    repository,
    baseline: getDriftBaseline(repository, head.seen),
    moves,
    planning: createPlanningContext(deps, estate, { actor, principal }, warnings),
    created,
    async canMove(change, sources) {
      // crypto-kms knows only the caller's own roles, and not what a repository allows its jobs.
      const mover =
        sources.length === 0
          ? applier
          : actor.request && withNewCollections(actor.request.principal, created);
      if (mover === undefined) return false;
      if (!estate.isForTeam) return mover.access.estateWide.has('secret:reveal');
      return (
        hasRepositoryPermission(mover, repository, 'secret:reveal') &&
        (await canMoveSecrets({ store, references: deps.references }, mover, change, sources))
      );
    },
    searchPastSecrets: createPastSecretSearch(store, estate),
    findSupplier: createSecretSupplierLookup(store),
    findOfferedSecret: createProposedSecretLookup(store, estate, deps.canStillWrite),
    suggester: createMoveSuggester(estate, fileIndex, moves),
    differences: [],
    hiddenPids: new Set(),
    kept: [],
    secrets: [],
  };
}

/** A new minion joins the collections whose rules match it, and a team needs the right to each of them. */
async function checkRuleMemberships(
  comparison: ComparisonContext,
  { ruled }: ChangeEvaluation,
): Promise<void> {
  if (!comparison.estate.isForTeam) return;
  for (const record of ruled.records) {
    const scope = toMinionScope({ master: record.master ?? '', id: record.id });
    const { line } =
      comparison.differences.find((other) => formatFileScope(other.scope) === formatFileScope(scope)) ?? {};
    await tryCompareRecord(comparison, { line, scope }, () => comparison.planning.check(record));
  }
}

/** A moved pillar may have drifted in the place that it leaves, too. */
function withPreviousLocation(difference: FileDifference): FileDifference[] {
  const { movedFrom, stored } = difference;
  return movedFrom ? [{ ...difference, scope: movedFrom, pillar: stored }, difference] : [difference];
}

function toPlanProblems(
  { check, detail, error }: ChangeProblem,
  { effects }: ChangeEvaluation,
): PlanProblem[] {
  if (error.code === 'forbidden') return [{ code: 'forbidden', detail }];
  if (check === 'deletion') return [{ code: 'deletions', detail }];
  if (check === 'lookupLoss') return [{ code: 'broken', detail: `${detail}. To allow that, use --force` }];
  if (check !== 'schemas') return [{ code: check === 'references' ? 'broken' : 'invalid', detail }];
  // A team isn't shown the violations of minions that it may not read.
  if (effects?.misfits === undefined) return [{ code: 'schema', detail }];
  return effects.misfits.map((violation) => ({
    code: 'schema',
    detail: describeSchemaViolation(violation),
  }));
}

async function compareAll(
  { estate: { store } }: FilesPlanDeps,
  comparison: ComparisonContext,
  { records, repository, principal }: FilesPlanOptions,
) {
  const filterByKind = <K extends RecordWithLine['record']['kind']>(kind: K) =>
    records.filter((entry): entry is RecordWithLine<FileRecordByKind<K>> => entry.record.kind === kind);
  const tree = await compareCollections(
    comparison,
    filterByKind('collection'),
    repository?.owner ?? principal.sub,
  );
  await compareMinionMemberships(comparison, filterByKind('minion'), tree);
  await comparePillars(comparison, store, filterByKind('pillar'), tree);
  await compareSchemas(comparison, filterByKind('schema'), tree);
  await planCollectionDeletions(comparison, store, tree);
  return comparison.differences.map(
    ({ line = 0, planned, assembly, origins }): FilesPlanStep => ({ line, planned, assembly, origins }),
  );
}

/** Gives the import planners the same snapshot as the comparison, so that they expect the same ticks. */
function createPlanningContext(
  { estate: { store, checkRecord }, schemas, subscriptions }: FilesPlanDeps,
  estate: OwnedEstate,
  { actor, principal }: Pick<FilesPlanOptions, 'actor' | 'principal'>,
  warnings: MergeWarning[],
): PlanningContext {
  const lookup = createImportLookup({
    ...store,
    getCollection: async (id) => estate.collections.get(id),
    getSchema: async (id) => estate.schemas.get(id),
    getMaster: async (id) => estate.masters.get(id),
    getMinion: async (master, id) => estate.minions.get(formatMinionKey({ master, id })),
  });
  let pillarsByKey: Map<string, PillarRecord> | undefined;
  const findPillar: EstateStore['findPillar'] = async (tgtType, tgtId, name, pillarenv) => {
    pillarsByKey ??= new Map(
      [...estate.pillars.values()].map(({ pillar }) => [`${pillar.pillarenv}\n${pillar.name}`, pillar]),
    );
    // A directive is checked against its technique in `base`, even if this repository does not own `base`.
    const isForeign = pillarenv === 'base' && !estate.isOwned({ kind: 'env', id: pillarenv });
    return isForeign
      ? await store.findPillar(tgtType, tgtId, name, pillarenv)
      : pillarsByKey.get(`${pillarenv}\n${name}`);
  };
  const check = async (record: RecordChange) => {
    warnings.push(...(await checkRecord({ door: 'git', actor, principal, findPillar }, record)));
  };
  return {
    principal,
    store: { ...store, findPillar },
    lookup,
    check,
    schemas,
    subscriptions,
    replaceSecrets: true,
    isFromFiles: true,
  };
}

function checkStaleness({ clock }: OwnedEstate, { head, repository }: FilesPlanOptions): PlanProblem[] {
  const toStaleProblems = (detail: string): PlanProblem[] => [{ code: 'stale', detail }];
  if (head.seen > clock.tick)
    return toStaleProblems(
      `seen is ${head.seen}, but the estate's clock is ${clock.tick}: the files were pulled from another estate`,
    );
  if (repository === undefined) return [];
  if (head.seen < repository.ownsSince)
    return toStaleProblems(
      `the repository's scopes were assigned after the last pull; run "colonnade pull" first`,
    );
  if (head.after === repository.appliedCommit) return [];
  return toStaleProblems(
    `the repository has applied ${repository.appliedCommit ?? 'no commit'}, not ${head.after ?? 'none'}; plan again`,
  );
}

async function findDuplicates(records: readonly RecordWithLine[]): Promise<PlanProblem[]> {
  const seen = new Set<string>();
  const problems = await mapWithYields(records, ({ line, record }): PlanProblem[] => {
    const key = getRecordKey(record);
    if (seen.has(key))
      return [{ code: 'invalid', line, detail: `${key.replace(/\n+/u, ': ')} is defined twice` }];
    seen.add(key);
    return [];
  });
  return problems.flat();
}

function getRecordKey(record: RecordWithLine['record']): string {
  if (record.kind === 'pillar') return toScopedPillarKey(record.scope, record.name);
  if (record.kind === 'schema') return toScopedPillarKey(record.scope, `\nthe schema of ${record.name}`);
  return formatFileScope(record.kind === 'minion' ? toMinionScope(record) : record);
}

/** Rejects certificates from an unknown CA, which would make the apply or the minions' merges fail. */
async function checkAuthorities(
  { kms, newCall }: FilesPlanDeps,
  comparison: ComparisonContext,
): Promise<void> {
  for (const difference of comparison.differences) {
    const { authorities = [], generate = [] } = difference.planned.fields?.plan ?? {};
    const shared = generate.flatMap(({ recipe }) => (recipe.type === 'certificate' ? recipe.ca : []));
    await tryCompareRecord(comparison, difference, () =>
      assertCertificateAuthoritiesExist(kms, [...authorities, ...shared], newCall()),
    );
  }
}

function addGrownTeamNote(
  { notes }: ComparisonContext,
  repository: RepositoryRecord | undefined,
  teams: Teams,
): void {
  if (repository?.team === undefined) return;
  const { name, collections, minions } = repository.team;
  const team = findTeam(teams, name);
  const gained = [
    ...(team?.collections ?? []).filter((id) => !collections.includes(id)),
    ...(team?.minions ?? []).filter((pattern) => !minions.includes(pattern)),
  ];
  if (gained.length > 0)
    notes.push(
      `The team ${name} also owns ${gained.join(', ')}, but the repository doesn't. An admin can add that with "colonnade repository set ${repository.id} --team ${name}".`,
    );
}

function addUnlistedEnvNotes({ estate, differences, notes }: ComparisonContext): void {
  const listedEnvs = new Set(['base', ...[...estate.masters.values()].flatMap(({ envs }) => envs)]);
  const changed = differences.flatMap(({ scope, after }) =>
    scope.kind === 'env' && after !== undefined ? scope.id : [],
  );
  for (const env of new Set(changed).difference(listedEnvs))
    notes.push(`No master lists the environment ${env}, so no minion gets its pillars.`);
}
