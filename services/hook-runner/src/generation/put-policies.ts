import { rm } from 'node:fs/promises';
import type { Compatibility, TouchedMinion } from '@colonnade/contracts';
import { forEachAtOnce } from '../for-each.ts';
import type { GenerationStore, Swapped } from '../store/generation-store.ts';
import type { Acceptance } from '../store/shared-policies.ts';
import type { MinionName } from '../store/touches.ts';
import type { GenerationHooks } from './generation-hooks.ts';
import { packPolicy } from './packed-policy.ts';
import {
  dropUnsealed,
  folderFaultOf,
  type Origin,
  type PolicyFolders,
  policyFolders,
  readDigest,
  swapFolders,
  writeNext,
} from './policy-folders.ts';
import { STEPS, type Stopwatch } from './step-times.ts';

export type NewPolicy = Swapped & {
  text: string;
  origin?: Origin | undefined;
  /** True if the active policies are unknown. An interrupted generation may already have activated the new ones. */
  unknown: boolean;
};
export type ActivationContext = {
  generation: string;
  stateDir: string;
  compatibility: Compatibility;
  /** The remaining time for node-ready hooks, shared by all minions. */
  hooksTime: { leftMs: number };
  store: GenerationStore;
  hooks: GenerationHooks;
  watch: Stopwatch;
};
/** A minion whose policies could not be activated or removed, and whether to retry without waiting for a change. */
export type Failure = { minion: MinionName; reason: string; retryable: boolean; gone?: true };
/** Whether each of the per-minion events has any hooks. */
export type NodeHooks = { ready: boolean; finished: boolean };

/**
 * Runs `work` on each minion. An unusable folder fails only the minion that it belongs to.
 * @returns the minions for which `work` returns true
 */
type FilterMinions = (
  some: readonly NewPolicy[],
  work: (next: NewPolicy) => Promise<boolean>,
) => Promise<NewPolicy[]>;

const NO_ROOM = 'its policies do not fit in the copy kept for standbys: raise streams.hook_history_mib';

/**
 * How many minions have their files written or renamed at once. Node.js has four file I/O threads, and batches overlap.
 */
const FILES_AT_ONCE = 8;

/**
 * Activates a group of policies with a single fence check and a single transaction. A crash partway through leaves
 * complete policies with no recorded digest, so the next generation compares the files themselves.
 * @returns the minions that hooks vetoed or whose folder is unusable
 * @throws ColonnadeError `conflict`, `unavailable`
 */
