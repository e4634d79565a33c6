import type { Bus } from '@colonnade/bus';
import {
  type CallContext,
  type HookFolder,
  hooksHistory,
  hooksList,
  hooksListGenerations,
  LIMITS,
  VETO_EVENTS,
} from '@colonnade/contracts';
import type { HookEvidence, HookRun } from '@colonnade/health';

/** A shell exits with 126 or 127 if it can't execute or find a command. Runs have their exit code only in `reason`. */
const CANNOT_RUN = /^(?:exit code 12[67]|could not be started)\b/u;

/** @throws ColonnadeError `unavailable` */
export async function fetchHookHealthEvidence(
  bus: Pick<Bus, 'request'>,
  call: CallContext,
): Promise<HookEvidence> {
  const { events } = await bus.request(hooksList, {}, call);
  const eventsWithHooks = events.filter(({ hooks }) => hooks.length > 0);
  const histories = await Promise.all(
    eventsWithHooks.map(async ({ event, hooks }) => {
      const latest = { event, limit: LIMITS.healthHookRuns };
      if (VETO_EVENTS.some((veto) => veto === event))
        return { runs: findBrokenVetoes(hooks, (await bus.request(hooksHistory, latest, call)).runs) };
      return bus.request(hooksHistory, { ...latest, unresolved: true, with_details: true }, call);
    }),
  );
  const [last] = (await bus.request(hooksListGenerations, { limit: 1 }, call)).generations;
  return { events, histories, last };
}

/**
 * Returns the last run of each hook that could not do its check. A hook that vetoes a deletion is doing its job.
 * @param runs newest first
 */
function findBrokenVetoes(hooks: HookFolder['hooks'], runs: readonly HookRun[]): HookRun[] {
  return hooks.flatMap(({ name }) => {
    const findResult = (run: HookRun) => run.results.find(({ hook }) => hook === name);
    const last = runs.find(findResult);
    return last !== undefined && CANNOT_RUN.test(findResult(last)?.reason ?? '') ? last : [];
  });
}
