import type { Bus } from '@colonnade/bus';
import {
  type CallContext,
  clipText,
  demoteToWarning,
  formatQuantity,
  HEALTH_CHECKS,
  type HealthFinding,
  type HookFolder,
  hooksHistory,
  hooksList,
  hooksListGenerations,
  LIMITS,
  pluralize,
  toColonnadeError,
  VETO_EVENTS,
  type Vitals,
  type zHookRunView,
} from '@colonnade/contracts';
import type { z } from 'zod';

type Run = z.output<typeof zHookRunView>;
type HookEvidence = Awaited<ReturnType<typeof fetchHookHealthEvidence>>;

const MAX_DETAIL_CHARS = 400;
/** A shell exits with 126 or 127 if it can't execute or find a command. Runs have their exit code only in `reason`. */
const CANNOT_RUN = /^(?:exit code 12[67]|could not be started)\b/u;

/** @throws ColonnadeError `unavailable` */
export async function fetchHookHealthEvidence(bus: Pick<Bus, 'request'>, call: CallContext) {
  const { events } = await bus.request(hooksList, {}, call);
  const eventsWithHooks = events.filter(({ hooks }) => hooks.length > 0);
  const histories = await Promise.all(
    eventsWithHooks.map(async ({ event, hooks }) => {
      const latest = { event, limit: LIMITS.healthHookRuns };
      if (VETO_EVENTS.some((veto) => veto === event))
        return { runs: findBrokenVetoes(hooks, (await bus.request(hooksHistory, latest, call)).runs) };
      return bus.request(hooksHistory, { ...latest, unresolved: true }, call).catch((error: unknown) => {
        // An older hook-runner rejects `unresolved`.
        if (toColonnadeError(error).code !== 'bad_request') throw error;
        return bus.request(hooksHistory, latest, call);
      });
    }),
  );
  const [last] = (await bus.request(hooksListGenerations, { limit: 1 }, call)).generations;
  return { events, histories, last };
}

/**
 * Returns the last run of each hook that could not do its check. A hook that vetoes a deletion is doing its job.
 * @param runs newest first
 */
function findBrokenVetoes(hooks: HookFolder['hooks'], runs: readonly Run[]): Run[] {
  return hooks.flatMap(({ name }) => {
    const findResult = (run: Run) => run.results.find(({ hook }) => hook === name);
    const last = runs.find(findResult);
    return last !== undefined && CANNOT_RUN.test(findResult(last)?.reason ?? '') ? last : [];
  });
}

/** Reports hooks that failed in the past day and have not succeeded since. */
export function checkFailedHooks({ events, histories }: HookEvidence): HealthFinding[] {
  return [...events.flatMap(checkFolder), ...histories.flatMap(({ runs }) => checkRuns(runs))];
}

export function checkLastGeneration({ last }: HookEvidence): HealthFinding[] {
  if (last === undefined || (last.status === 'finished' && last.failed_count === 0)) return [];
  const minionsKeep = pluralize(
    last.failed_count,
    'One minion keeps its',
    `${last.failed_count} minions keep their`,
  );
  const title = last.status === 'failed' ? 'The last generation failed' : `${minionsKeep} old policies`;
  const outcome = last.failed_count > 0 ? `${minionsKeep} old policies` : last.reason;
  const sentences = [
    last.status === 'failed' && outcome,
    `Run "colonnade generation get ${last.id}" to see why.`,
  ];
  const detail = clipText(sentences.filter(Boolean).join('. '), MAX_DETAIL_CHARS);
  const failed: HealthFinding = {
    check: 'generation',
    about: 'last',
    problem: { urgency: 'now', title, detail },
  };
  return [last.failed_count > 0 ? { ...failed, repeats: 'rejected' } : failed];
}

