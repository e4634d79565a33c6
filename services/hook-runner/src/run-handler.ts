import type { HookRun, hooksRunVetoEvent } from '@colonnade/contracts';
import type { z } from 'zod';
import { getOutputTail, type RunResult } from './run/run-hooks.ts';
import type { Runner } from './runner.ts';

type Request = z.output<typeof hooksRunVetoEvent.request>;

/** The maximum number of characters of hook output returned to the caller. */
const MAX_MESSAGE_CHARS = 1024;

/**
 * Creates the endpoint for hooks that can veto an action. A repeated request shares the result of the run in progress,
 * so a client that retries cannot make the hooks run twice at once.
 */
export function createVetoHookHandler(
  runner: Runner,
  signal: AbortSignal,
  nextId: () => string,
): (request: Request) => Promise<HookRun> {
  const inFlight = new Map<string, Promise<HookRun>>();
  return (request) => {
    const key = `${request.event} ${request.run}`;
    const existing = inFlight.get(key);
    if (existing !== undefined) return existing;
    const { event, subject, parameters } = request;
    const minion = extractMinion(parameters);
    const planned = { id: `request:${nextId()}`, event, subject, parameters, ...minion };
    const reply = runner
      .run(planned, true, signal)
      .then(toHookRunReply)
      .finally(() => inFlight.delete(key));
    inFlight.set(key, reply);
    return reply;
  };
}

function extractMinion({ RUDDER_NODE_ID: id, RUDDER_NODE_POLICY_SERVER_ID: master }: Request['parameters']) {
  return id === undefined || master === undefined ? {} : { minion: { master, id } };
}

export function toHookRunReply({ status, results, notRun, fault }: RunResult): HookRun {
  return {
    status,
    results: results.map((result) => ({
      hook: result.hook,
      status: result.status,
      reason: result.reason,
      duration_ms: Math.round(result.durationMs),
      message: getOutputTail(result, MAX_MESSAGE_CHARS),
    })),
    not_run: [...notRun],
    fault: fault?.message,
  };
}
