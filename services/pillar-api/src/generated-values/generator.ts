import { clipText, parseEnv, readOutline, type Vitals } from '@colonnade/contracts';
import { type Mutation, splitMinionKey } from '@colonnade/estate-store';
import { computeBackoffMs } from '@colonnade/service-kit/backoff';
import type { ExtendedDateGuard } from '@colonnade/service-kit/date-guard';
import type { JobRoundContext } from '@colonnade/service-kit/jobs';
import { getRecipe, listMarkers } from '@colonnade/value/outline';
import type { Estate } from '../estate/estate.ts';
import { formatMinionKey, includeDescendants, type MinionKey } from '../minions/reach.ts';
import { findAllSlots, findMinionSlots } from './find-slots.ts';
import { createFutureDatedValueSchedule, TOLERATED_CLOCK_SKEW_MS } from './future-dated-values.ts';
import { type GeneratorPassDeps, type GeneratorPassResult, runGeneratorPass } from './generator-pass.ts';
import { computeNextRotationMs } from './slots.ts';

/** Decides when this process looks for generated values that are missing or due. */
export type GeneratedValueScheduler = {
  /** Call this after each write to the estate. */
  onMutations(mutations: readonly Mutation[]): void;
  /** Requests a pass over the whole estate. */
  requestFullPass(): void;
  isDue(): Promise<boolean>;
  /** Runs one round of the job while the lease is held. */
  run(round: JobRoundContext): Promise<void>;
  /** Returns the results of this process's last pass over the whole estate. */
  getLastPass(): Vitals['generated'];
};

/** A periodic pass picks up any work that a killed process left behind. */
const PERIOD_MS = 600_000;
const RETRY = { firstMs: 2000, maxMs: PERIOD_MS };
/**
 * Rest after each pass, so that searching takes at most a fifth of the time even in a large estate where something is
 * always due.
 */
const REST_FACTOR = 4;
/** These keep the vitals within one message. */
const MAX_OVERDUE = 200;
const EXAMPLE_CHARS = 600;

/** Returns the date at which the monotonic clock was zero, which changes only when the date is set. */
const readOrigin = (): number => Date.now() - performance.now();

