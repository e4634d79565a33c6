import type { AuditOutcome, Auditor, AuditRequest } from '@colonnade/audit';
import type { PlannedRun } from './plan-run.ts';
import type { HookResult, RunResult } from './run/run-hooks.ts';

const RUNNER_USERNAME = 'system:hook-runner';

/**
 * Writes an audit record for each run that ran a hook or could not start, and for each hook that warned, failed, was
 * killed or was slow. The audit policy can omit only fully successful runs. A hook's output is never recorded, since it
 * can contain anything.
 * @throws ColonnadeError `bus_unavailable`
 */
export async function auditHookRun(
  auditor: Auditor,
  planned: Pick<PlannedRun, 'id' | 'event' | 'subject'>,
  result: RunResult,
): Promise<void> {
  const notableResults = result.results.filter(({ status, slow }) => status !== 'ok' || slow);
  const records = notableResults.map((hookResult) =>
    auditor
      .begin(toAuditRequest(planned, hookResult.hook))
      .completeBatched(toHookOutcome(planned, hookResult)),
  );
  const runOutcome = toRunOutcome(planned, result);
  const floor = notableResults.length > 0 || result.fault !== undefined;
  if (runOutcome !== undefined) {
    records.push(auditor.begin({ ...toAuditRequest(planned, undefined), floor }).completeBatched(runOutcome));
  }
  await Promise.all(records);
}

/** Returns undefined for a run with no hooks. */
function toRunOutcome(
  planned: Pick<PlannedRun, 'id' | 'subject'>,
  { status, results, fault }: RunResult,
): AuditOutcome | undefined {
  if (fault !== undefined) {
    const annotations = buildAnnotations(planned, 'error');
    return { code: 500, reason: fault.code, message: fault.message, annotations };
  }
  if (results.length === 0) return undefined;
  const annotations = {
    ...buildAnnotations(planned, status),
    'colonnade/hooks': results.map(({ hook }) => hook).join(' '),
  };
  return { code: CODES[status], reason: status, annotations };
}

function toAuditRequest({ event }: Pick<PlannedRun, 'event'>, hook: string | undefined): AuditRequest {
  return {
    verb: 'run',
    requestURI: `hooks:${event}`,
    user: { username: RUNNER_USERNAME, groups: ['hook-runner'] },
    objectRef: { resource: 'hooks', namespace: event, ...(hook === undefined ? {} : { name: hook }) },
  };
}

const CODES = { ok: 200, warning: 200, error: 500, killed: 504, unknown: 500 } as const;

function toHookOutcome(
  planned: Pick<PlannedRun, 'id' | 'subject'>,
  { status, reason, slow }: HookResult,
): AuditOutcome {
  const outcome = slow && status === 'ok' ? 'slow' : status;
  return {
    code: CODES[status],
    reason: outcome,
    message: reason,
    annotations: buildAnnotations(planned, outcome),
  };
}

function buildAnnotations({ id, subject }: Pick<PlannedRun, 'id' | 'subject'>, status: string) {
  return { 'colonnade/hook-status': status, 'colonnade/run': id, 'colonnade/subject': subject };
}
