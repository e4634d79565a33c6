// Expired sign-ins are not kept and bearer tokens never are, so only the audit log may know a user.
import type { Bus } from '@colonnade/bus';
import { type CallContext, withNewDeadline } from '@colonnade/contracts';
import { searchAudit } from './search.ts';

const SEARCH_MS = 2000;

/** Returns the users who have a recent record. It only helps to check a name, so it gives up if the log is slow or absent. */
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

/** Returns how a recent record spells this user's name, in any letter case. It gives up like `findAuditedUsers`. */
export async function findAuditedSpelling(
  bus: Pick<Bus, 'request'>,
  user: string,
  call: CallContext,
): Promise<string | undefined> {
  const query = { user, any_case: true, limit: 1 };
  const page = await searchAudit(bus, query, withNewDeadline(SEARCH_MS, call)).catch(() => undefined);
  return page?.items.find((item) => item.user.toLowerCase() === user.toLowerCase())?.user;
}
