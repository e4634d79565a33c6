import { clipText, type Vitals } from '@colonnade/contracts';
import { splitMinionKey } from '@colonnade/estate-store';
import { computeBackoffMs } from '@colonnade/service-kit/backoff';
import type { ExtendedDateGuard } from '@colonnade/service-kit/date-guard';
import type { JobRoundContext } from '@colonnade/service-kit/jobs';
import type { Estate } from '../estate/estate.ts';
import type { StoredChange } from '../estate/pipeline-types.ts';
import { findAllSlots, findMinionSlots } from './find-slots.ts';
import { createFutureDatedValueSchedule, TOLERATED_CLOCK_SKEW_MS } from './future-dated-values.ts';
import { type GeneratorPassDeps, type GeneratorPassResult, runGeneratorPass } from './generator-pass.ts';
import {
  addPendingChange,
  countPendingChanges,
  createPendingChanges,
  findMinionsToCheck,
  readWrittenPillars,
} from './pending-changes.ts';
import { buildSharedSlot, listRecipeSources, type RecipeSource } from './slots.ts';

/** Decides when this process looks for generated values that are missing or due. */
export type GeneratedValueScheduler = {
  /** Call this after each write to the estate. */
  onWritten(change: StoredChange): void;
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
/** Beyond this many changes, one pass over the whole estate is cheaper than following each of them. */
const MAX_PENDING_CHANGES = 5000;

/** Returns the date at which the monotonic clock was zero, which changes only when the date is set. */
const readOrigin = (): number => Date.now() - performance.now();

export function createGeneratedValueScheduler(
  store: Estate['store'],
  deps: GeneratorPassDeps,
  dateWatch: Pick<ExtendedDateGuard, 'isSetBack'>,
): GeneratedValueScheduler {
  const getFutureDueMs = createFutureDatedValueSchedule(dateWatch);
  let pending = createPendingChanges();
  let mayHaveRecipes = true;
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
    pending = createPendingChanges();
    nextMs = Infinity;
    nextPassAtMs = performance.now() + PERIOD_MS;
    originMs = readOrigin();
  };

  const runFullPass = async (round: JobRoundContext): Promise<void> => {
    resetSchedule();
    const startedMs = performance.now();
    // A write during the pass may concern minions that it has already left behind.
    mayHaveRecipes = true;
    lastPass = await runGeneratorPass(findAllSlots(store), deps, round, getFutureDueMs);
    mayHaveRecipes = lastPass.hasRecipes;
    lastAtMs = performance.now();
    const searchMs = lastAtMs - startedMs - lastPass.generatingMs;
    // A search that took this long was frozen, not busy.
    restUntilMs = searchMs > PERIOD_MS ? 0 : lastAtMs + REST_FACTOR * searchMs;
    failedPasses = lastPass.isUnfinished ? failedPasses + 1 : 0;
    scheduleAt(lastPass.nextMs);
    if (lastPass.isUnfinished)
      nextPassAtMs = Math.min(nextPassAtMs, lastAtMs + computeBackoffMs(failedPasses, RETRY));
  };
  /** The health check learns of recipes and their CAs from a full pass. */
  const isUnreported = ({ recipe }: RecipeSource): boolean =>
    !lastPass?.hasRecipes ||
    (recipe.type === 'certificate' && !lastPass.authorities.some(({ name }) => name === recipe.ca));
  const runPartialPass = async (round: JobRoundContext): Promise<void> => {
    const changes = pending;
    pending = createPendingChanges();
    const written = await readWrittenPillars(store, changes);
    const sources = written.flatMap(listRecipeSources);
    mayHaveRecipes ||= sources.length > 0;
    const minions = await findMinionsToCheck(store, changes, mayHaveRecipes ? written : []);
    // Only a full pass can tell the health check that a failure is over.
    const mayEndFailure = lastPass?.isUnfinished && countPendingChanges(changes) > changes.minions.size;
    if (minions === undefined || mayEndFailure || sources.some(isUnreported)) scheduleAt(0);
    async function* findSlots() {
      yield sources.filter(({ recipe }) => recipe.per === undefined).map(buildSharedSlot);
      yield* findMinionSlots(store, (minions ?? [...changes.minions]).map(splitMinionKey));
    }
    const pass = await runGeneratorPass(findSlots(), deps, round, getFutureDueMs);
    // Only a full pass reports to the health check, so request one after a failure.
    scheduleAt(pass.isUnfinished ? 0 : pass.nextMs);
  };

  return {
    onWritten(change) {
      addPendingChange(pending, change, mayHaveRecipes);
      if (countPendingChanges(pending) > 0) requestCount += 1;
      if (countPendingChanges(pending) <= MAX_PENDING_CHANGES) return;
      pending = createPendingChanges();
      scheduleAt(0);
    },
    requestFullPass: () => scheduleAt(0),
    async isDue() {
      if (countPendingChanges(pending) === 0 && !isPassDue()) return false;
      const countBefore = requestCount;
      const { rows } = await store.listOutlines({ after: undefined, limit: 1 });
      if (rows.length > 0) return true;
      // Don't take the lease for an estate without outlines.
      if (countBefore === requestCount) {
        resetSchedule();
        mayHaveRecipes = false;
      }
      lastPass = undefined;
      lastAtMs = performance.now();
      return false;
    },
    async run(round) {
      try {
        await (isPassDue() ? runFullPass(round) : runPartialPass(round));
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
