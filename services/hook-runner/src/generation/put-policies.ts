import { rm } from 'node:fs/promises';
import type { TouchedMinion } from '@colonnade/contracts';
import type { GenerationStore, Swapped } from '../store/generation-store.ts';
import type { Acceptance } from '../store/shared-policies.ts';
import type { MinionName } from '../store/touches.ts';
import { forEachAtOnce } from './for-each.ts';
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

/** An unusable folder fails only its own minion. @returns the minions for which `work` returns true */
type Choose = (some: readonly Next[], work: (next: Next) => Promise<boolean>) => Promise<Next[]>;

const NO_ROOM = 'the copy for standbys has no room for its policies: raise streams.hook_history_mib';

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
  const choose: Choose = async (some, work) => {
    const chosen: Next[] = [];
    await forEachAtOnce(some, FILES_AT_ONCE, async (next) => {
      const reason = await folderFaultOf(async () => void ((await work(next)) && chosen.push(next)));
      if (reason !== undefined) refused.push({ minion: next.minion, reason, retryable: true });
    });
    return chosen;
  };
  const share = (some: readonly Next[], folder: keyof PolicyFolders) =>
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

function writeNextOf({ minion, text, origin }: Next, putting: Putting): Promise<void> {
  return writeNext(foldersOf(putting, minion), text, origin && { ...origin, generation: putting.generation });
}

/**
 * After a takeover, writes the policies that the last leader has reported already. They need no hooks and no refresh.
 * @returns the other minions, including those whose folder has different policies
 */
async function rebuildReported(
  all: readonly Next[],
  choose: Choose,
  putting: Putting,
): Promise<readonly Next[]> {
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
    // A served minion without a folder has to be shared again.
    if (found !== undefined || next.origin?.sources !== undefined) return !handled.delete(next);
    await writeNextOf(next, putting);
    await swapFolders(folders);
    return true;
  });
  shared.noteRebuilt(rebuilt);
  return all.filter((next) => !handled.has(next));
}

/**
 * Waits until standbys can serve these policies. After a later refusal, nothing could compute them again.
 * @returns the minions that may come into force. The others are added to `refused`.
 */
async function shareWithStandbys(
  some: readonly Next[],
  folder: keyof PolicyFolders,
  choose: Choose,
  refused: Failure[],
  putting: Putting,
): Promise<readonly Next[]> {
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

function foldersOf({ stateDir }: Pick<Putting, 'stateDir'>, { master, id }: MinionName) {
  return policyFolders(stateDir, master, id);
}
