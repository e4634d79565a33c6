import {
  type Call,
  ColonnadeError,
  parseEnv,
  quantity,
  restartCall,
  type zScopeRestore,
  type zScopeRestored,
} from '@colonnade/contracts';
import type { Mutation } from '@colonnade/estate-store';
import type { z } from 'zod';
import { pidOf } from '../effects/mutated.ts';
import type { Estate } from '../estate/estate.ts';
import type { Actor, Change } from '../estate/pipeline-types.ts';
import { summarise } from '../estate/reasons.ts';
import { findOutlived, planRenewal, warnOfOutlived } from '../generated/outlived.ts';
import { findScope } from '../history/find-scope.ts';
import {
  arrange,
  checkFree,
  loadPart,
  type ScopeChange,
  type ScopeChanges,
  type ScopePart,
} from '../history/scope-changes.ts';
import { type Conditions, checkIfMatch, etagOf, requireIfMatch } from '../http/etag.ts';
import { implement, type Route } from '../http/route.ts';
import { requirePassed } from '../pipeline/checks/run.ts';
import type { Parts } from './parts.ts';

type Asked = z.output<typeof zScopeRestore>;
type Deps = { store: Estate['store']; kms: Parts['kms']; call: Call };

/** Limits on the number of parts that are checked in advance, and on the time for it, so that it fits in one request. */
const CHECKED_PARTS = 25;
const CHECK_MS = 5000;

/**
 * Restores a whole scope to a clock or a time. A dry run shows what would be created, changed and deleted. The restore
 * itself sends the dry run's ETag as If-Match, and fails if the scope has changed since. A large scope is restored in
 * parts, one transaction each, and each part's ETag is the next part's If-Match.
 */
