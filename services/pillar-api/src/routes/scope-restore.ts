import {
  type CallContext,
  ColonnadeError,
  formatQuantity,
  isLookupSecret,
  parseEnv,
  withNewDeadline,
  type zScopeRestore,
  type zScopeRestored,
} from '@colonnade/contracts';
import type { Mutation } from '@colonnade/estate-store';
import type { z } from 'zod';
import { getExistingPid } from '../effects/simulate-mutations.ts';
import { recordAuditSummary } from '../estate/audit-annotations.ts';
import type { Estate } from '../estate/estate.ts';
import type { Actor, ChangeRequest } from '../estate/pipeline-types.ts';
import { planRegenerationOnRestore } from '../generated-values/outlived-values.ts';
import { findScope } from '../history/find-scope.ts';
import {
  assertNoConflicts,
  loadRestorePart,
  orderScopeRestoreChanges,
  type RestorePart,
  type ScopeRestoreChange,
  type ScopeRestoreChanges,
} from '../history/scope-changes.ts';
import { buildEtag, checkIfMatch, type Preconditions, requireIfMatch } from '../http/etag.ts';
import { implement, type Route } from '../http/route.ts';
import { assertChecksPassed } from '../pipeline/checks/run.ts';
import type { RouteDeps } from './deps.ts';

type RestoreRequest = z.output<typeof zScopeRestore>;
type Deps = { store: Estate['store']; kms: RouteDeps['kms']; call: CallContext };

/** Limits on the number of parts that are checked in advance, and on the time for it, so that it fits in one request. */
const MAX_CHECKED_PARTS = 25;
const CHECK_BUDGET_MS = 5000;

/**
 * Restores a whole scope to a clock or a time. A dry run shows what would be created, changed and deleted. The restore
 * itself sends the dry run's ETag as If-Match, and fails if the scope has changed since. A large scope is restored in
 * parts, one transaction each, and each part's ETag is the next part's If-Match.
 */
export function scopeRestoreRoutes({ estate, kms, config }: RouteDeps): readonly Route[] {
  return [
    implement('POST /scopes/restore', async ({ actor, body: request, conditions, call }) => {
      const { dry_run: dryRun = false } = request;
      if (!dryRun) requirePreview(conditions);
      const pillarenv = await findScope(estate.store, request.pillarenv);
      const body = { ...request, pillarenv };
      const deps = { store: estate.store, kms, call };
      const part = await loadRestorePart(deps, body);
      const { clock, changes, at } = part;
      const warnings = await findWarnings(deps, changes);
      const isFirst = body.cursor === undefined;
      if (dryRun) {
        const refusal = isFirst
          ? await checkParts(estate, actor, deps, body, part).catch(toRefusalMessage)
          : undefined;
        const response = buildResponse(body, part, { ...clock, tick: part.since ?? clock.tick });
        return { body: { ...response.body, refusal, warnings } };
      }
      const since = readPreviewTick(conditions, pillarenv, clock);
      if (isFirst && part.next !== null) {
        await checkParts(estate, actor, deps, body, part);
        deps.call = withNewDeadline(config.requestBudgetMs, call);
      }
      if (countChanges(changes) === 0) return buildResponse(body, part, { ...clock, tick: since });
      assertProposable(actor, part);
      assertNoConflicts(changes);
      const puts = await orderScopeRestoreChanges(deps, { pillarenv, at }, changes);
      const { remove } = changes;
      const buildChange = (mutations: readonly Mutation[]): ChangeRequest => ({
        door: 'pillar',
        actor,
        mutations: [{ kind: 'scope.requireUnchanged', pillarenv, since }, ...mutations],
      });
      // Check first, so that a refused restore issues no certificate.
      if (warnings)
        assertChecksPassed(await estate.preview(buildChange(await buildMutations(deps, remove, puts))));
      const result = await estate.submit(buildChange(await buildMutations(deps, remove, puts, true)));
      const env = parseEnv(pillarenv);
      const scope = env.kind === 'collection' ? `collection ${env.collectionId}` : pillarenv;
      recordAuditSummary(`${formatQuantity(puts.length + remove.length, 'pillar')} of ${scope}`);
      const update = puts.filter(({ current }) => current.op !== 'delete');
      const response = buildResponse(body, { ...part, changes: { ...changes, update } }, result.clock);
      return { body: { ...response.body, warnings } };
    }),
  ];
}

type Clock = { incarnation: string; tick: number };

/**
 * Previews the whole restore, so that a problem is caught before the first part is written. Conflicts are reported in
 * the response instead of thrown.
 * @throws ColonnadeError any error that the restore would throw
 */
