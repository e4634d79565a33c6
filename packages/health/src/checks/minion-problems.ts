import {
  clipText,
  formatQuantity,
  HEALTH_CHECKS,
  type HealthFinding,
  MINION_FAILURE_KINDS,
  type MinionFailureKind,
  type MinionStateName,
  pluralize,
  REPLACE_MASTER_TOKEN_ADVICE,
} from '@colonnade/contracts';
import type { EstateStore, MinionStateFilter, MinionStateRow } from '@colonnade/estate-store';
import { toIsoTime } from '../estate/view-fields.ts';
import type { MinionCountsByMaster } from '../minions/counts.ts';
import { recordMinionEvidence } from '../minions/states/record.ts';
import type { UnknownStatesReason } from '../minions/states/reliability.ts';
import { findMasterSilentSinceMs } from '../minions/states/silence.ts';
import { toDisplayState } from '../minions/states/view.ts';

type Fleet = Awaited<ReturnType<typeof readMinionStateSummary>>;

/** How many minions are affected, and the first few of them. */
type Sample = { count: number; rows: readonly MinionStateRow[] };

/** A minion that doesn't ask again within this time is probably off or retired. */
const FAILURE_WINDOW_MS = HEALTH_CHECKS.failed_minions.limits.failedMs;
const UNREPORTED_MS = HEALTH_CHECKS.minion_states.limits.unreportedMs;
const SAMPLE_ROWS = 20;
const MAX_LISTED_MINIONS = 5;
const MAX_DETAIL_CHARS = 3000;

/** Counts the minions in each state, from indexes alone. @throws ColonnadeError `unavailable` */
export async function readMinionStateSummary(
  store: EstateStore,
  { clock, counts: sizes }: MinionCountsByMaster,
  gap: UnknownStatesReason | undefined,
  nowMs = Date.now(),
) {
  const { incarnation, tick } = clock;
  const sample = (filter: MinionStateFilter) => readSample(store, incarnation, filter);
  const masters = [...sizes.keys()];
  const total = [...sizes.values()].reduce((sum, size) => sum + size, 0);
  const [reports, states] = await Promise.all([
    store.getMasterReports(incarnation, masters),
    countStates(store, incarnation, total, gap !== undefined),
  ]);
  for (const master of masters.filter(
    (_, index) => findMasterSilentSinceMs(reports[index], nowMs) !== undefined,
  )) {
    const count = await store.countMinionStates(incarnation, { state: 'current', master });
    const unconfirmedCount = Math.min(count, states.current);
    states.current -= unconfirmedCount;
    states.unknown += unconfirmedCount;
  }
  const servedMs = reports.reduce((last, report) => Math.max(last, report?.servedAtMs ?? 0), 0);
  // A master only seems silent if its mergers can't report that they have answered it.
  const canMergersReport =
    gap?.kind === 'older' ? !gap.services.includes('pillar-merger') : gap?.kind !== 'nats';
  const counts = { ...states, last_served_at: servedMs === 0 ? null : toIsoTime(servedMs) };
  return { nowMs, incarnation, tick, masters, sizes, reports, counts, gap, canMergersReport, sample };
}

async function countStates(store: EstateStore, incarnation: string, total: number, hasGap: boolean) {
  const counts: Record<MinionStateName, number> = {
    current: 0,
    behind: 0,
    failed: 0,
    rejected: 0,
    unknown: 0,
  };
  const knownStates = (['current', 'behind', 'failed', 'rejected'] as const).filter(
    (state) => toDisplayState(state, hasGap) === state,
  );
  const stateCounts = await Promise.all(
    knownStates.map((state) => store.countMinionStates(incarnation, { state })),
  );
  for (const [index, state] of knownStates.entries()) counts[state] = stateCounts[index] ?? 0;
  counts.unknown = Math.max(
    0,
    stateCounts.reduce((rest, count) => rest - count, total),
  );
  return counts;
}

