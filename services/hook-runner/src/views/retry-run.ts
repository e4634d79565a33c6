import { existsSync } from 'node:fs';
import path from 'node:path';
import { ColonnadeError, decode, type hooksRunManually, zServiceEvent } from '@colonnade/contracts';
import type { z } from 'zod';
import { type PlannedRun, planExternalEventRun } from '../plan-run.ts';
import { requeueEvent } from '../retry-events.ts';
import { toHookRunReply } from '../run-handler.ts';
import type { Runner } from '../runner.ts';
import type { RunStore } from '../store/run-store.ts';

type Deps = { store: Pick<RunStore, 'findPlan' | 'findFinished' | 'retries'>; runner: Pick<Runner, 'run'> };

/**
 * Repeats a failed run with its own variables. The hooks that succeeded don't run again.
 * @throws ColonnadeError `not_found`, `conflict`, `unavailable`
 */
export async function retryRun(
  { event, id }: { event: string; id: string },
  hooksDir: string,
  { store, runner }: Deps,
  signal: AbortSignal,
): Promise<z.output<typeof hooksRunManually.response>> {
  const run = store.findFinished(id);
  if (run?.event !== event)
    throw new ColonnadeError(
      'not_found',
      `${event} has no finished run with this ID: see "colonnade hooks history"`,
    );
  // The variables are not shown, because a service's event may hold a secret.
  const reply = { event, run: id, folder: path.join(hooksDir, event), environment: {} };
  // The response to an earlier retry may have been lost.
  if (run.status !== undefined && run.status !== 'error')
    return { ...reply, status: run.status, results: [], not_run: [] };
  const queued = store.retries.findByRun(id);
  const plan = queued
    ? planExternalEventRun(decode(zServiceEvent, queued.payload), queued.payload)
    : store.findPlan(id);
  if (plan === undefined || !hasItsInput(plan)) {
    const advice = `run "colonnade hooks run ${event}" with --set or --minion`;
    throw new ColonnadeError(
      'conflict',
      `this run can't be repeated, because its input was not kept: ${advice}`,
    );
  }
  const result = await runner.run({ ...plan, isRetry: true }, false, signal);
  // The queue finds nothing left to run, marks the event as retried, and drops it.
  if (queued && result.status !== 'error')
    requeueEvent(store.retries, { ...queued, event: Buffer.from(queued.payload).toString() });
  return { ...reply, ...toHookRunReply(result) };
}

function hasItsInput({ parameters }: PlannedRun): boolean {
  const { RUDDER_INVENTORY_PATH: inventoryPath } = parameters;
  return Object.keys(parameters).length > 0 && (inventoryPath === undefined || existsSync(inventoryPath));
}
