import { readOutline } from '@colonnade/contracts';
import type { Mutation } from '@colonnade/estate-store';
import { backoffMs } from '@colonnade/service-kit/backoff';
import type { Round } from '@colonnade/service-kit/jobs';
import { markersIn, recipeOf } from '@colonnade/value/outline';
import type { Estate } from '../estate/estate.ts';
import type { MinionKey } from '../minions/reach.ts';
import { findAllSlots, findSlotsOf } from './find.ts';
import { type Pass, type PassParts, runPass } from './pass.ts';
import { scheduledMs } from './slots.ts';

/** Decides when this process looks for generated values that are missing or due. */
export type Generator = {
  /** Call this after each write to the estate. */
  notice(mutations: readonly Mutation[]): void;
  /** Requests a pass over the whole estate. */
  ask(): void;
  isDue(): Promise<boolean>;
  /** Runs one round of the job while the lease is held. */
  run(round: Round): Promise<void>;
  /** Returns the results of this process's last pass over the whole estate. */
  lastPass(): Pick<Pass, 'overdue' | 'authorities'> | undefined;
};

/** A periodic pass picks up any work that a killed process left behind. */
const PERIOD_MS = 600_000;
const RETRY = { firstMs: 2000, maxMs: PERIOD_MS };
/**
 * Rest after each pass, so that searching takes at most a fifth of the time even in a large estate where something is
 * always due.
 */
const REST_FACTOR = 4;

export function createGenerator(store: Estate['store'], parts: PassParts): Generator {
  /** Minions whose memberships have changed. */
  const minions = new Map<string, MinionKey>();
  let nextMs = 0;
  let restUntilMs = 0;
  let failedPasses = 0;
  let notices = 0;
  let last: Pass | undefined;
  const askAt = (atMs: number): void => {
    notices += 1;
    nextMs = Math.min(nextMs, atMs);
  };
  const isPassDue = () => Date.now() >= Math.max(nextMs, restUntilMs);
  const startOver = (): void => {
    minions.clear();
    nextMs = Date.now() + PERIOD_MS;
  };

  const noticeOne = (mutation: Mutation): void => {
    const fields = 'record' in mutation ? mutation.record : mutation;
    if (mutation.kind === 'minion.put' || mutation.kind === 'minion.ruled') {
      const { master, id } = fields as MinionKey;
      minions.set(`${master}/${id}`, { master, id });
      notices += 1;
    }
    const outline = 'value' in fields ? readOutline(fields.value) : undefined;
    const recipes = markersIn(outline?.value ?? null).filter(({ tag }) => tag === '!generate');
    for (const { marker } of recipes) {
      const { per, every } = recipeOf(marker);
      askAt(
        per === undefined && mutation.kind !== 'pillar.restore' ? scheduledMs(marker, every as string) : 0,
      );
    }
    // A new reference, a deleted override or a moved collection can make a recipe apply to more minions.
    const mayUncover = outline
      ? !outline.generated
      : /^(?:pillar\.delete|collection\.(?!rule)|master\.)/u.test(mutation.kind);
    if (mayUncover && last?.hasRecipes) askAt(0);
  };

  const passOverAll = async (round: Round): Promise<void> => {
    startOver();
    const startedMs = performance.now();
    last = await runPass(findAllSlots(store), parts, round);
    restUntilMs = Date.now() + REST_FACTOR * (performance.now() - startedMs - last.makingMs);
    failedPasses = last.isUnfinished ? failedPasses + 1 : 0;
    askAt(last.nextMs);
    if (last.isUnfinished) askAt(Date.now() + backoffMs(failedPasses, RETRY));
  };
  const passOverMinions = async (round: Round): Promise<void> => {
    const changed = [...minions.values()];
    minions.clear();
    const pass = await runPass(findSlotsOf(store, changed), parts, round);
    // Only a full pass reports to the health check, so request one after a failure.
    askAt(pass.isUnfinished ? 0 : pass.nextMs);
  };

  return {
    notice(mutations) {
      for (const mutation of mutations) noticeOne(mutation);
    },
    ask: () => askAt(0),
    async isDue() {
      if (minions.size === 0 && !isPassDue()) return false;
      const seen = notices;
      const { rows } = await store.listOutlines({ after: undefined, limit: 1 });
      if (rows.length > 0) return true;
      // Don't take the lease for an estate without outlines.
      if (seen === notices) startOver();
      last = undefined;
      return false;
    },
    async run(round) {
      try {
        await (isPassDue() ? passOverAll(round) : passOverMinions(round));
      } catch (thrown) {
        askAt(0);
        throw thrown;
      }
    },
    lastPass: () => last,
  };
}