/** Reports hooks that never run. Such a file may be a library that hooks share, so only a lost veto is a problem. */
export function checkSkippedHooks(vitals: readonly Pick<Vitals, 'host' | 'hook_runner'>[]): HealthFinding[] {
  const skipped = vitals.flatMap(({ host, hook_runner }) =>
    (hook_runner?.skipped_hooks ?? []).map((hook) => ({
      hook,
      host,
      canVeto: hook_runner?.skipped_vetoes?.includes(hook) ?? true,
    })),
  );
  return [...Map.groupBy(skipped, ({ hook }) => hook)].map(([hook, occurrences]) => {
    const hosts = [...new Set(occurrences.map(({ host }) => host))].sort().join(', ');
    const title = `The hook ${hook} is skipped`;
    const detail = `On ${hosts}, run chmod +x on it, repair its link, or name its folder after an event in "colonnade hooks list". If you installed it with "colonnade deploy", do so in your hooks.d and apply again. To turn a hook off, add .disabled to its name, or empty the file. If other hooks source it, remove its #! line instead.`;
    const finding: HealthFinding = {
      check: 'skipped_hook',
      about: hook,
      problem: { urgency: 'soon', title, detail },
    };
    return occurrences.some(({ canVeto }) => canVeto) ? finding : demoteToWarning(finding);
  });
}

/** Reports service events whose hooks have not succeeded. A successful run for another event does not clear them. */
export function checkFailedEventHooks(vitals: readonly Pick<Vitals, 'failed_events'>[]): HealthFinding[] {
  const { waiting = 0, given_up: givenUp = 0 } =
    vitals.find((processVitals) => processVitals.failed_events)?.failed_events ?? {};
  const findings: HealthFinding[] = [];
  if (waiting > 0) {
    const title = `hook-runner is retrying the failed hooks of ${formatQuantity(waiting, 'event')}`;
    const detail = 'Run "colonnade hooks history external-event" to see why they failed.';
    findings.push({ check: 'failed_events', about: 'retried', problem: { urgency: 'soon', title, detail } });
  }
  if (givenUp > 0) {
    const title = `hook-runner has given up on the hooks of ${formatQuantity(givenUp, 'event')}`;
    const detail =
      'Run "colonnade events dead" to see why. Fix the hook, then run "colonnade events retry-hooks NUMBER".';
    findings.push({ check: 'failed_events', about: 'given up', problem: { urgency: 'now', title, detail } });
  }
  return findings;
}

function checkFolder({ event, fault }: HookFolder): HealthFinding[] {
  if (fault === undefined) return [];
  const title = `hook-runner cannot read the hooks of ${event}`;
  const detail = `Every run of this event fails. Check that hooks.d/${event} is a folder that hook-runner may read.`;
  return [{ check: 'hook', about: event, problem: { urgency: 'now', title, detail } }];
}

/** @param runs the runs of one event, newest first */
function checkRuns(runs: readonly Run[]): HealthFinding[] {
  const failed = runs.find(
    (run, index) =>
      run.status === 'error' &&
      Date.parse(run.begun_at) > Date.now() - HEALTH_CHECKS.hook.limits.pastMs &&
      !runs.slice(0, index).some((later) => clearsFailure(later, run)),
  );
  if (failed === undefined) return [];
  const { event, subject, results, fault } = failed;
  const result = results.find(({ status }) => status !== 'ok' && status !== 'warning');
  const title = result === undefined ? `The hooks of ${event} did not run` : `The hook ${result.hook} failed`;
  const about = subject.replace(/^\/masters\/([^/]+)\/minions\/([^/]+)$/u, '$2 on $1');
  const summary = [`${event} for ${about}`, result?.reason ?? fault, result?.message]
    .filter(Boolean)
    .join(': ');
  const detail = `${clipText(summary, MAX_DETAIL_CHARS).replace(/\.$/u, '')}. ${adviseRerun(event)}`;
  return [
    { check: 'hook', about: event, problem: { urgency: 'now', title, detail, run: { event, subject } } },
  ];
}

function adviseRerun(event: string): string {
  const advise = (command: string) => `Once it is fixed, a successful "colonnade ${command}" clears this.`;
  if (event.startsWith('policy-generation-')) return advise('generation run --all');
  return `${advise(`hooks run ${event}`)} Pass the event's variables with --set or --minion.`;
}

/** A success clears a failure with the same subject. A manual run or a later generation clears any failure. */
function clearsFailure({ status, subject, event }: Run, failed: Run): boolean {
  if (status === null || status === 'error') return false;
  return (
    subject === failed.subject || subject.startsWith('/hooks/') || event.startsWith('policy-generation-')
  );
}