async function readSample(
  store: EstateStore,
  incarnation: string,
  filter: MinionStateFilter,
): Promise<Sample> {
  const candidates = await store.findMinionStates(incarnation, filter, SAMPLE_ROWS);
  const minions = await Promise.all(candidates.map(({ master, id }) => store.getMinion(master, id)));
  const orphanedRows = candidates.filter((_, index) => minions[index] === undefined);
  if (orphanedRows.length > 0) await recordMinionEvidence(store, { doubted: orphanedRows });
  const rows = candidates.filter((row) => !orphanedRows.includes(row));
  return {
    rows,
    count: candidates.length < SAMPLE_ROWS ? rows.length : await store.countMinionStates(incarnation, filter),
  };
}

export async function checkRejectedMinionPolicies(fleet: Fleet): Promise<HealthFinding[]> {
  const sample = await fleet.sample({ isRejected: true });
  const { count, rows } = sample;
  if (rows.length === 0) return [];
  const title = `${pluralize(count, 'One minion keeps its', `${count} minions keep their`)} old policies`;
  const minionList = describeSample(
    sample,
    ({ rejectedGeneration: id }) => `(run "colonnade generation get ${id}" to see why)`,
    'rejected',
  );
  const detail = `The new ones were vetoed or did not compile for ${minionList}. Fix the cause, then run "colonnade generation run".`;
  return [{ check: 'rejected', about: 'minions', problem: { urgency: 'now', title, detail } }];
}

const FAILURES = {
  data: {
    finding: { check: 'merges', about: 'minions' },
    urgency: 'now',
    title: (minions: string) => `Merges fail for ${minions}`,
    advice: 'These minions got no pillar. Fix the cause, then refresh their pillars.',
  },
  refusal: {
    finding: { check: 'failed_minions', about: 'refused' },
    urgency: 'now',
    title: (minions: string) => `Requests are refused for ${minions}`,
    advice: 'These minions got no pillar. Fix the cause, then refresh their pillars.',
  },
  // An outage that continues is reported as urgent by its own check.
  passing: {
    finding: { check: 'failed_minions', about: 'to refresh' },
    urgency: 'soon',
    title: (minions: string) => `The last request of ${minions} failed`,
    advice: 'The cause may have passed, so refresh their pillars: "salt MINION saltutil.refresh_pillar".',
  },
} as const satisfies Record<MinionFailureKind, object>;

export async function checkFailedMinions({ sample, nowMs }: Fleet): Promise<HealthFinding[]> {
  const sinceMs = nowMs - FAILURE_WINDOW_MS;
  const findings = MINION_FAILURE_KINDS.map(async (fault) =>
    toFailureFindings(fault, await sample({ fault, sinceMs })),
  );
  return (await Promise.all(findings)).flat();
}

function toFailureFindings(fault: MinionFailureKind, sample: Sample): HealthFinding[] {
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
  return [{ ...finding, problem: { urgency, title: title(formatQuantity(sample.count, 'minion')), detail } }];
}

/** Names the minions of a sample, grouped by their cause. */
function describeSample(
  { rows, count }: Sample,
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
export function checkUnknownMinionStates(gap: UnknownStatesReason | undefined): HealthFinding[] {
  const detail = explainGap(gap);
  if (detail === undefined) return [];
  const problem = { urgency: 'soon', title: 'The states of minions are unknown', detail } as const;
  return [{ check: 'minion_states', about: 'minions', problem }];
}

function explainGap(gap: UnknownStatesReason | undefined): string | undefined {
  if (gap?.kind === 'nats')
    return `NATS refuses their reports, so failed merges go unnoticed too. Load this release's colonnade.conf with "nats-server --signal reload", or run "colonnade deploy apply". No restart is needed.`;
  if (gap?.kind === 'role')
    return `pillar-api's MongoDB role doesn't cover colonnade_minion_states and colonnade_reports, so failed merges go unnoticed too. Run the commands that "node lib/provision.cjs mongo-roles DATABASE" prints, with updateRole instead of createRole. No restart is needed.`;
  if (gap?.kind === 'older')
    return `An earlier release of ${gap.services.join(' and ')} is running, which doesn't report them. Finish the upgrade.`;
  if (gap?.kind === 'overdue')
    return `Changes have waited ${Math.round(gap.forMs / 1000)} s for a generation. Check hook-runner's log.`;
  if (gap?.kind === 'unreported' && gap.forMs > UNREPORTED_MS)
    return `hook-runner's reports don't reach pillar-api. Check that NATS has loaded this release's colonnade.conf, then run "colonnade generation run".`;
  return undefined;
}
