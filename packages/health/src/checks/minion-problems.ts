import {
  clipText,
  DAY_MS,
  formatQuantity,
  MINION_FAILURE_KINDS,
  type MinionFailureKind,
  type MinionStateName,
  minionEnv,
  pluralize,
  REPLACE_MASTER_TOKEN_ADVICE,
} from '@colonnade/contracts';
import type { MinionStateRow } from '@colonnade/estate-store';
import type { HealthCheck, ProblemDefinition } from '../check.ts';
import type { FleetEvidence, MinionSample, UnknownStatesReason } from '../evidence.ts';
import { type HealthFinding, toMasterFailure } from '../findings.ts';

const REJECTED_PROBLEM = {
  name: 'rejected',
  kind: 'generation',
  needs: ['store'],
  when: "a minion's latest policies were vetoed, didn't compile or timed out, however long ago",
  alert: 'PoliciesAreRejected',
  summary: 'Some @ keep their old policies.',
  remedy:
    'Run the `colonnade generation get` command that `health` shows for the minion. Fix its data or the hook that vetoed it, and then run `colonnade generation run`.',
} as const satisfies ProblemDefinition;

export const rejectedPoliciesCheck: HealthCheck = {
  name: 'rejected',
  part: 'hook-runner',
  defines: [REJECTED_PROBLEM],
  run: ({ fleet }) => fleet && checkRejectedMinionPolicies(fleet),
};

const FAILED_MINIONS_PROBLEM = {
  name: 'failed_minions',
  kind: 'service',
  needs: ['store'],
  limits: { failedMs: DAY_MS },
  when: "a [minion's last request](../pillars/minions.md#does-every-minion-have-its-current-pillar) or inventory was refused within {failedMs}. If it failed in an outage, or the data has changed since, this is only a warning to refresh the minion. The first `forbidden` for a new pillarenv counts as a typo, and is reported only if the minion asks for it again",
  alert: 'MinionsGotNoPillar',
  summary: 'Some minions got no pillar at their last request (@).',
  remedy:
    'Look up [the error code](../operate/troubleshooting.md#salt-shows-colonnade_) and fix its cause. Then run `salt MINION saltutil.refresh_pillar`.',
} as const satisfies ProblemDefinition;

const MERGES_PROBLEM = {
  name: 'merges',
  kind: 'service',
  needs: ['store'],
  when: "a minion's [merge failed](../pillars/effects.md#find-merges-that-fail) because of its data",
  alert: 'MergesFailOnData',
  summary: 'Some @ get no pillar because their merges fail.',
  remedy:
    "Find the value at fault with `colonnade health` and `colonnade explain MINION`. Correct it, and then refresh the minion's pillar.",
} as const satisfies ProblemDefinition;

export const failedMinionsCheck: HealthCheck = {
  name: 'failed_minions',
  part: 'masters',
  defines: [FAILED_MINIONS_PROBLEM, MERGES_PROBLEM],
  run: ({ fleet }) => fleet && checkFailedMinions(fleet),
};

export const MINION_STATES_PROBLEM = {
  name: 'minion_states',
  kind: 'service',
  needs: ['store'],
  limits: { overdueMs: 120_000, unreportedMs: 60_000 },
  when: "the states of minions are unknown, because changes have waited {overdueMs} for a generation to start, or hook-runner's reports have been missing for {unreportedMs}",
  alert: 'MinionStatesAreUnknown',
  summary: 'The states of @ are unknown.',
  remedy: "Read hook-runner's log. Once the cause is fixed, run `colonnade generation run`.",
} as const satisfies ProblemDefinition;

export const unknownMinionStatesCheck: HealthCheck = {
  name: 'minion_states',
  defines: [MINION_STATES_PROBLEM],
  run: ({ fleet }) => checkUnknownMinionStates(fleet?.gap),
};

/** A minion that doesn't ask again within this time is probably off or retired. */
const FAILURE_WINDOW_MS = FAILED_MINIONS_PROBLEM.limits.failedMs;
const UNREPORTED_MS = MINION_STATES_PROBLEM.limits.unreportedMs;
const MAX_LISTED_MINIONS = 5;
const MAX_DETAIL_CHARS = 3000;

async function checkRejectedMinionPolicies(fleet: FleetEvidence): Promise<HealthFinding[]> {
  const sample = await fleet.sample({ isRejected: true });
  const { count, rows } = sample;
  if (rows.length === 0) return [];
  const liveMasters = [...new Set(rows.map(({ master }) => master))].filter((id) =>
    fleet.liveMasters.includes(id),
  );
  const title =
    liveMasters.length > 0
      ? `The policies of ${formatQuantity(count, 'minion')} were rejected`
      : `${pluralize(count, 'One minion keeps its', `${count} minions keep their`)} old policies`;
  const liveWarnings = liveMasters.map(
    (id) =>
      ` The minions of ${id} still receive vetoed values, until you run "colonnade master set ${id} --serve generation".`,
  );
  const minionList = describeSample(
    sample,
    ({ rejectedGeneration: id }) => `(run "colonnade generation get ${id}" to see why)`,
    'rejected',
  );
  const detail = `The new ones were vetoed, did not compile or timed out for ${minionList}. Fix the cause, then run "colonnade generation run".${liveWarnings.join('')}`;
  return [
    {
      check: REJECTED_PROBLEM.name,
      about: 'minions',
      problem: { urgency: 'now', title, detail },
      symptoms: toMinionSymptoms(sample),
    },
  ];
}

