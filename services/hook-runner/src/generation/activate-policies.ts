import { rm } from 'node:fs/promises';
import type { AffectedMinionInfo } from '@colonnade/contracts';
import { forEachConcurrently } from '../for-each.ts';
import type { AcceptedPolicy } from '../store/failover-policy-store.ts';
import type { GenerationStore, SwappedPolicy } from '../store/generation-store.ts';
import type { MinionName } from '../store/touched-targets.ts';
import type { GenerationHookRunner } from './generation-hooks.ts';
import { packPolicy } from './packed-policy.ts';
import {
  catchFolderProblem,
  getPolicyFolders,
  type PolicyFolders,
  type PolicyOrigin,
  purgePlaintextArchive,
  readPolicyDigest,
  replaceSourcesOfSamePolicy,
  swapFolders,
  writeNextPolicy,
} from './policy-folders.ts';
import { type LookupDigests, readLookupDigests } from './rejected-lookups.ts';
import { rewrapAccepted } from './rewrap-accepted.ts';
import { GENERATION_STEPS, type Stopwatch } from './step-times.ts';

export type NewPolicy = SwappedPolicy & {
  text: string;
  origin?: PolicyOrigin | undefined;
  /** True if the active policies are unknown. An interrupted generation may already have activated the new ones. */
  isActiveUnknown: boolean;
  /** The `digestPolicyContent`, unless the policies must be written even if only their sources have changed. */
  contentDigest?: string;
};
export type ActivationContext = {
  generation: string;
  stateDir: string;
  /** The remaining time for node-ready hooks, shared by all minions. */
  hooksTime: { leftMs: number };
  store: GenerationStore;
  hooks: GenerationHookRunner;
  watch: Stopwatch;
};
/** A minion whose policies could not be activated or removed, and whether to retry without waiting for a change. */
export type MinionFailure = {
  minion: MinionName;
  reason: string;
  retryable: boolean;
  gone?: true;
  /** Set if hooks rejected the policies, and the minion is served its accepted ones. */
  lookups?: LookupDigests;
};
/** Whether each of the per-minion events has any hooks. */
export type NodeHookPresence = { ready: boolean; finished: boolean };

/**
 * Runs `work` on each minion. An unusable folder fails only the minion that it belongs to.
 * @returns the minions for which `work` returns true
 */
type FilterMinions = (
  policies: readonly NewPolicy[],
  work: (policy: NewPolicy) => Promise<boolean>,
) => Promise<NewPolicy[]>;

const STANDBY_COPY_FULL_REASON =
  'its policies do not fit in the copy kept for standbys: raise streams.hook_history_mib';

/**
 * How many minions have their files written or renamed at once. Node.js has four file I/O threads, and batches overlap.
 */
const FILE_CONCURRENCY = 8;

/**
 * Activates a group of policies with a single fence check and a single transaction. A crash partway through leaves
 * complete policies with no recorded digest, so the next generation compares the files themselves.
 * @returns the minions that hooks vetoed or whose folder is unusable
 * @throws ColonnadeError `conflict`, `unavailable`
 */