async function checkParts(
  estate: Estate,
  actor: Actor,
  deps: Deps,
  request: RestoreRequest,
  first: RestorePart,
): Promise<undefined> {
  const deadlineMs = performance.now() + CHECK_BUDGET_MS;
  const { pillarenv } = request;
  const { at } = first;
  // A pillar that frees a name early appears again in its own part.
  const byPid = new Map<string | undefined, Mutation>();
  /** The cumulative mutations after each part. */
  const states: Mutation[][] = [];
  for (
    let part = first;
    ;
    part = await loadRestorePart(deps, { ...request, at, cursor: part.next as string })
  ) {
    const { changes } = part;
    if (changes.conflicts.length > 0) return;
    if (countChanges(changes) > 0) {
      assertProposable(actor, part);
      const puts = await orderScopeRestoreChanges(deps, { pillarenv, at }, changes);
      for (const mutation of await buildMutations(deps, changes.remove, puts))
        byPid.set(getExistingPid(mutation), mutation);
      states.push([...byPid.values()]);
    }
    if (part.next === null || states.length === MAX_CHECKED_PARTS) break;
    if (states.length > 1 && performance.now() > deadlineMs) break;
  }
  // Check the final state first. The intermediate ones matter only if a reference, a schema or a lookup depends on the pillars.
  const orderedStates = [...states.slice(-1), ...states.slice(0, -1)];
  for (const [i, mutations] of orderedStates.entries()) {
    const outcome = await estate.preview({ door: 'pillar', actor, mutations });
    assertChecksPassed(outcome);
    const hasDependents =
      outcome.effects !== undefined || outcome.pillars.some(({ before }) => before && isLookupSecret(before));
    if (i === 0 ? !hasDependents : performance.now() > deadlineMs) return;
  }
}

/** A dry run reports a refusal instead of failing, because the restore may be forced or run by someone else. */
function toRefusalMessage(error: unknown): string {
  if (error instanceof ColonnadeError && !error.retryable && error.code !== 'internal') return error.message;
  throw error;
}

/** @throws ColonnadeError `too_large` */
function assertProposable({ way }: Actor, { next }: RestorePart): void {
  if (next === null || way !== 'propose') return;
  const advice = 'restore single pillars with "colonnade pillar restore"';
  throw new ColonnadeError(
    'too_large',
    `this scope must be restored in several parts, but a proposal can hold only one: ${advice}`,
  );
}

/** @throws ColonnadeError `precondition_required` */
function requirePreview(conditions: Preconditions): void {
  if (Array.isArray(conditions.ifMatch)) return;
  if (conditions.ifMatch === undefined) requireIfMatch(conditions);
  const advice =
    'send If-Match with the ETag of a preview (dry_run), so that you restore only what you have reviewed';
  throw new ColonnadeError('precondition_required', advice, { field: 'If-Match' });
}

/**
 * Returns the clock of the preview named in If-Match, which must be for this scope and this incarnation of the estate.
 * The write later checks whether the scope has changed since.
 */
function readPreviewTick(conditions: Preconditions, pillarenv: string, { incarnation, tick }: Clock): number {
  const tags = Array.isArray(conditions.ifMatch) ? conditions.ifMatch : [];
  const ticks = tags.map((tag) => Number(/\.(\d{1,15})"$/u.exec(tag)?.[1] ?? Number.NaN));
  const matchedTick = ticks.findLast(
    (candidate) => candidate <= tick && tags.includes(buildEtag(pillarenv, incarnation, candidate)),
  );
  if (matchedTick === undefined) checkIfMatch(conditions, buildEtag(pillarenv, incarnation, tick));
  return matchedTick ?? tick;
}

function countChanges({ create, update, remove, conflicts }: ScopeRestoreChanges): number {
  return create.length + update.length + remove.length + conflicts.length;
}

async function findWarnings({ store }: Deps, { create, update }: ScopeRestoreChanges) {
  const warnings: string[] = [];
  for (const { past } of [...create, ...update])
    warnings.push(...(await planRegenerationOnRestore(store, past, past.tick)).warnings);
  return warnings.length === 0 ? undefined : warnings;
}

/**
 * Deletions come first, because they free up names.
 * @param shouldGenerate whether to generate outlived and dropped values again, which a preview doesn't need
 */
async function buildMutations(
  deps: Deps,
  remove: ScopeRestoreChanges['remove'],
  puts: readonly ScopeRestoreChange[],
  shouldGenerate = false,
): Promise<Mutation[]> {
  const mutations = remove.map(
    (current): Mutation => ({ kind: 'pillar.delete', pid: current.pid, expectTick: current.tick }),
  );
  for (const { past, current } of puts) {
    const { pid, tgtType, tgtId, pillarenv, name, value, isSecret } = past;
    const pillar = { pid, tgtType, tgtId, pillarenv, name, value, isSecret };
    const renewal = await planRegenerationOnRestore(deps.store, pillar, past.tick);
    const record =
      shouldGenerate && renewal.generate ? await renewal.generate(deps.kms, deps.call) : renewal.draft;
    mutations.push({ kind: 'pillar.restore', expectTick: current.tick, record });
  }
  return mutations;
}

/** `clock` is the clock of the first preview, or of the restore itself. */
function buildResponse(
  { pillarenv, dry_run: dryRun = false }: RestoreRequest,
  { at, changes, next }: RestorePart,
  clock: Clock,
) {
  const body: z.output<typeof zScopeRestored> = {
    pillarenv,
    at,
    clock: clock.tick,
    dry_run: dryRun,
    etag: buildEtag(pillarenv, clock.incarnation, clock.tick),
    create: changes.create.map(({ past }) => ({ pid: past.pid, name: past.name, version: past.tick })),
    update: changes.update.map(({ past, current }) => ({
      pid: past.pid,
      name: past.name,
      version: past.tick,
      now: current.tick,
    })),
    delete: changes.remove.map((current) => ({ pid: current.pid, name: current.name, now: current.tick })),
    unchanged: changes.unchanged,
    conflicts: [...changes.conflicts],
    next_cursor: next,
  };
  return { body };
}
