import { randomUUID } from 'node:crypto';
import { type BusRoute, createBusRoute } from '@colonnade/bus';
import {
  hooksGetGeneration,
  hooksHistory,
  hooksList,
  hooksListGenerations,
  hooksPolicyDiff,
  hooksRunManually,
} from '@colonnade/contracts';
import type { HookRunnerConfig } from '../config.ts';
import type { Runner } from '../runner.ts';
import type { RunStore } from '../store/run-store.ts';
import { diffPolicies } from './diff-policies.ts';
import { viewGenerationDetail, viewGenerations, viewRuns } from './history.ts';
import { listHookFolders } from './list-folders.ts';
import { retryRun } from './retry-run.ts';
import { runHooksManually } from './try-hooks.ts';

/** Routes for inspecting hooks and generations, and for running hooks manually. */
export function hookInspectionBusRoutes(
  config: HookRunnerConfig,
  deps: { store: RunStore; runner: Runner; env: Readonly<Record<string, string | undefined>> },
  signal: AbortSignal,
): readonly BusRoute[] {
  const { store, runner, env } = deps;
  return [
    createBusRoute(hooksList, async ({ event }) => ({
      events: await listHookFolders(config, event),
    })),
    createBusRoute(hooksRunManually, (request) =>
      request.retry === undefined
        ? runHooksManually(request, config, { runner, env, nextId: randomUUID }, signal)
        : retryRun({ event: request.event, id: request.retry }, config.hooksDir, deps, signal),
    ),
    createBusRoute(hooksHistory, async (request) => viewRuns(request, store)),
    createBusRoute(hooksListGenerations, async (request) => viewGenerations(request, store.generations)),
    createBusRoute(hooksGetGeneration, async (request) =>
      viewGenerationDetail(request, store.generations, store.findFinished),
    ),
    createBusRoute(hooksPolicyDiff, ({ master, minion_id }) =>
      diffPolicies(config.stateDir, master, minion_id),
    ),
  ];
}
