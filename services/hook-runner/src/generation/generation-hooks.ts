import type { AffectedMinionInfo } from '@colonnade/contracts';
import type { HookEventName } from '../run/hook-events.ts';
import { isRefreshHook } from '../run/list-hooks.ts';
import { describeRunFailure, type RunResult } from '../run/run-hooks.ts';
import type { Runner } from '../runner.ts';
import { formatMinionName } from '../store/touched-targets.ts';

/** The reason that hooks vetoed the action, or undefined if they did not. */
type VetoReason = string | undefined;

/** The outcome of the hook that tells Salt to refresh pillars. `off` means that the hook is disabled or missing. */
type RefreshHookOutcome = 'ran' | 'failed' | 'off';

export type GenerationHookRunner = {
  /** Runs hooks that apply to the whole generation rather than to one minion. */
  run(
    event: HookEventName,
    generation: string,
    parameters?: Readonly<Record<string, string>>,
  ): Promise<VetoReason>;
  runEnd(
    event: 'policy-generation-finished' | 'policy-generation-failed',
    generation: string,
    parameters: Readonly<Record<string, string>>,
  ): Promise<RefreshHookOutcome>;
  /** @param folder the minion's new policies for `runNodeReady`, or its active policies for `runNodeFinished` */
  runNodeReady(generation: string, minion: AffectedMinionInfo, folder: string): Promise<VetoReason>;
  runNodeFinished(generation: string, minion: AffectedMinionInfo, folder: string): Promise<VetoReason>;
  /** Whether the event currently has any hooks. */
  hasHooks(event: HookEventName): Promise<boolean>;
};

/** The history ID of a generation's hook run for this event. */
export function buildGenerationRunId(generation: string, event: HookEventName): string {
  return `generation:${generation}:${event}`;
}

/** Runs the hooks for generations. Each run has its own ID, so a hook that has completed in a run is never repeated. */
export function createGenerationHookRunner(
  runner: Pick<Runner, 'run' | 'hasHooks'>,
  signal: AbortSignal,
): GenerationHookRunner {
  const runAll = (
    event: HookEventName,
    generation: string,
    extraParameters: Readonly<Record<string, string>>,
    minion?: AffectedMinionInfo,
  ): Promise<RunResult> => {
    const idSuffix = minion === undefined ? '' : `:${formatMinionName(minion)}`;
    const subject = minion === undefined ? '/generations' : `/masters/${minion.master}/minions/${minion.id}`;
    const parameters = {
      RUDDER_GENERATION_DATETIME: generation,
      ...buildNodeParameters(minion),
      ...extraParameters,
    };
    const planned = {
      id: `${buildGenerationRunId(generation, event)}${idSuffix}`,
      event,
      subject,
      parameters,
    };
    return runner.run(planned, true, signal);
  };
  const run = async (...args: Parameters<typeof runAll>): Promise<VetoReason> => {
    const result = await runAll(...args);
    return result.status === 'error' ? describeRunFailure(result) : undefined;
  };
  return {
    run: (event, generation, parameters = {}) => run(event, generation, parameters),
    runEnd: async (event, generation, parameters) =>
      getRefreshHookOutcome(await runAll(event, generation, parameters)),
    runNodeReady: (generation, minion, folder) =>
      run('policy-generation-node-ready', generation, { RUDDER_POLICIES_DIRECTORY_NEW: folder }, minion),
    runNodeFinished: (generation, minion, folder) =>
      run(
        'policy-generation-node-finished',
        generation,
        { RUDDER_POLICIES_DIRECTORY_CURRENT: folder },
        minion,
      ),
    hasHooks: runner.hasHooks,
  };
}

function getRefreshHookOutcome({ results }: RunResult): RefreshHookOutcome {
  const refreshResults = results.filter(({ hook }) => isRefreshHook(hook));
  if (refreshResults.length === 0) return 'off';
  return refreshResults.every(({ status }) => status === 'ok' || status === 'warning') ? 'ran' : 'failed';
}

function buildNodeParameters(minion: AffectedMinionInfo | undefined): Record<string, string> {
  if (minion === undefined) return {};
  const { master, id, hostname, agent_type } = minion;
  return {
    RUDDER_NODE_ID: id,
    RUDDER_NODE_HOSTNAME: hostname,
    RUDDER_NODE_POLICY_SERVER_ID: master,
    RUDDER_AGENT_TYPE: agent_type,
  };
}
