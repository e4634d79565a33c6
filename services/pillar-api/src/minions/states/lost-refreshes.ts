import type { Bus } from '@colonnade/bus';
import { ColonnadeError, DAY_MS, hooksGetGeneration, isFromFuture, startCall } from '@colonnade/contracts';
import { type EstateStore, findUnservedGeneration, type MinionStateRow } from '@colonnade/estate-store';

type LostRefreshQuery = { incarnation: string; master: string; after?: string | undefined; beforeMs: number };

/**
 * Returns a page of the minions that still lack a generation from before `beforeMs`, although Salt should have
 * refreshed them. An empty page can still have a `next`.
 */
export type FindLostRefreshes = (
  query: LostRefreshQuery,
) => Promise<{ rows: MinionStateRow[]; next: string | undefined }>;

const PAGE_ROWS = 1000;
/** A generation's details are large, so one call asks for only this many, and leaves the rest for later ones. */
const MAX_LOOKUPS = 10;
const MAX_CACHED_GENERATIONS = 10_000;
const BUDGET_MS = 2000;

export function createLostRefreshFinder({
  store,
  bus,
}: {
  store: Pick<EstateStore, 'findMinionStates'>;
  bus: Pick<Bus, 'request'>;
}): FindLostRefreshes {
  /** Whether each generation's hook queued all of its minions. If not, the operator decides when they change. */
  const wasFullyQueued = new Map<string, boolean>();

  async function lookUp(id: string): Promise<void> {
    try {
      const generation = await bus.request(
        hooksGetGeneration,
        { id, check_queue: true },
        startCall(BUDGET_MS),
      );
      if (generation.refresh !== 'waiting') wasFullyQueued.set(id, generation.is_fully_queued === true);
    } catch (error) {
      if (!(error instanceof ColonnadeError)) throw error;
      // A long generation is not found while it runs, and an old one once it has been removed.
      if (error.code === 'not_found' && Date.now() - Date.parse(id) > DAY_MS) wasFullyQueued.set(id, false);
      // An absent hook-runner has its own health check, and the next call asks again.
      else if (error.code !== 'not_found' && !error.retryable) throw error;
    }
  }

  return async ({ incarnation, master, after, beforeMs }) => {
    const filter = { state: 'behind', master, id: { above: after } } as const;
    const page = await store.findMinionStates(incarnation, filter, PAGE_ROWS);
    // A generation's ID is the time at which it began.
    const isOld = (startedMs: number): boolean => startedMs < beforeMs || isFromFuture(startedMs);
    const overdue = page.filter(
      (row) => row.goneAtMs === undefined && isOld(Date.parse(getMissingGeneration(row))),
    );
    if (wasFullyQueued.size > MAX_CACHED_GENERATIONS) wasFullyQueued.clear();
    const unknown = [...new Set(overdue.map(getMissingGeneration))].filter((id) => !wasFullyQueued.has(id));
    await Promise.all(unknown.sort().slice(-MAX_LOOKUPS).map(lookUp));
    return {
      rows: overdue.filter((row) => wasFullyQueued.get(getMissingGeneration(row))),
      next: page[PAGE_ROWS - 1]?.id,
    };
  };
}

const getMissingGeneration = (row: MinionStateRow): string => findUnservedGeneration(row) ?? '';
