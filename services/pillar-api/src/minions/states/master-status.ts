import type { MasterStatus, StatusReply } from '@colonnade/contracts';
import type { Clock, EstateStore } from '@colonnade/estate-store';
import type { FindLostRefreshes } from './lost-refreshes.ts';
import { findNewFailures } from './reported-failures.ts';

/** A minion that is still behind after this long has probably missed its refresh. */
const REFRESH_LOST_AFTER_MS = 600_000;
/** Keeps the transaction small when a page's range has many more minions than keys. */
const MAX_COMPARED_MINIONS = 1000;

/** Stores one message of a master's report, and returns the reply. @throws ColonnadeError `unavailable` */
export async function handleMasterStatus(
  { store, findLost }: { store: EstateStore; findLost: FindLostRefreshes },
  status: MasterStatus,
  clock: Clock,
): Promise<StatusReply> {
  const { master, summary, keys: page } = status;
  const { incarnation } = clock;
  const nowMs = Date.now();
  const cutoffId =
    page &&
    (await store.findNthMinion(master, { above: page.after, below: page.up_to }, MAX_COMPARED_MINIONS));
  const keys = page && { ...page, up_to: cutoffId ?? page.up_to };
  const outcomes = await findNewFailures(store, incarnation, status);
  await store.recordMinionEvidence({ clock, nowMs, outcomes, status: { ...status, keys } });
  const reply = cutoffId === undefined ? {} : { keys_up_to: cutoffId };
  if (summary === undefined) return reply;
  const { rows, next } = await findLost({
    incarnation,
    master,
    after: summary.behind_after,
    beforeMs: nowMs - REFRESH_LOST_AFTER_MS,
  });
  return {
    ...reply,
    accepts: ['setup'],
    behind: rows.map(({ id }) => id),
    ...(next !== undefined && { behind_after: next }),
  };
}
