import { randomUUID } from 'node:crypto';
import { createRoute, type Route } from '@colonnade/bus';
import {
  hooksGeneration,
  hooksGenerations,
  hooksHistory,
  hooksList,
  hooksPolicyDiff,
  hooksTry,
} from '@colonnade/contracts';
import type { HookRunnerConfig } from '../config.ts';
import type { Runner } from '../runner.ts';
import type { RunStore } from '../store/run-store.ts';
import { diffPolicies } from './diff-policies.ts';
import { viewGenerationDetail, viewGenerations, viewRuns } from './history.ts';
import { listHookFolders } from './list-folders.ts';
import { tryHooks } from './try-hooks.ts';

/** Routes for inspecting hooks and generations, and for running hooks manually. */
export function viewRoutes(
  config: HookRunnerConfig,
  deps: { store: RunStore; runner: Runner; env: Readonly<Record<string, string | undefined>> },
  signal: AbortSignal,
): readonly Route[] {
  const { store, runner, env } = deps;
  return [
    createRoute(hooksList, async ({ event }) => ({ events: await listHookFolders(config, event) })),
    createRoute(hooksTry, (request) =>
      tryHooks(request, config, { runner, env, nextId: randomUUID }, signal),
    ),
    createRoute(hooksHistory, async (request) => viewRuns(request, store)),
    createRoute(hooksGenerations, async (request) => viewGenerations(request, store.generations)),
    createRoute(hooksGeneration, async (request) =>
      viewGenerationDetail(request, store.generations, store.findFinished),
    ),
    createRoute(hooksPolicyDiff, ({ master, minion_id }) => diffPolicies(config.stateDir, master, minion_id)),
  ];
}