export async function activatePolicies(
  allPolicies: readonly NewPolicy[],
  nodeHooks: NodeHookPresence,
  context: ActivationContext,
): Promise<readonly MinionFailure[]> {
  const { generation, store, watch } = context;
  const failures: MinionFailure[] = [];
  const filterMinions: FilterMinions = async (policies, work) => {
    const selected: NewPolicy[] = [];
    await forEachConcurrently(policies, FILE_CONCURRENCY, async (policy) => {
      const reason = await catchFolderProblem(
        async () => void ((await work(policy)) && selected.push(policy)),
      );
      if (reason !== undefined) failures.push({ minion: policy.minion, reason, retryable: true });
    });
    return selected;
  };
  const share = (policies: readonly NewPolicy[], folder: keyof PolicyFolders) =>
    shareWithStandbys(policies, folder, filterMinions, failures, context);
  const unreported = await watch.time(GENERATION_STEPS.write, () =>
    rebuildReported(allPolicies, filterMinions, context),
  );
  const alreadyActive = await watch.time(GENERATION_STEPS.compare, () =>
    filterMinions(unreported, (policy) => isAlreadyActive(policy, context)),
  );
  const unchanged = await watch.time(GENERATION_STEPS.compare, () =>
    // After an error, the minion is written in full, which reports any lasting problem.
    filterMinions(unreported, (policy) => refreshSources(policy, context).catch(() => false)),
  );
  if (unchanged.length > 0) store.recordNewSources(await share(unchanged, 'current'));
  const missing = unreported.filter(
    (policy) => !alreadyActive.includes(policy) && !unchanged.includes(policy),
  );
  const written = await watch.time(GENERATION_STEPS.write, () =>
    filterMinions(missing, async (policy) => {
      await stagePolicy(policy, context);
      return true;
    }),
  );
  const approved = !nodeHooks.ready
    ? written
    : await filterMinions(written, async (policy) => {
        const refusal = await runReadyHooks(policy, context);
        if (refusal !== undefined) failures.push({ minion: policy.minion, ...refusal });
        return refusal === undefined;
      });
  const rewrapped: NewPolicy[] = [];
  for (const policy of written.filter((candidate) => !approved.includes(candidate))) {
    const { current } = getFolders(context, policy.minion);
    // The minion has failed already, and its next generation tries again.
    const digest = await rewrapAccepted(current, policy.origin?.sources).catch(() => undefined);
    if (digest !== undefined) rewrapped.push({ ...policy, digest });
  }
  if (rewrapped.length > 0) store.recordNewSources(await share(rewrapped, 'current'));
  const activated = await watch.time(GENERATION_STEPS.swap, async () => {
    if (approved.length > 0) store.beginSwap(approved.map(({ minion }) => minion));
    const sharedActive = await share(alreadyActive, 'current');
    const sharedApproved = await share(approved, 'next');
    const swapped = await filterMinions(sharedApproved, async (policy) => {
      await swapFolders(getFolders(context, policy.minion));
      return true;
    });
    const clean = await filterMinions([...sharedActive, ...swapped], async (policy) => {
      await purgePlaintextArchive(getFolders(context, policy.minion), policy.text);
      return true;
    });
    if (clean.length > 0) store.recordSwapped(clean, nodeHooks.finished ? generation : undefined);
    return clean;
  });
  if (nodeHooks.finished)
    for (const { minion } of activated) await runNodeFinishedHooks(generation, minion, context);
  return failures;
}

/**
 * Installing the first hook, removing the last one and rewrapping secrets change only the sources of the policies. That
 * runs no hook and refreshes nobody.
 * @returns false if the policies themselves have changed
 */
async function refreshSources(policy: NewPolicy, context: ActivationContext): Promise<boolean> {
  const { minion, contentDigest, origin } = policy;
  if (contentDigest === undefined) return false;
  const next = origin && { ...origin, generation: context.generation };
  return await replaceSourcesOfSamePolicy(getFolders(context, minion), contentDigest, next);
}

function stagePolicy({ minion, text, origin }: NewPolicy, context: ActivationContext): Promise<void> {
  const { generation } = context;
  return writeNextPolicy(getFolders(context, minion), text, origin && { ...origin, generation });
}

/**
 * After a takeover, writes the policies that the previous leader already reported, without running hooks or refreshing
 * Salt.
 * @returns the remaining minions, including those whose folder holds different policies
 */
async function rebuildReported(
  allPolicies: readonly NewPolicy[],
  filterMinions: FilterMinions,
  context: ActivationContext,
): Promise<readonly NewPolicy[]> {
  const { shared } = context.store;
  const reported = allPolicies.filter(
    ({ isActiveUnknown, minion, digest }) => isActiveUnknown && shared.findInheritedDigest(minion) === digest,
  );
  if (reported.length === 0) return allPolicies;
  const handled = new Set(reported);
  const rebuilt = await filterMinions(reported, async (policy) => {
    const folders = getFolders(context, policy.minion);
    const actualDigest = await readPolicyDigest(folders.current);
    if (actualDigest === policy.digest) return true;
    // If a minion is served from its generation and has no folder, its policies must be shared with the standbys again.
    if (actualDigest !== undefined || policy.origin?.sources !== undefined) {
      handled.delete(policy);
      return false;
    }
    await stagePolicy(policy, context);
    await swapFolders(folders);
    return true;
  });
  shared.recordRebuilt(rebuilt);
  return allPolicies.filter((policy) => !handled.has(policy));
}

