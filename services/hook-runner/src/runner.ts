import path from 'node:path';
import type { Auditor } from '@colonnade/audit';
import { ColonnadeError, parseEventSubject } from '@colonnade/contracts';
import { auditHookRun } from './audit-run.ts';
import type { HookRunnerConfig } from './config.ts';
import { getPolicyFolders } from './generation/policy-folders.ts';
import { writeRejectedInventory } from './inventories.ts';
import type { PlannedRun } from './plan-run.ts';
import { wantsEvent } from './run/event-filter.ts';
import { HOOK_EVENTS, type HookEventName } from './run/hook-events.ts';
import { listHooks } from './run/list-hooks.ts';
import type { HookOutcome } from './run/run-hook.ts';
import { buildEmptyOutcome, type RunResult, runHooks } from './run/run-hooks.ts';
import type { HookDispatcher } from './standbys/dispatcher.ts';
import type { RunRecord, RunStore } from './store/run-store.ts';
import type { Telemetry } from './telemetry.ts';

export type RunnerDeps = {
  store: RunStore;
  auditor: Auditor;
  telemetry: Telemetry;
  env: Readonly<Record<string, string | undefined>>;
};

/**
 * Runs the hooks of a planned run, stores each result, and audits the outcome.
 * @param unknownStops whether a hook with an unknown outcome stops the remaining hooks
 * @throws ColonnadeError `unavailable` if the runner is stopping or the hooks cannot be listed, `bus_unavailable` if
 * the audit record was not stored. The run can then be retried without repeating the hooks that finished.
 */
export type ExecuteRun = (
  planned: PlannedRun,
  unknownStops: boolean,
  signal: AbortSignal,
) => Promise<RunResult>;

export type Runner = {
  run: ExecuteRun;
  /** Whether an event currently has any hooks. Also true if its folder cannot be listed. */
  hasHooks(event: HookEventName): Promise<boolean>;
  /** Returns a filter for the NATS subjects that some hook wants. If the folder cannot be listed, all pass. */
  readFilter(): Promise<(subject: string) => boolean>;
  /** Looks up a finished run, however old it is. */
  findFinished(id: string): RunRecord | undefined;
  /** Resolves once all runs so far have been copied to where other hosts can read them. */
  waitUntilCopied(): Promise<void>;
};

/** @param dispatcher spreads the hooks over standbys */
export function createRunner(
  config: HookRunnerConfig,
  deps: RunnerDeps,
  dispatcher?: HookDispatcher,
): Runner {
  const { store, telemetry, auditor, env } = deps;
  /** Two retries of one run share a result, so that no hook runs twice at once. */
  const retriesInFlight = new Map<string, Promise<RunResult>>();
  const execute: ExecuteRun = async (planned, unknownStops, signal) => {
    const { id, event, subject, eventId, pillarName } = planned;
    const recorded = { id, event, subject, eventId, pillarName };
    const inventory = await writeRejectedInventory(config, planned);
    using listener = telemetry.createRunListener(event, id);
    const result = await runHooks(
      {
        folder: path.join(config.hooksDir, event),
        timeouts: HOOK_EVENTS[event].timeouts,
        parameters: { ...planned.parameters, ...inventory, ...buildFolderParameters(config, planned) },
        runnerEnv: env,
        allowedEnv: config.allowedEnv,
        ignoredSuffixes: config.ignoredSuffixes,
        stateDir: config.stateDir,
        graceMs: config.graceMs,
        captureBytes: config.outputBytes,
        unknownStops,
        isRetry: planned.isRetry === true,
        substitute: config.isRehearsal ? buildRehearsalOutcome(event) : undefined,
        reserveSlot: dispatcher && ((hook) => dispatcher.reserveSlot(id, hook)),
      },
      listener,
      store.ledger(recorded),
      signal,
    );
    if (signal.aborted && result.status === 'error') {
      throw new ColonnadeError('unavailable', 'hook-runner is stopping');
    }
    if (result.fault?.retryable) throw result.fault;
    await auditHookRun(auditor, planned, result);
    const { status, notRun, fault } = result;
    // Removing the hook that failed is one way to fix a run.
    const isRecorded =
      result.results.length > 0 || fault !== undefined || (planned.isRetry && store.findPlan(id));
    if (isRecorded)
      store.end(recorded, { status, notRun, fault: fault?.message }, toRepeatablePlan(planned, inventory));
    telemetry.runEnded(event, id, subject, result);
    return result;
  };
  return {
    findFinished: store.findFinished,
    waitUntilCopied: store.waitUntilCopied,
    hasHooks: (event) =>
      listHooks(path.join(config.hooksDir, event), config).then(
        ({ hooks }) => hooks.length > 0,
        () => true,
      ),
    readFilter: () =>
      listHooks(path.join(config.hooksDir, 'external-event'), config).then(
        ({ hooks }) =>
          (subject: string) =>
            hooks.some(({ declared }) => wantsEvent(declared, parseEventSubject(subject))),
        () => () => true,
      ),
    run(planned, unknownStops, signal) {
      if (!planned.isRetry) return execute(planned, unknownStops, signal);
      return retriesInFlight.getOrInsertComputed(planned.id, () =>
        execute(planned, unknownStops, signal).finally(() => retriesInFlight.delete(planned.id)),
      );
    },
  };
}

/**
 * Returns what to keep of a run's plan. Only an event's run can be repeated, because the others belong to a deletion or
 * a generation that is over. An inventory stays in its file, and a service's event in the retry queue.
 */
function toRepeatablePlan(
  planned: PlannedRun,
  inventoryPath: Record<string, string>,
): PlannedRun | undefined {
  const { inventory: _, parameters, ...plan } = planned;
  if (!plan.id.startsWith('event:')) return undefined;
  return { ...plan, parameters: plan.event === 'external-event' ? {} : { ...parameters, ...inventoryPath } };
}

/** A rehearsal may become production, so it must not delete a minion or release policies without the hook's consent. */
function buildRehearsalOutcome(event: HookEventName): HookOutcome {
  const needsConsent = HOOK_EVENTS[event].veto;
  return buildEmptyOutcome(needsConsent ? 'error' : 'warning', 'was not run, because this is a rehearsal');
}

/** Deletion hooks receive the paths of the minion's policy folders. */
function buildFolderParameters(
  config: HookRunnerConfig,
  { event, minion }: PlannedRun,
): Record<string, string> {
  if (minion === undefined || !('RUDDER_POLICIES_DIRECTORY_ARCHIVE' in HOOK_EVENTS[event].parameters))
    return {};
  const { current, next, archive } = getPolicyFolders(config.stateDir, minion.master, minion.id);
  return {
    RUDDER_POLICIES_DIRECTORY_CURRENT: current,
    RUDDER_POLICIES_DIRECTORY_NEW: next,
    RUDDER_POLICIES_DIRECTORY_ARCHIVE: archive,
  };
}
