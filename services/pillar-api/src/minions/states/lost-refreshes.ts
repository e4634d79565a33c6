import type { Bus } from '@colonnade/bus';
import { ColonnadeError, hooksGeneration, isFromFuture, startCall } from '@colonnade/contracts';
import { type EstateStore, findLacking, type MinionStateRow } from '@colonnade/estate-store';

type Ask = { incarnation: string; master: string; after?: string | undefined; beforeMs: number };

/**
 * Returns a page of the minions that still lack a generation from before `beforeMs`, although Salt should have
 * refreshed them. An empty page can still have a `next`.
 */
export type FindLostRefreshes = (ask: Ask) => Promise<{ rows: MinionStateRow[]; next: string | undefined }>;

const PAGE_ROWS = 1000;
/** A generation's details are large, so one call asks for only this many, and leaves the rest for later ones. */
const LOOKUPS = 10;
const GENERATIONS_KEPT = 10_000;
const BUDGET_MS = 2000;

export function watchRefreshes({
  store,
  bus,
}: {
  store: Pick<EstateStore, 'findMinionStates'>;
  bus: Pick<Bus, 'request'>;
}): FindLostRefreshes {
  /** Whether each generation's hook queued all of its minions. If not, the operator decides when they change. */
  const wasAsked = new Map<string, boolean>();

  async function lookUp(id: string): Promise<void> {
    try {
      const found = await bus.request(hooksGeneration, { id, check_queue: true }, startCall(BUDGET_MS));
      if (found.refresh !== 'waiting') wasAsked.set(id, found.is_fully_queued === true);
    } catch (thrown) {
      if (!(thrown instanceof ColonnadeError)) throw thrown;
      // A long generation is not found while it runs, and an old one once it has been removed.
      if (thrown.code === 'not_found' && Date.now() - Date.parse(id) > 86_400_000) wasAsked.set(id, false);
      // Up to 0.5.0, hook-runner refuses the question and doesn't record which minions were queued.
      else if (thrown.code === 'bad_request') wasAsked.set(id, false);
      // An absent hook-runner has its own health check, and the next call asks again.
      else if (thrown.code !== 'not_found' && !thrown.retryable) throw thrown;
    }
  }

  return async ({ incarnation, master, after, beforeMs }) => {
    const filter = { state: 'behind', master, id: { above: after } } as const;
    const page = await store.findMinionStates(incarnation, filter, PAGE_ROWS);
    // A generation's ID is the time at which it began.
    const isOld = (beganMs: number): boolean => beganMs < beforeMs || isFromFuture(beganMs);
    const overdue = page.filter((row) => row.goneAtMs === undefined && isOld(Date.parse(lacking(row))));
    if (wasAsked.size > GENERATIONS_KEPT) wasAsked.clear();
    const unknown = [...new Set(overdue.map(lacking))].filter((id) => !wasAsked.has(id));
    await Promise.all(unknown.sort().slice(-LOOKUPS).map(lookUp));
    return { rows: overdue.filter((row) => wasAsked.get(lacking(row))), next: page[PAGE_ROWS - 1]?.id };
  };
}

const lacking = (row: MinionStateRow): string => findLacking(row) ?? '';
