import {
  clipText,
  DAY_MS,
  formatQuantity,
  type HookFolder,
  pluralize,
  type Vitals,
} from '@colonnade/contracts';
import type { HealthCheck, ProblemDefinition } from '../check.ts';
import type { HookEvidence, HookRun } from '../evidence.ts';
import { demoteToWarning, type HealthFinding } from '../findings.ts';

/** A labeled counter does not exist until its first event, which `increase()` alone would miss. */
const buildIncreaseExpr = (counter: string) =>
  `increase(${counter}[15m]) > 0 or (${counter} > 0 unless ${counter} offset 15m)`;

const FAILED_EVENTS_PROBLEM = {
  name: 'failed_events',
  kind: 'hook',
  needs: ['hook-runner'],
  when: "the hooks for a service's event failed, and no retry has succeeded. An abandoned event is reported for `HOOKS_HISTORY_DAYS`",
  alert: 'EventHooksFail',
  summary: 'Hooks failed for some events (status: @).',
  remedy:
    'Run `colonnade hooks history external-event` to see why, and fix the hook. If hook-runner has given up on the event, find it with `colonnade events dead`, and run `colonnade events retry-hooks NUMBER`.',
} as const satisfies ProblemDefinition;

export const failedEventHooksCheck: HealthCheck = {
  name: 'failed_events',
  part: 'hook-runner',
  defines: [FAILED_EVENTS_PROBLEM],
  run: ({ vitals }) => checkFailedEventHooks(vitals),
};

const SKIPPED_HOOK_PROBLEM = {
  name: 'skipped_hook',
  kind: 'hook',
  needs: ['vitals'],
  when: "an event's folder has a program that hook-runner may not execute, or a link to nothing, or a folder with hooks is named like an event but misspelled, or the leader has lost its `policy-generation-node-ready` hook. If the event's hooks can't veto, this raises the alert but is listed under `warnings`",
  alert: 'HookIsSkipped',
  summary: 'The hook @ is skipped, because it is missing, not executable or in a misspelled folder.',
  remedy:
    'Put a lost hook back, make the program executable, repair the link, or name the folder after an event in `colonnade hooks list`. With `deploy`, do that in your own `hooks.d` and apply again. To turn a hook off, add `.disabled` to its name.',
} as const satisfies ProblemDefinition;

export const skippedHooksCheck: HealthCheck = {
  name: 'skipped_hook',
  part: 'hook-runner',
  defines: [SKIPPED_HOOK_PROBLEM],
  run: ({ vitals }) => [...checkLostVetoHook(vitals), ...checkSkippedHooks(vitals)],
};

export const HOOK_PROBLEM = {
  name: 'hook',
  kind: 'hook',
  needs: ['hook-runner'],
  limits: { pastMs: DAY_MS },
  when: "a hook failed within the last {pastMs} and hasn't succeeded since, or an event's folder is unreadable. A deletion hook counts only if it can't be started, or exits with 126 or 127",
  alert: 'HookFails',
  summary: 'A hook of @ failed.',
  remedy:
    'Find the failed run with `colonnade hooks history --event EVENT`, and fix the hook. Then repeat that run with the command that the problem names. A later success for the same subject also clears the problem. [Troubleshooting](../operate/troubleshooting.md#hook-runner) covers errors in hook-runner itself.',
  rule: {
    expr: buildIncreaseExpr('colonnade_hooks_total{status=~"error|killed|unknown"}'),
    label: 'event',
    severity: 'warning',
  },
} as const satisfies ProblemDefinition;

export const failedHooksCheck: HealthCheck = {
  name: 'hook',
  part: 'hook-runner',
  defines: [HOOK_PROBLEM],
  run: ({ hooks }) => hooks && checkFailedHooks(hooks),
};

const GENERATION_PROBLEM = {
  name: 'generation',
  kind: 'generation',
  needs: ['hook-runner'],
  when: 'the last generation failed. If `rejected` already names its minions, only the metric and the alert report it',
  alert: 'GenerationFails',
  summary: 'A generation failed.',
  remedy:
    'Run `colonnade generation get ID` to see [why it failed](../automation/generations.md#failures). Fix the cause, and then run `colonnade generation run`.',
  rule: {
    expr: buildIncreaseExpr('colonnade_generations_total{status="failed"}'),
    severity: 'warning',
  },
} as const satisfies ProblemDefinition;

export const lastGenerationCheck: HealthCheck = {
  name: 'generation',
  part: 'hook-runner',
  defines: [GENERATION_PROBLEM],
  run: ({ hooks }) => hooks && checkLastGeneration(hooks),
};

const MAX_DETAIL_CHARS = 400;

/** Reports hooks that failed in the past day and have not succeeded since. */
function checkFailedHooks({ events, histories }: HookEvidence): HealthFinding[] {
  return [...events.flatMap(checkFolder), ...histories.flatMap(({ runs }) => checkRuns(runs))];
}

function checkLastGeneration({ last }: HookEvidence): HealthFinding[] {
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
    check: GENERATION_PROBLEM.name,
    about: 'last',
    problem: { urgency: 'now', title, detail },
  };
  return [last.failed_count > 0 ? { ...failed, duplicateOf: 'rejected' } : failed];
}

