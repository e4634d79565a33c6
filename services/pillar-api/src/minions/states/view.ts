import { LIMITS, type MinionStateName, type MinionStatus, toIsoTime } from '@colonnade/contracts';
import {
  findUnservedGeneration,
  isSaltKeyUnlisted,
  type MasterReportRow,
  type MinionFilter,
  type MinionRecord,
  type MinionStateRow,
  type Page,
  parseMasterHosts,
} from '@colonnade/estate-store';
import type { ExtendedDateGuard } from '@colonnade/service-kit/date-guard';
import type { Estate } from '../../estate/estate.ts';
import type { StateReliabilityMonitor } from './reliability.ts';
import { findMasterSilentSinceMs, getLastMasterContactMs } from './silence.ts';

export type MinionStatusDeps = {
  estate: Pick<Estate, 'store' | 'incarnation'>;
  evidence: Pick<StateReliabilityMonitor, 'gap'>;
  config: { masterSilenceS: number };
};
export type MinionWithStatus = MinionRecord & { status: MinionStatus; unseenSinceMs: number | undefined };

/** The query parameters that select minions by their status. */
export type StatusQuery = {
  [Name in 'state' | 'gone' | 'gone_s' | 'rekeyed' | 'unseen_s']?: string | undefined;
};

/** Caps the pages scanned for one response, in case few minions are in the wanted states. */
const MAX_PAGES = 40;
/** A minion that has never asked is just new for this long, so its view doesn't call it unseen. */
const NEW_MINION_GRACE_MS = 3_600_000;

/** Bad news needs no further evidence, but `current` and `behind` hold only if no report is missing. */
export function toDisplayState(state: MinionStateName, hasGap: boolean): MinionStateName {
  return hasGap && (state === 'current' || state === 'behind') ? 'unknown' : state;
}

export async function addMinionStatus(
  { estate, evidence, config }: MinionStatusDeps,
  minions: readonly MinionRecord[],
): Promise<MinionWithStatus[]> {
  const incarnation = await estate.incarnation();
  const ids = [...new Set(minions.map(({ master }) => master))];
  const [rows, reports] = await Promise.all([
    estate.store.getMinionStates(incarnation, minions),
    estate.store.getMasterReports(incarnation, ids),
  ]);
  const masters = new Map(
    ids.map((id, index) => [id, getMasterActivity(reports[index], config.masterSilenceS)]),
  );
  const hasGap = evidence.gap() !== undefined;
  return minions.map((minion, index) => {
    const master = masters.get(minion.master);
    const status = { ...toStatusView(rows[index], hasGap), ...toLifecycleFields(rows[index], master) };
    if (master?.hasStopped && status.state === 'current') status.state = 'unknown';
    const { askedAtMs, knownAtMs } = rows[index] ?? {};
    const unseenSinceMs = askedAtMs ?? knownAtMs ?? master?.seenAtMs;
    if (
      unseenSinceMs !== undefined &&
      (askedAtMs !== undefined || Date.now() - unseenSinceMs > NEW_MINION_GRACE_MS)
    )
      status.unseen_since = toIsoTime(unseenSinceMs);
    return { ...minion, status, unseenSinceMs };
  });
}

/** A master that has never reported may just be idle, so its silence doesn't change its minions' states. */
function getMasterActivity(report: MasterReportRow | undefined, silenceS: number) {
  if (report === undefined) return undefined;
  const nowMs = Date.now();
  const lastContactMs = getLastMasterContactMs(report);
  const hasStopped = findMasterSilentSinceMs(report, nowMs) !== undefined;
  const isIdle = silenceS > 0 && nowMs - lastContactMs > 1000 * silenceS;
  return {
    hasStopped,
    hosts: parseMasterHosts(report).hosts,
    seenAtMs: report.seenAtMs,
    silentSinceMs: hasStopped || isIdle ? lastContactMs : undefined,
  };
}

