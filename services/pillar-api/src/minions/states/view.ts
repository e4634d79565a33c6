import { setImmediate as yieldTurn } from 'node:timers/promises';
import { LIMITS, type MinionStateName, type MinionStatus } from '@colonnade/contracts';
import {
  findLacking,
  type MinionFilter,
  type MinionRecord,
  type MinionStateRow,
  type Page,
} from '@colonnade/estate-store';
import type { Estate } from '../../estate/estate.ts';
import { viewTime } from '../../estate/view-fields.ts';
import type { StateEvidence } from './evidence.ts';

export type StatusParts = {
  estate: Pick<Estate, 'store' | 'incarnation'>;
  evidence: Pick<StateEvidence, 'gap'>;
};
export type WithStatus = MinionRecord & { status: MinionStatus };

/** Caps the pages scanned for one response, in case few minions are in the wanted states. */
const PAGES = 40;

/** Bad news needs no further evidence, but `current` and `behind` hold only if no report is missing. */
export function shownState(state: MinionStateName, hasGap: boolean): MinionStateName {
  return hasGap && (state === 'current' || state === 'behind') ? 'unknown' : state;
}

export async function addStatus(
  { estate, evidence }: StatusParts,
  minions: readonly MinionRecord[],
): Promise<WithStatus[]> {
  const rows = await estate.store.getMinionStates(await estate.incarnation(), minions);
  const hasGap = evidence.gap() !== undefined;
  return minions.map((minion, index) => ({ ...minion, status: viewStatus(rows[index], hasGap) }));
}

/** Lists the minions that are in one of `states`, or all. A short or empty page is not necessarily the last. */
export async function listWithStatus(
  parts: StatusParts,
  { states, ...filter }: MinionFilter & { states: readonly string[] | undefined },
  { after, limit }: { after: string | undefined; limit: number },
): Promise<Page<WithStatus>> {
  const found: WithStatus[] = [];
  let next = after;
  for (let pages = 0; pages < PAGES; pages++) {
    const page = await parts.estate.store.listMinions(filter, {
      after: next,
      limit: states === undefined ? limit : LIMITS.pageRows,
    });
    const rows = await addStatus(parts, page.rows);
    if (states === undefined) return { rows, next: page.next };
    found.push(...rows.filter(({ status }) => states.includes(status.state)));
    const last = found[limit - 1];
    if (last !== undefined && found.length > limit)
      return { rows: found.slice(0, limit), next: `${last.master}/${last.id}` };
    next = page.next;
    if (next === undefined || last !== undefined) break;
    // SQLite reads on this thread, so let other requests run.
    await yieldTurn();
  }
  return { rows: found, next };
}

/** A cause can name any pillar of the merge, which a scoped role may not be allowed to see. */
export function withoutCause(status: MinionStatus): MinionStatus {
  if (status.error === undefined) return status;
  const message = 'only a role for the whole estate can see the cause';
  return { ...status, error: { code: status.error.code, message } };
}

function viewStatus(row: MinionStateRow | undefined, hasGap: boolean): MinionStatus {
  if (row === undefined) return { state: 'unknown' };
  const { askedAtMs, servedAtMs, pillarenv, code, reason = '', rejectedGeneration } = row;
  const lacking = findLacking(row);
  return {
    state: shownState(row.state, hasGap),
    ...(askedAtMs !== undefined && { last_request_at: viewTime(askedAtMs) }),
    ...(pillarenv !== undefined && { last_pillarenv: pillarenv }),
    ...(servedAtMs !== undefined && { last_served_at: viewTime(servedAtMs) }),
    ...(code !== undefined && { error: { code, message: reason } }),
    ...(lacking !== undefined && { lacks_generation: lacking }),
    ...(rejectedGeneration !== undefined && { rejected_by_generation: rejectedGeneration }),
  };
}