const FAILURES = {
  data: {
    finding: { check: MERGES_PROBLEM.name, about: 'minions' },
    urgency: 'now',
    title: (minions: string) => `Merges fail for ${minions}`,
    advice: 'These minions got no pillar. Fix the cause, then refresh their pillars.',
  },
  refusal: {
    finding: { check: FAILED_MINIONS_PROBLEM.name, about: 'refused' },
    urgency: 'now',
    title: (minions: string) => `Requests are refused for ${minions}`,
    advice: 'These minions got no pillar. Fix the cause, then refresh their pillars.',
  },
  // An outage that continues is reported as urgent by its own check.
  passing: {
    finding: { check: FAILED_MINIONS_PROBLEM.name, about: 'to refresh' },
    urgency: 'soon',
    title: (minions: string) => `The last request of ${minions} failed`,
    advice: 'The cause may have passed, so refresh their pillars: "salt MINION saltutil.refresh_pillar".',
  },
} as const satisfies Record<MinionFailureKind, object>;

async function checkFailedMinions({
  sample,
  nowMs,
  masters,
  reports,
}: FleetEvidence): Promise<HealthFinding[]> {
  const sinceMs = nowMs - FAILURE_WINDOW_MS;
  const isAfterLastPillar = ({ master, failedAtMs = 0 }: MinionStateRow) =>
    failedAtMs > (reports[masters.indexOf(master)]?.servedAtMs ?? 0);
  const findings = MINION_FAILURE_KINDS.map(async (fault) => {
    const failed = await sample({ fault, sinceMs });
    const isLatestOutcome = failed.rows.some(isAfterLastPillar);
    return toFailureFindings(fault, failed).map((finding) => ({ ...finding, isLatestOutcome }));
  });
  return (await Promise.all(findings)).flat();
}

function toFailureFindings(fault: MinionFailureKind, sample: MinionSample): HealthFinding[] {
  if (sample.rows.length === 0) return [];
  const { finding, urgency, title, advice } = FAILURES[fault];
  const minionList = describeSample(
    sample,
    ({ pillarenv, reason = '' }) =>
      `${pillarenv === undefined ? '' : `(pillarenv ${pillarenv})`}: ${reason.replace(/\.$/u, '')}`,
    'failed',
  );
  const hasBadToken = sample.rows.some(({ code }) => code === 'unauthorized');
  const detail = `${minionList}. ${advice}${hasBadToken ? ` ${REPLACE_MASTER_TOKEN_ADVICE}` : ''}`;
  return [
    {
      ...finding,
      symptoms: fault === 'data' ? toMinionSymptoms(sample) : toMasterSymptoms(sample),
      problem: { urgency, title: title(formatQuantity(sample.count, 'minion')), detail },
    },
  ];
}

function toMinionSymptoms({ rows, count }: MinionSample) {
  return {
    failures: rows.map(({ master, id }) => minionEnv(id, master)),
    count,
    isSample: count > rows.length,
  };
}

function toMasterSymptoms({ rows, count }: MinionSample) {
  const failures = rows.map(({ master, code = '' }) => toMasterFailure(master, code));
  return { failures, isSample: count > rows.length };
}

/** Names the minions of a sample, grouped by their cause. */
function describeSample(
  { rows, count }: MinionSample,
  describeCause: (row: MinionStateRow) => string,
  state: MinionStateName,
) {
  const causes = Array.from(
    Map.groupBy(rows.slice(0, MAX_LISTED_MINIONS), describeCause),
    ([cause, group]) => {
      const names = group.map(({ master, id }) => `${master}/${id}`).join(', ');
      return cause.startsWith(':') ? names + cause : `${names} ${cause}`;
    },
  );
  const states = state === 'failed' ? state : 'rejected,failed';
  const moreHint = `; and ${count - MAX_LISTED_MINIONS} more, which "colonnade minion list --state ${states}" lists`;
  return clipText(causes.join('; '), MAX_DETAIL_CHARS) + (count > MAX_LISTED_MINIONS ? moreHint : '');
}

/** Other checks report a hook-runner that is down and a generation that failed. */
function checkUnknownMinionStates(gap: UnknownStatesReason | undefined): HealthFinding[] {
  const detail = explainGap(gap);
  if (detail === undefined) return [];
  const problem = { urgency: 'soon', title: 'The states of minions are unknown', detail } as const;
  return [{ check: MINION_STATES_PROBLEM.name, about: 'minions', problem }];
}

function explainGap(gap: UnknownStatesReason | undefined): string | undefined {
  if (gap?.kind === 'overdue')
    return `Changes have waited ${Math.round(gap.forMs / 1000)} s for a generation. Check hook-runner's log.`;
  if (gap?.kind === 'unreported' && gap.forMs > UNREPORTED_MS)
    return `hook-runner's reports don't reach pillar-api. Check that NATS has loaded this release's colonnade.conf, then run "colonnade generation run".`;
  return undefined;
}