export function scopeRestoreRoutes({ estate, kms, config }: Parts): readonly Route[] {
  return [
    implement('POST /scopes/restore', async ({ actor, body: asked, conditions, call }) => {
      const { dry_run: dryRun = false } = asked;
      if (!dryRun) requirePreview(conditions);
      const pillarenv = await findScope(estate.store, asked.pillarenv);
      const body = { ...asked, pillarenv };
      const deps = { store: estate.store, kms, call };
      const part = await loadPart(deps, body);
      const { clock, changes, at } = part;
      const warnings = await findWarnings(deps, changes);
      const isFirst = body.cursor === undefined;
      if (dryRun) {
        const refusal = isFirst
          ? await checkParts(estate, actor, deps, body, part).catch(asRefusal)
          : undefined;
        const answer = answerWith(body, part, { ...clock, tick: part.since ?? clock.tick });
        return { body: { ...answer.body, refusal, warnings } };
      }
      const since = previewTick(conditions, pillarenv, clock);
      if (isFirst && part.next !== null) {
        await checkParts(estate, actor, deps, body, part);
        deps.call = restartCall(config.requestBudgetMs, call);
      }
      if (countOf(changes) === 0) return answerWith(body, part, { ...clock, tick: since });
      checkProposable(actor, part);
      checkFree(changes);
      const puts = await arrange(deps, { pillarenv, at }, changes);
      const { remove } = changes;
      const changeOf = (mutations: readonly Mutation[]): Change => ({
        door: 'pillar',
        actor,
        mutations: [{ kind: 'scope.requireUnchanged', pillarenv, since }, ...mutations],
      });
      // Check first, so that a refused restore issues no certificate.
      if (warnings) requirePassed(await estate.preview(changeOf(await mutationsOf(deps, remove, puts))));
      const written = await estate.submit(changeOf(await mutationsOf(deps, remove, puts, true)));
      const env = parseEnv(pillarenv);
      const scope = env.kind === 'collection' ? `collection ${env.collectionId}` : pillarenv;
      summarise(`${quantity(puts.length + remove.length, 'pillar')} of ${scope}`);
      const update = puts.filter(({ now }) => now.op !== 'delete');
      const answer = answerWith(body, { ...part, changes: { ...changes, update } }, written.clock);
      return { body: { ...answer.body, warnings } };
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
  asked: Asked,
  first: ScopePart,
): Promise<undefined> {
  const endMs = performance.now() + CHECK_MS;
  const { pillarenv } = asked;
  const { at } = first;
  // A pillar that frees a name early appears again in its own part.
  const byPid = new Map<string | undefined, Mutation>();
  /** The cumulative mutations after each part. */
  const states: Mutation[][] = [];
  for (let part = first; ; part = await loadPart(deps, { ...asked, at, cursor: part.next as string })) {
    const { changes } = part;
    if (changes.conflicts.length > 0) return;
    if (countOf(changes) > 0) {
      checkProposable(actor, part);
      const puts = await arrange(deps, { pillarenv, at }, changes);
      for (const one of await mutationsOf(deps, changes.remove, puts)) byPid.set(pidOf(one), one);
      states.push([...byPid.values()]);
    }
    if (part.next === null || states.length === CHECKED_PARTS) break;
    if (states.length > 1 && performance.now() > endMs) break;
  }
  // Check the final state first. The intermediate ones matter only if a reference or a schema depends on the pillars.
  for (const [i, mutations] of [...states.splice(-1), ...states].entries()) {
    const outcome = await estate.preview({ door: 'pillar', actor, mutations });
    requirePassed(outcome);
    if (i === 0 ? outcome.effects === undefined : performance.now() > endMs) return;
  }
}

/** A dry run reports a refusal instead of failing, because the restore may be forced or run by someone else. */
function asRefusal(thrown: unknown): string {
  if (thrown instanceof ColonnadeError && !thrown.retryable && thrown.code !== 'internal')
    return thrown.message;
  throw thrown;
}

/** @throws ColonnadeError `too_large` */
function checkProposable({ way }: Actor, { next }: ScopePart): void {
  if (next === null || way !== 'propose') return;
  const how = 'restore single pillars with "colonnade pillar restore"';
  throw new ColonnadeError(
    'too_large',
    `this scope must be restored in several parts, but a proposal can hold only one: ${how}`,
  );
}

/** @throws ColonnadeError `precondition_required` */
function requirePreview(conditions: Conditions): void {
  if (Array.isArray(conditions.ifMatch)) return;
  if (conditions.ifMatch === undefined) requireIfMatch(conditions);
  const how =
    'send If-Match with the ETag of a preview (dry_run), so that you restore only what you have reviewed';
  throw new ColonnadeError('precondition_required', how, { field: 'If-Match' });
}

/**
 * Returns the clock of the preview named in If-Match, which must be for this scope and this incarnation of the estate.
 * The write later checks whether the scope has changed since.
 */
function previewTick(conditions: Conditions, pillarenv: string, { incarnation, tick }: Clock): number {
  const tags = Array.isArray(conditions.ifMatch) ? conditions.ifMatch : [];
  const ticks = tags.map((tag) => Number(/\.(\d{1,15})"$/u.exec(tag)?.[1] ?? Number.NaN));
  const known = ticks.findLast((at) => at <= tick && tags.includes(etagOf(pillarenv, incarnation, at)));
  if (known === undefined) checkIfMatch(conditions, etagOf(pillarenv, incarnation, tick));
  return known ?? tick;
}

function countOf({ create, update, remove, conflicts }: ScopeChanges): number {
  return create.length + update.length + remove.length + conflicts.length;
}

async function findWarnings({ store }: Deps, { create, update }: ScopeChanges) {
  const warnings: string[] = [];
  for (const { past } of [...create, ...update])
    warnings.push(...(await findOutlived(store, past)).map((one) => warnOfOutlived(past.name, one)));
  return warnings.length === 0 ? undefined : warnings;
}

/**
 * Deletions come first, because they free up names.
 * @param generates whether to generate outlived values again, which a preview doesn't need
 */
async function mutationsOf(
  deps: Deps,
  remove: ScopeChanges['remove'],
  puts: readonly ScopeChange[],
  generates = false,
): Promise<Mutation[]> {
  const mutations = remove.map(
    (now): Mutation => ({ kind: 'pillar.delete', pid: now.pid, expectTick: now.tick }),
  );
  for (const { past, now } of puts) {
    const { pid, tgtType, tgtId, pillarenv, name, value, isSecret } = past;
    const renewal = await planRenewal(deps.store, { pid, tgtType, tgtId, pillarenv, name, value, isSecret });
    const record =
      generates && renewal.generate ? await renewal.generate(deps.kms, deps.call) : renewal.draft;
    mutations.push({ kind: 'pillar.restore', expectTick: now.tick, record });
  }
  return mutations;
}

/** `clock` is the clock of the first preview, or of the restore itself. */
function answerWith(
  { pillarenv, dry_run: dryRun = false }: Asked,
  { at, changes, next }: ScopePart,
  clock: Clock,
) {
  const body: z.output<typeof zScopeRestored> = {
    pillarenv,
    at,
    clock: clock.tick,
    dry_run: dryRun,
    etag: etagOf(pillarenv, clock.incarnation, clock.tick),
    create: changes.create.map(({ past }) => ({ pid: past.pid, name: past.name, version: past.tick })),
    update: changes.update.map(({ past, now }) => ({
      pid: past.pid,
      name: past.name,
      version: past.tick,
      now: now.tick,
    })),
    delete: changes.remove.map((now) => ({ pid: now.pid, name: now.name, now: now.tick })),
    unchanged: changes.unchanged,
    conflicts: [...changes.conflicts],
    next_cursor: next,
  };
  return { body };
}
