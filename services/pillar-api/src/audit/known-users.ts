// Expired sign-ins are not kept and bearer tokens never are, so only the audit log may know a user.
import type { Bus } from '@colonnade/bus';
import { type CallContext, withNewDeadline } from '@colonnade/contracts';
import { searchAudit } from './search.ts';

const SEARCH_MS = 2000;

/** Returns the users who have a recent record. It serves only warnings, so it gives up if the log is slow or absent. */
export async function findAuditedUsers(
  bus: Pick<Bus, 'request'>,
  users: readonly string[],
  call: CallContext,
): Promise<Set<string>> {
  const search = withNewDeadline(SEARCH_MS, call);
  const found = new Set<string>();
  for (const user of users) {
    const page = await searchAudit(bus, { user, limit: 1 }, search).catch(() => undefined);
    if (page === undefined) break;
    if (page.items.length > 0) found.add(user);
  }
  return found;
}