export async function putPolicies(
  all: readonly NewPolicy[],
  has: NodeHooks,
  putting: ActivationContext,
): Promise<readonly Failure[]> {
  const { generation, store, watch } = putting;
  const refused: Failure[] = [];
  const choose: FilterMinions = async (some, work) => {
    const chosen: NewPolicy[] = [];
    await forEachAtOnce(some, FILES_AT_ONCE, async (next) => {
      const reason = await folderFaultOf(async () => void ((await work(next)) && chosen.push(next)));
      if (reason !== undefined) refused.push({ minion: next.minion, reason, retryable: true });
    });
    return chosen;
  };
  const share = (some: readonly NewPolicy[], folder: keyof PolicyFolders) =>
    shareWithStandbys(some, folder, choose, refused, putting);
  const news = await watch.time(STEPS.write, () => rebuildReported(all, choose, putting));
  const there = await watch.time(STEPS.compare, () => choose(news, (next) => isInForce(next, putting)));
  const missing = news.filter((next) => !there.includes(next));
  const written = await watch.time(STEPS.write, () =>
    choose(missing, async (next) => {
      await writeNextOf(next, putting);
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
    const [kept, shared] = [await share(there, 'current'), await share(approved, 'next')];
    const swapped = await choose(shared, async (next) => {
      await swapFolders(foldersOf(putting, next.minion));
      return true;
    });
    const clean = await choose([...kept, ...swapped], async (next) => {
      await dropUnsealed(foldersOf(putting, next.minion), next.text);
      return true;
    });
    if (clean.length > 0) store.noteSwapped(clean, has.finished ? generation : undefined);
    return clean;
  });
  if (has.finished) for (const { minion } of inForce) await runFinished(generation, minion, putting);
  return refused;
}

function writeNextOf({ minion, text, origin }: NewPolicy, putting: ActivationContext): Promise<void> {
  const { generation, compatibility } = putting;
  return writeNext(foldersOf(putting, minion), text, origin && { ...origin, generation }, compatibility);
}

/**
 * After a takeover, writes the policies that the previous leader already reported, without running hooks or refreshing
 * Salt.
 * @returns the remaining minions, including those whose folder holds different policies
 */
async function rebuildReported(
  all: readonly NewPolicy[],
  choose: FilterMinions,
  putting: ActivationContext,
): Promise<readonly NewPolicy[]> {
  const { shared } = putting.store;
  const reported = all.filter(
    ({ unknown, minion, digest }) => unknown && shared.inherited(minion) === digest,
  );
  if (reported.length === 0) return all;
  const handled = new Set(reported);
  const rebuilt = await choose(reported, async (next) => {
    const folders = foldersOf(putting, next.minion);
    const found = await readDigest(folders.current);
    if (found === next.digest) return true;
    // If a minion is served from its generation and has no folder, its policies must be shared with the standbys again.
    if (found !== undefined || next.origin?.sources !== undefined) return !handled.delete(next);
    await writeNextOf(next, putting);
    await swapFolders(folders);
    return true;
  });
  shared.noteRebuilt(rebuilt);
  return all.filter((next) => !handled.has(next));
}

/**
 * Waits until the standbys can serve these policies. If a later change were vetoed, a standby would have no way to
 * recompute them.
 * @returns the minions that can be activated. The others are added to `refused`.
 */
async function shareWithStandbys(
  some: readonly NewPolicy[],
  folder: keyof PolicyFolders,
  choose: FilterMinions,
  refused: Failure[],
  putting: ActivationContext,
): Promise<readonly NewPolicy[]> {
  const { shared } = putting.store;
  if (some.length === 0 || !shared.isOn()) return some;
  const accepted: Acceptance[] = [];
  const readable = await choose(some, async ({ minion, origin }) => {
    const isServed = origin?.sources !== undefined;
    accepted.push({
      minion,
      packed: isServed ? await packPolicy(foldersOf(putting, minion)[folder]) : undefined,
    });
    return true;
  });
  const isAnyServed = accepted.some(({ packed }) => packed !== undefined);
  const tooLarge = shared.accept(accepted, isAnyServed ? 'synced' : 'unsynced');
  if (isAnyServed) await shared.copied();
  for (const minion of tooLarge) {
    refused.push({ minion, reason: NO_ROOM, retryable: true });
    await rm(foldersOf(putting, minion).next, { recursive: true, force: true });
  }
  return readable.filter(({ minion }) => !tooLarge.includes(minion));
}

/** Whether an interrupted generation has already activated these policies. */
async function isInForce(next: NewPolicy, putting: ActivationContext): Promise<boolean> {
  return next.unknown && (await readDigest(foldersOf(putting, next.minion).current)) === next.digest;
}

/**
 * Returns the reason, if any, that a minion's new policies cannot be activated. As in Rudder, a vetoed minion is not
 * retried until something changes.
 */
async function refusalOf(
  minion: TouchedMinion,
  putting: ActivationContext,
): Promise<Omit<Failure, 'minion'> | undefined> {
  const { generation, hooksTime, hooks, watch } = putting;
  const { next } = foldersOf(putting, minion);
  const isLate = hooksTime.leftMs <= 0;
  const beganMs = performance.now();
  const reason = isLate
    ? "the generation's time limit for hooks was reached (GENERATION_HOOKS_MS)"
    : await watch.time(STEPS.readyHooks, () => hooks.ready(generation, minion, next));
  hooksTime.leftMs -= performance.now() - beganMs;
  if (reason === undefined) return undefined;
  await rm(next, { recursive: true, force: true });
  return { reason, retryable: isLate };
}

/** The policies are already active, so the results of these hooks are recorded but have no effect. */
export async function runFinished(
  generation: string,
  minion: TouchedMinion,
  putting: Pick<ActivationContext, 'stateDir' | 'store' | 'hooks' | 'watch'>,
): Promise<void> {
  const { store, hooks, watch } = putting;
  const { current } = foldersOf(putting, minion);
  await watch.time(STEPS.finishedHooks, () => hooks.finished(generation, minion, current));
  store.noteFinished(minion);
}

function foldersOf({ stateDir }: Pick<ActivationContext, 'stateDir'>, { master, id }: MinionName) {
  return policyFolders(stateDir, master, id);
}
