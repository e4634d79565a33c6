import { formatQuantity } from '@colonnade/contracts/plural';
import { callApi } from '../../api/client.ts';
import type { MinionPillarChange } from './rows.ts';

const MAX_CHANGES_SHOWN = '200';

type ShownLookups = 'used' | 'all';
/** `gap` explains any changes that are missing because of the limit or an error. */
type RecentChanges = { changes: MinionPillarChange[]; gap?: string };

/** Reads a minion's changes of the last `spanMs` milliseconds, newest first. */
export async function readRecentChanges(
  params: { master: string; id: string },
  spanMs: number,
  shownLookups: ShownLookups,
  signal: AbortSignal,
): Promise<RecentChanges> {
  const query = { since: new Date(Date.now() - spanMs).toISOString(), limit: MAX_CHANGES_SHOWN };
  const read = (lookups: ShownLookups) =>
    callApi('GET /masters/:master/minions/:id/changes', { params, query: { ...query, lookups }, signal });
  try {
    const page = await read(shownLookups);
    if (!page.next_cursor) return { changes: page.items };
    // Unused lookup secrets may have filled the page.
    const used = shownLookups === 'used' ? page : await read('used');
    const byVersion = new Map(
      [...page.items, ...used.items].map((change) => [`${change.pid} ${change.clock}`, change]),
    );
    return {
      changes: [...byVersion.values()].sort((a, b) => b.clock - a.clock),
      gap: used.next_cursor
        ? `Only the last ${formatQuantity(used.items.length, 'change is', 'changes are')} marked.`
        : 'Only the latest changes to unused lookup secrets are marked.',
    };
  } catch (error) {
    return { changes: [], gap: `Recent changes are not marked: ${(error as Error).message}.` };
  }
}
