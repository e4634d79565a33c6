import { rm } from 'node:fs/promises';
import type { TouchedMinion } from '@colonnade/contracts';
import type { GenerationStore, Swapped } from '../store/generation-store.ts';
import type { MinionName } from '../store/touches.ts';
import { forEachAtOnce } from './for-each.ts';
import type { GenerationHooks } from './generation-hooks.ts';
import {
  dropUnsealed,
  folderFaultOf,
  type Origin,
  policyFolders,
  readDigest,
  swapFolders,
  writeNext,
} from './policy-folders.ts';
import { STEPS, type Stopwatch } from './step-times.ts';

export type Next = Swapped & {
  text: string;
  origin?: Origin | undefined;
  /** The policies in force are unknown. An interrupted generation may already have put these into force. */
  unknown: boolean;
};
export type Putting = {
  generation: string;
  stateDir: string;
  /** What is left of the time for node-ready hooks, of all minions together. */
  hooksTime: { leftMs: number };
  store: GenerationStore;
  hooks: GenerationHooks;
  watch: Stopwatch;
};
/** A minion whose policies were not put into force, or not removed, and whether to retry it without a change. */
export type Failure = { minion: MinionName; reason: string; retryable: boolean; gone?: true };
/** Whether the folders of the hooks of minions hold any. */
export type NodeHooks = { ready: boolean; finished: boolean };

/** Minions whose files are written or renamed at once: Node.js has four threads for that, and batches overlap. */
const FILES_AT_ONCE = 8;

/**
 * Puts a group of policies into force, with one check of the fence and one transaction for all. A crash in between
 * leaves whole policies without a digest, so the next generation compares the files themselves.
 * @returns the minions that hooks refused, and those whose folder cannot be used
 * @throws ColonnadeError `conflict`, `unavailable`
 */
export async function putPolicies(
  all: readonly Next[],
  has: NodeHooks,
  putting: Putting,
): Promise<readonly Failure[]> {
  const { generation, store, watch } = putting;
  const refused: Failure[] = [];
  /** An unusable folder fails only its own minion. @returns the minions for which `work` returns true */
  const choose = async (some: readonly Next[], work: (next: Next) => Promise<boolean>) => {
    const chosen: Next[] = [];
    await forEachAtOnce(some, FILES_AT_ONCE, async (next) => {
      const reason = await folderFaultOf(async () => void ((await work(next)) && chosen.push(next)));
      if (reason !== undefined) refused.push({ minion: next.minion, reason, retryable: true });
    });
    return chosen;
  };
  const there = await watch.time(STEPS.compare, () => choose(all, (next) => isInForce(next, putting)));
  const missing = all.filter((next) => !there.includes(next));
  const written = await watch.time(STEPS.write, () =>
    choose(missing, async (next) => {
      await writeNext(
        foldersOf(putting, next.minion),
        next.text,
        next.origin && { ...next.origin, generation },
      );
      return true;
    }),
  );
  const approved = !has.ready
    ? written
    : await choose(written, async (next) => {
        const refusal = await refusalOf(next.minion, putting);
        if (refusal !== undefined) refused.push({ minion: next.minion, ...refusal });
        return refusal === undefined;
      });
  const inForce = await watch.time(STEPS.swap, async () => {
    if (approved.length > 0) store.beginSwap(approved.map(({ minion }) => minion));
    const swapped = await choose(approved, async (next) => {
      await swapFolders(foldersOf(putting, next.minion));
      return true;
    });
    const clean = await choose([...there, ...swapped], async (next) => {
      await dropUnsealed(foldersOf(putting, next.minion), next.text);
      return true;
    });
    if (clean.length > 0) store.noteSwapped(clean, has.finished ? generation : undefined);
    return clean;
  });
  if (has.finished) for (const { minion } of inForce) await runFinished(generation, minion, putting);
  return refused;
}

/** Whether a generation that was cut short has put these policies into force already. */
async function isInForce(next: Next, putting: Putting): Promise<boolean> {
  return next.unknown && (await readDigest(foldersOf(putting, next.minion).current)) === next.digest;
}

/**
 * Why a minion's new policies may not be put into force. As in Rudder, a hook's refusal holds until something changes.
 */
async function refusalOf(
  minion: TouchedMinion,
  putting: Putting,
): Promise<Omit<Failure, 'minion'> | undefined> {
  const { generation, hooksTime, hooks, watch } = putting;
  const { next } = foldersOf(putting, minion);
  const isLate = hooksTime.leftMs <= 0;
  const beganMs = performance.now();
  const reason = isLate
    ? 'the time for hooks is used up'
    : await watch.time(STEPS.readyHooks, () => hooks.ready(generation, minion, next));
  hooksTime.leftMs -= performance.now() - beganMs;
  if (reason === undefined) return undefined;
  await rm(next, { recursive: true, force: true });
  return { reason, retryable: isLate };
}

/** The policies are in force: what these hooks say is on record, and changes nothing. */
export async function runFinished(
  generation: string,
  minion: TouchedMinion,
  putting: Pick<Putting, 'stateDir' | 'store' | 'hooks' | 'watch'>,
): Promise<void> {
  const { store, hooks, watch } = putting;
  const { current } = foldersOf(putting, minion);
  await watch.time(STEPS.finishedHooks, () => hooks.finished(generation, minion, current));
  store.noteFinished(minion);
}

function foldersOf({ stateDir }: Pick<Putting, 'stateDir'>, { master, id }: TouchedMinion) {
  return policyFolders(stateDir, master, id);
}
