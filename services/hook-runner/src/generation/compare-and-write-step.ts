import { ColonnadeError, LIMITS, POLICIES_PILLAR_KEY } from '@colonnade/contracts';
import { digestPolicyContent, serializePolicy } from '@colonnade/policies/text';
import type { HookRunnerConfig } from '../config.ts';
import { createLimitedForEach } from '../for-each.ts';
import { formatMinionName } from '../store/touched-targets.ts';
import type { Telemetry } from '../telemetry.ts';
import {
  type ActivationContext,
  activatePolicies,
  type MinionFailure,
  type NewPolicy,
  type NodeHookPresence,
  runNodeFinishedHooks,
} from './activate-policies.ts';
import type { CompiledMinion } from './compile.ts';
import type { GenerationHookRunner } from './generation-hooks.ts';
import type { MinionPolicyDigest } from './report-minions.ts';
import { GENERATION_STEPS } from './step-times.ts';
import { VETO_HOOK_EVENT } from './veto-hook.ts';

/**
 * Changed policies are buffered until all minions have been compared, or until the buffer holds this many characters.
 */
const MAX_BUFFERED_CHARS = 8 * 2 ** 20;
const BATCH_CONCURRENCY = 4;

type StepConfig = Pick<HookRunnerConfig, 'stateDir' | 'generationHooksMs' | 'concurrency'>;
type StepDeps = Omit<ActivationContext, 'stateDir' | 'hooksTime'> & {
  progress: { minions: number; done: number };
  telemetry: Pick<Telemetry, 'writingPolicies'>;
  /** Once this is aborted, no more minions are started. */
  signal: AbortSignal;
};

/**
 * Creates the step that compares each minion's compiled policies with its active ones, logs how many changed, and
 * writes the changed ones.
 */
export function createCompareAndWriteStep(rewrite: boolean, config: StepConfig, deps: StepDeps) {
  const { store, watch, progress } = deps;
  const failed: MinionFailure[] = [];
  const { stateDir } = config;
  const context = { ...deps, stateDir, hooksTime: { leftMs: config.generationHooksMs } };
  const write = createWriter(config.concurrency, context, failed);
  const digested: MinionPolicyDigest[] = [];
  const buffered: NewPolicy[] = [];
  const counts = { compared: 0, changed: 0, bufferedChars: 0 };
  return {
    failed,
    digested,
    /** Runs the hooks that an interrupted generation did not get to. */
    async runPendingHooks(): Promise<void> {
      for (const { minion, generation } of store.listPendingHooks())
        await runNodeFinishedHooks(generation, minion, context);
    },
    async processBatch(compiled: readonly CompiledMinion[]): Promise<void> {
      failed.push(...compiled.flatMap(toFailures));
      // Without the hook that the store expects, these minions get no verdict. They are all compiled again once the
      // hook is back or the veto is lifted.
      const lacksHook = compiled.some(needsVetoHook) && !(await deps.hooks.hasHooks(VETO_HOOK_EVENT));
      const judged = lacksHook ? compiled.filter((minion) => !needsVetoHook(minion)) : compiled;
      const changed = watch.timeSync(GENERATION_STEPS.compare, () =>
        findChanged(judged, rewrite, store, digested),
      );
      progress.done += compiled.length - changed.length;
      buffered.push(...changed);
      counts.compared += compiled.length;
      counts.changed += changed.length;
      for (const { text } of changed) counts.bufferedChars += text.length;
      const uncompared = progress.minions - counts.compared;
      if (uncompared > 0 && counts.bufferedChars < MAX_BUFFERED_CHARS) return;
      counts.bufferedChars = 0;
      deps.telemetry.writingPolicies(deps.generation, buffered.length, counts.changed, uncompared);
      if (buffered.length > 0) await write(buffered.splice(0));
    },
  };
}

/**
 * If there are per-minion hooks, minions are activated individually, at most `concurrency` at a time across the
 * generation. Otherwise they are activated in batches.
 */
function createWriter(concurrency: number, context: ActivationContext & StepDeps, failed: MinionFailure[]) {
  const forEachMinion = createLimitedForEach(concurrency);
  const forEachBatch = createLimitedForEach(BATCH_CONCURRENCY);
  return async (changed: NewPolicy[]): Promise<void> => {
    const nodeHooks = await findNodeHooks(context.hooks);
    const hasNodeHooks = nodeHooks.ready || nodeHooks.finished;
    const forEach = hasNodeHooks ? forEachMinion : forEachBatch;
    const size = hasNodeHooks ? 1 : LIMITS.compileMinions;
    const groups = Array.from({ length: Math.ceil(changed.length / size) }, () => changed.splice(0, size));
    await forEach(groups, async (group) => {
      if (context.signal.aborted) return;
      failed.push(...(await activatePolicies(group, nodeHooks, context)));
      context.progress.done += group.length;
    });
  };
}

function needsVetoHook({ result }: CompiledMinion): boolean {
  return !(result instanceof ColonnadeError) && result.provenance?.signature !== undefined;
}

function toFailures({ minion, result }: CompiledMinion): MinionFailure[] {
  // If the minion was deleted in the meantime, its deletion event handles it.
  if (!(result instanceof ColonnadeError) || isGone(result)) return [];
  // An internal error is the merger's problem rather than the minion's, so another merger may succeed.
  const retryable = result.retryable || result.code === 'internal';
  return [{ minion, reason: `${result.code}: ${result.message}`, retryable }];
}

/**
 * Returns the minions whose compiled policies differ from the active ones, or whose active policies are unknown.
 * @param digested receives every minion that compiled
 */
function findChanged(
  compiled: readonly CompiledMinion[],
  rewrite: boolean,
  store: Pick<ActivationContext['store'], 'readDigests'>,
  digested: MinionPolicyDigest[],
): readonly NewPolicy[] {
  const storedDigests = store.readDigests(compiled.map(({ minion }) => minion));
  return compiled.flatMap(({ minion, result, clock = 0 }): NewPolicy[] => {
    if (result instanceof ColonnadeError) return [];
    const { text, digest } = serializePolicy(result);
    const isServed = result.sources !== undefined;
    const contentDigest = isServed ? digestPolicyContent(result) : digest;
    digested.push({ minion, digest: contentDigest, clock, isServed });
    const storedDigest = storedDigests.get(formatMinionName(minion));
    if (!rewrite && storedDigest === digest) return [];
    const isActiveUnknown = !rewrite && storedDigest === undefined;
    const { pillar, sources, provenance } = result;
    const hasOrigin = isServed || Object.hasOwn(pillar as object, POLICIES_PILLAR_KEY);
    const origin = hasOrigin ? { sources, ...(provenance && { provenance }) } : undefined;
    const mayBeActive = !rewrite && !isActiveUnknown;
    return [{ minion, digest, text, isActiveUnknown, origin, ...(mayBeActive && { contentDigest }) }];
  });
}

async function findNodeHooks({ hasHooks }: GenerationHookRunner): Promise<NodeHookPresence> {
  const [ready, finished] = await Promise.all([
    hasHooks(VETO_HOOK_EVENT),
    hasHooks('policy-generation-node-finished'),
  ]);
  return { ready, finished };
}

function isGone({ code }: ColonnadeError): boolean {
  return code === 'unknown_minion' || code === 'unknown_master';
}