function toLifecycleFields(
  row: MinionStateRow | undefined,
  master: ReturnType<typeof getMasterActivity>,
): Omit<MinionStatus, 'state'> {
  return {
    ...(row?.goneAtMs !== undefined && { key_gone_since: toIsoTime(row.goneAtMs) }),
    ...(row && master && isSaltKeyUnlisted(row, master.hosts) && { key_unlisted: true }),
    ...(row?.rekeyedAtMs !== undefined && { key_changed_at: toIsoTime(row.rekeyedAtMs) }),
    ...(master?.silentSinceMs !== undefined && { master_silent_since: toIsoTime(master.silentSinceMs) }),
  };
}

function buildStatusFilters({ state, gone, gone_s, rekeyed, unseen_s }: StatusQuery, nowMs: number) {
  const filters: ((status: MinionStatus, unseenSinceMs: number) => boolean)[] = [];
  if (state !== undefined) filters.push((status) => state.split(',').includes(status.state));
  if (gone !== undefined) filters.push((status) => String('key_gone_since' in status) === gone);
  if (gone_s !== undefined)
    filters.push((status) => nowMs - Date.parse(status.key_gone_since ?? '') >= 1000 * Number(gone_s));
  if (rekeyed !== undefined) filters.push((status) => String('key_changed_at' in status) === rekeyed);
  if (unseen_s !== undefined)
    filters.push((_, unseenSinceMs) => nowMs - unseenSinceMs >= 1000 * Number(unseen_s));
  return filters;
}

export function matchesStatus(minion: MinionWithStatus, query: StatusQuery, nowMs: number): boolean {
  const { status, unseenSinceMs = nowMs } = minion;
  return buildStatusFilters(query, nowMs).every((accepts) => accepts(status, unseenSinceMs));
}

/** Lists the minions whose status matches `query`. A short or empty page is not necessarily the last. */
export async function listMinionsWithStatus(
  deps: MinionStatusDeps & { dateGuard: ExtendedDateGuard },
  { query, ...filter }: MinionFilter & { query: StatusQuery },
  { after, limit }: { after: string | undefined; limit: number },
  listMinions: Estate['store']['listMinions'] = (...request) => deps.estate.store.listMinions(...request),
): Promise<Page<MinionWithStatus>> {
  const nowMs = deps.dateGuard.earliestNowMs();
  const filters = buildStatusFilters(query, nowMs);
  const matches: MinionWithStatus[] = [];
  let next = after;
  for (let pages = 0; pages < MAX_PAGES; pages++) {
    const page = await listMinions(filter, {
      after: next,
      limit: filters.length === 0 ? limit : LIMITS.pageRows,
    });
    const rows = await addMinionStatus(deps, page.rows);
    if (filters.length === 0) return { rows, next: page.next };
    matches.push(...rows.filter((minion) => matchesStatus(minion, query, nowMs)));
    const last = matches[limit - 1];
    if (last !== undefined && matches.length > limit)
      return { rows: matches.slice(0, limit), next: `${last.master}/${last.id}` };
    next = page.next;
    if (next === undefined || last !== undefined) break;
  }
  return { rows: matches, next };
}

/** A cause can name any pillar of the merge, which a scoped role may not be allowed to see. */
export function redactErrorCause(status: MinionStatus): MinionStatus {
  if (status.error === undefined) return status;
  const message = 'only a role for the whole estate can see the cause';
  return { ...status, error: { code: status.error.code, message } };
}

function toStatusView(row: MinionStateRow | undefined, hasGap: boolean): MinionStatus {
  if (row === undefined) return { state: 'unknown' };
  const { askedAtMs, servedAtMs, pillarenv, code, reason = '', rejectedGeneration } = row;
  const missingGeneration = findUnservedGeneration(row);
  return {
    state: toDisplayState(row.state, hasGap),
    ...(askedAtMs !== undefined && { last_request_at: toIsoTime(askedAtMs) }),
    ...(pillarenv !== undefined && { last_pillarenv: pillarenv }),
    ...(servedAtMs !== undefined && { last_served_at: toIsoTime(servedAtMs) }),
    ...(code !== undefined && { error: { code, message: reason } }),
    ...(missingGeneration !== undefined && { lacks_generation: missingGeneration }),
    ...(rejectedGeneration !== undefined && { rejected_by_generation: rejectedGeneration }),
  };
}