function checkLostVetoHook(vitals: readonly Pick<Vitals, 'host' | 'hook_runner'>[]): HealthFinding[] {
  const leader = vitals.find(({ hook_runner }) => hook_runner?.lacks_veto_hook);
  if (leader === undefined) return [];
  const about = 'policy-generation-node-ready';
  const title = `The ${about} hook is missing`;
  const detail = `hook-runner on ${leader.host} doesn't have it and didn't see it being removed, so the minions that wait for hooks get no changes. Put it back in hooks.d/${about}. If you no longer want it, remove it again after that, or run "colonnade master set ID --serve live" for each master.`;
  return [{ check: SKIPPED_HOOK_PROBLEM.name, about, problem: { urgency: 'now', title, detail } }];
}

/** Reports hooks that never run. Such a file may be a library that hooks share, so only a lost veto is a problem. */
function checkSkippedHooks(vitals: readonly Pick<Vitals, 'host' | 'hook_runner'>[]): HealthFinding[] {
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
    const effect = hook.startsWith('policy-generation-node-ready/')
      ? ' If it has none, rename it. Until then, it rejects every change, so afterward run "colonnade generation run".'
      : '';
    const detail = `On ${hosts}, run chmod +x on it, repair its link, or name its folder after an event in "colonnade hooks list". If you installed it with "colonnade deploy", do so in your hooks.d and apply again. To turn a hook off, add .disabled to its name, or empty the file. If other hooks source it, remove its #! line instead.${effect}`;
    const finding: HealthFinding = {
      check: SKIPPED_HOOK_PROBLEM.name,
      about: hook,
      problem: { urgency: 'soon', title, detail },
    };
    return occurrences.some(({ canVeto }) => canVeto) ? finding : demoteToWarning(finding);
  });
}

/** Reports service events whose hooks have not succeeded. A successful run for another event does not clear them. */
function checkFailedEventHooks(vitals: readonly Pick<Vitals, 'failed_events'>[]): HealthFinding[] {
  const { waiting = 0, given_up: givenUp = 0 } =
    vitals.find((processVitals) => processVitals.failed_events)?.failed_events ?? {};
  const findings: HealthFinding[] = [];
  if (waiting > 0) {
    const title = `hook-runner is retrying the failed hooks of ${formatQuantity(waiting, 'event')}`;
    const detail = 'Run "colonnade hooks history external-event" to see why they failed.';
    findings.push({
      check: FAILED_EVENTS_PROBLEM.name,
      about: 'retried',
      problem: { urgency: 'soon', title, detail },
    });
  }
  if (givenUp > 0) {
    const title = `hook-runner has given up on the hooks of ${formatQuantity(givenUp, 'event')}`;
    const detail =
      'Run "colonnade events dead" to see why. Fix the hook, then run "colonnade events retry-hooks NUMBER".';
    findings.push({
      check: FAILED_EVENTS_PROBLEM.name,
      about: 'given up',
      problem: { urgency: 'now', title, detail },
    });
  }
  return findings;
}

function checkFolder({ event, fault }: HookFolder): HealthFinding[] {
  if (fault === undefined) return [];
  const title = `hook-runner cannot read the hooks of ${event}`;
  const detail = `Every run of this event fails. Check that hooks.d/${event} is a folder that hook-runner may read.`;
  return [{ check: HOOK_PROBLEM.name, about: event, problem: { urgency: 'now', title, detail } }];
}

/** @param runs the runs of one event, newest first */
function checkRuns(runs: readonly HookRun[]): HealthFinding[] {
  const failed = runs.find(
    (run, index) =>
      run.status === 'error' &&
      Date.parse(run.begun_at) > Date.now() - HOOK_PROBLEM.limits.pastMs &&
      !runs.slice(0, index).some((later) => clearsFailure(later, run)),
  );
  if (failed === undefined) return [];
  const { event, subject, results, fault } = failed;
  const result = results.find(({ status }) => status !== 'ok' && status !== 'warning');
  const retry = failed.can_retry && failed.run;
  const title = result === undefined ? `The hooks of ${event} did not run` : `The hook ${result.hook} failed`;
  const about = subject.replace(/^\/masters\/([^/]+)\/minions\/([^/]+)$/u, '$2 on $1');
  const summary = [`${event} for ${about}`, result?.reason ?? fault, result?.message]
    .filter(Boolean)
    .join(': ');
  const detail = `${clipText(summary, MAX_DETAIL_CHARS).replace(/\.$/u, '')}. ${adviseRerun(event, retry)}`;
  return [
    {
      check: HOOK_PROBLEM.name,
      about: event,
      problem: { urgency: 'now', title, detail, run: { event, subject, ...(retry && { retry }) } },
    },
  ];
}

function adviseRerun(event: string, retry: string | undefined): string {
  const advise = (command: string) => `Once it is fixed, a successful "colonnade ${command}" clears this.`;
  if (event.startsWith('policy-generation-')) return advise('generation run --all');
  if (retry !== undefined) return advise(`hooks run ${event} --retry ${retry}`);
  return `${advise(`hooks run ${event}`)} Pass the event's variables with --set or --minion.`;
}

/** A success clears a failure with the same subject. A later generation clears any failure, and a manual run those that can't be repeated. */
function clearsFailure({ status, subject, event }: HookRun, failed: HookRun): boolean {
  if (status === null || status === 'error') return false;
  return (
    subject === failed.subject ||
    (subject.startsWith('/hooks/') && !failed.can_retry) ||
    event.startsWith('policy-generation-')
  );
}