/**
 * Waits until the standbys can serve these policies. If a later change were vetoed, a standby would have no way to
 * recompute them.
 * @returns the minions that can be activated. The others are added to `failures`.
 */
async function shareWithStandbys(
  policies: readonly NewPolicy[],
  folder: keyof PolicyFolders,
  filterMinions: FilterMinions,
  failures: MinionFailure[],
  context: ActivationContext,
): Promise<readonly NewPolicy[]> {
  const { shared } = context.store;
  if (policies.length === 0 || !shared.isEnabled()) return policies;
  const accepted: AcceptedPolicy[] = [];
  const readable = await filterMinions(policies, async ({ minion, origin }) => {
    const isServed = origin?.sources !== undefined;
    accepted.push({
      minion,
      packed: isServed ? await packPolicy(getFolders(context, minion)[folder]) : undefined,
    });
    return true;
  });
  const isAnyServed = accepted.some(({ packed }) => packed !== undefined);
  const tooLarge = shared.accept(accepted, isAnyServed ? 'synced' : 'unsynced');
  if (isAnyServed) await shared.waitUntilCopied();
  for (const minion of tooLarge) {
    failures.push({ minion, reason: STANDBY_COPY_FULL_REASON, retryable: true });
    await rm(getFolders(context, minion).next, { recursive: true, force: true });
  }
  return readable.filter(({ minion }) => !tooLarge.includes(minion));
}

/** Whether an interrupted generation has already activated these policies. */
async function isAlreadyActive(policy: NewPolicy, context: ActivationContext): Promise<boolean> {
  return (
    policy.isActiveUnknown &&
    (await readPolicyDigest(getFolders(context, policy.minion).current)) === policy.digest
  );
}

/**
 * Returns the reason, if any, that a minion's new policies cannot be activated. As in Rudder, a vetoed minion is not
 * retried until something changes.
 */
async function runReadyHooks(
  { minion, text, origin }: NewPolicy,
  context: ActivationContext,
): Promise<Omit<MinionFailure, 'minion'> | undefined> {
  const { generation, hooksTime, hooks, watch } = context;
  const { current, next } = getFolders(context, minion);
  const isLate = hooksTime.leftMs <= 0;
  const startedMs = performance.now();
  const reason = isLate
    ? "the generation's time limit for hooks was reached (GENERATION_HOOKS_MS)"
    : await watch.time(GENERATION_STEPS.readyHooks, () => hooks.runNodeReady(generation, minion, next));
  hooksTime.leftMs -= performance.now() - startedMs;
  if (reason === undefined) return undefined;
  await rm(next, { recursive: true, force: true });
  const lookups = origin?.sources && (await readLookupDigests(current, text));
  return { reason, retryable: isLate, ...(lookups && { lookups }) };
}

/** The policies are already active, so the results of these hooks are recorded but have no effect. */
export async function runNodeFinishedHooks(
  generation: string,
  minion: AffectedMinionInfo,
  context: Pick<ActivationContext, 'stateDir' | 'store' | 'hooks' | 'watch'>,
): Promise<void> {
  const { store, hooks, watch } = context;
  const { current } = getFolders(context, minion);
  await watch.time(GENERATION_STEPS.finishedHooks, () => hooks.runNodeFinished(generation, minion, current));
  store.recordHooksFinished(minion);
}

function getFolders({ stateDir }: Pick<ActivationContext, 'stateDir'>, { master, id }: MinionName) {
  return getPolicyFolders(stateDir, master, id);
}