export function createGeneratedValueScheduler(
  store: Estate['store'],
  deps: GeneratorPassDeps,
  dateWatch: Pick<ExtendedDateGuard, 'isSetBack'>,
): GeneratedValueScheduler {
  const getFutureDueMs = createFutureDatedValueSchedule(dateWatch);
  /** Minions whose memberships have changed, as `master/id`. */
  const minions = new Set<string>();
  /** Pillars whose minions may need other values now. */
  const pids = new Set<string>();
  /** The date at which the next value is due. */
  let nextMs = 0;
  /** These two are on the monotonic clock. */
  let restUntilMs = 0;
  let nextPassAtMs = 0;
  /** The highest `readOrigin()` since the last pass began. Values may be from the future once it has fallen. */
  let originMs = readOrigin();
  let failedPasses = 0;
  let requestCount = 0;
  let lastPass: GeneratorPassResult | undefined;
  let lastAtMs: number | undefined;
  const scheduleAt = (atMs: number): void => {
    requestCount += 1;
    nextMs = Math.min(nextMs, atMs);
  };
  const isPassDue = (): boolean => {
    originMs = Math.max(originMs, readOrigin());
    if (performance.now() < restUntilMs) return false;
    return (
      Date.now() >= nextMs ||
      performance.now() >= nextPassAtMs ||
      originMs - readOrigin() > TOLERATED_CLOCK_SKEW_MS
    );
  };
  const resetSchedule = (): void => {
    minions.clear();
    pids.clear();
    nextMs = Infinity;
    nextPassAtMs = performance.now() + PERIOD_MS;
    originMs = readOrigin();
  };

  const scheduleForMutation = (mutation: Mutation): void => {
    const pid = getSingleScopePid(mutation);
    // Only a full pass can tell the health check that a failure is over.
    if (pid === undefined || !lastPass?.hasRecipes || lastPass.isUnfinished) scheduleAt(0);
    else pids.add(pid);
    requestCount += 1;
  };

  const handleMutation = (mutation: Mutation): void => {
    const fields = 'record' in mutation ? mutation.record : mutation;
    if (mutation.kind === 'minion.put' || mutation.kind === 'minion.ruled') {
      minions.add(formatMinionKey(fields as MinionKey));
      requestCount += 1;
    }
    const outline = 'value' in fields ? readOutline(fields.value) : undefined;
    const recipes = listMarkers(outline?.value ?? null).filter(({ tag }) => tag === '!generate');
    for (const { marker } of recipes) {
      const { per, every, type } = getRecipe(marker);
      if (per === undefined && mutation.kind !== 'pillar.restore')
        scheduleAt(computeNextRotationMs(marker, every as string));
      // The health check learns of CAs from a full pass.
      else if (type === 'certificate') scheduleAt(0);
      else scheduleForMutation(mutation);
    }
    // A new reference, a deleted override or a moved collection can make a recipe apply to more minions.
    const canExtendRecipe = outline
      ? !outline.generated
      : /^(?:pillar\.delete|collection\.(?!rule)|master\.)/u.test(mutation.kind);
    if (canExtendRecipe && lastPass?.hasRecipes) scheduleForMutation(mutation);
  };

  const runFullPass = async (round: JobRoundContext): Promise<void> => {
    resetSchedule();
    const startedMs = performance.now();
    lastPass = await runGeneratorPass(findAllSlots(store), deps, round, getFutureDueMs);
    lastAtMs = performance.now();
    const searchMs = lastAtMs - startedMs - lastPass.generatingMs;
    // A search that took this long was frozen, not busy.
    restUntilMs = searchMs > PERIOD_MS ? 0 : lastAtMs + REST_FACTOR * searchMs;
    failedPasses = lastPass.isUnfinished ? failedPasses + 1 : 0;
    scheduleAt(lastPass.nextMs);
    if (lastPass.isUnfinished)
      nextPassAtMs = Math.min(nextPassAtMs, lastAtMs + computeBackoffMs(failedPasses, RETRY));
  };
  const runMinionPass = async (round: JobRoundContext): Promise<void> => {
    const changed = new Set(minions);
    const writtenPids = [...pids];
    minions.clear();
    pids.clear();
    for (const pid of writtenPids) {
      const keys = await findReceivers(store, pid);
      if (keys === undefined) scheduleAt(0);
      for (const key of keys ?? []) changed.add(key);
    }
    const pass = await runGeneratorPass(
      findMinionSlots(store, Array.from(changed, splitMinionKey)),
      deps,
      round,
      getFutureDueMs,
    );
    // Only a full pass reports to the health check, so request one after a failure.
    scheduleAt(pass.isUnfinished ? 0 : pass.nextMs);
  };

  return {
    onMutations(mutations) {
      for (const mutation of mutations) handleMutation(mutation);
    },
    requestFullPass: () => scheduleAt(0),
    async isDue() {
      if (minions.size + pids.size === 0 && !isPassDue()) return false;
      const countBefore = requestCount;
      const { rows } = await store.listOutlines({ after: undefined, limit: 1 });
      if (rows.length > 0) return true;
      // Don't take the lease for an estate without outlines.
      if (countBefore === requestCount) resetSchedule();
      lastPass = undefined;
      lastAtMs = performance.now();
      return false;
    },
    async run(round) {
      try {
        await (isPassDue() ? runFullPass(round) : runMinionPass(round));
      } catch (error) {
        scheduleAt(0);
        throw error;
      }
    },
    getLastPass: () =>
      lastAtMs === undefined ? undefined : summarize(lastPass, performance.now() - lastAtMs),
  };
}

function summarize(pass: GeneratorPassResult | undefined, ageMs: number): Vitals['generated'] {
  const overdue = [...(pass?.overdue ?? [])].sort(([, a], [, b]) => Number(b.isUrgent) - Number(a.isUrgent));
  return {
    age_ms: Math.round(ageMs),
    overdue: overdue.slice(0, MAX_OVERDUE).map(([about, { count, example, isUrgent }]) => ({
      about,
      count,
      example: clipText(example, EXAMPLE_CHARS),
      is_urgent: isUrgent,
    })),
    authorities: (pass?.authorities ?? []).map(({ name, expires_at_ms }) => ({ name, expires_at_ms })),
  };
}

/** Returns the pillar of a mutation that touches only one scope. A move or a restore may touch two. */
function getSingleScopePid(mutation: Mutation): string | undefined {
  if (mutation.kind === 'pillar.create') return mutation.record.pid;
  return mutation.kind === 'pillar.update' || mutation.kind === 'pillar.delete' ? mutation.pid : undefined;
}

/** Returns the minions that have a pillar's scope, even if it is deleted, or undefined if any minion may. */
async function findReceivers(store: Estate['store'], pid: string): Promise<readonly string[] | undefined> {
  const env = parseEnv((await store.getVersion(pid))?.pillarenv ?? '');
  if (env.kind === 'minion') return [formatMinionKey({ master: env.master, id: env.minionId })];
  if (env.kind !== 'collection') return undefined;
  return await store.pickMinionKeys({
    collections: [...(await includeDescendants(store, [env.collectionId]))],
  });
}
