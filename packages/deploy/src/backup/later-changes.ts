import { formatQuantity, formatShortList } from '@colonnade/contracts';
import type { Installation } from '../installation.ts';
import { callApi } from '../servers/http.ts';

/** A restore must not wait long for the installation that it replaces. */
const MAX_PAGES = 10;
const MAX_LISTED_SECRETS = 10;

type EventPage = {
  items: { event: { data: { pid?: string; name: string; is_secret?: boolean } } }[];
  next_cursor: string | null;
};

/**
 * Asks a running installation which pillars have changed since a time. Its events expire, so the answer is a lower
 * bound, and finding none proves nothing.
 * @throws ColonnadeError from the API
 */
export async function describeLaterChanges(
  site: Installation,
  apiUrl: string,
  since: string,
): Promise<string | undefined> {
  const changes: EventPage['items'][number]['event']['data'][] = [];
  const query = new URLSearchParams({ match: 'pillar.*', since });
  for (let pages = 0; pages < MAX_PAGES; pages += 1) {
    const { items, next_cursor: cursor } = await callApi<EventPage>(site, `${apiUrl}/events?${query}`);
    changes.push(...items.map(({ event }) => event.data).filter(({ pid }) => pid !== undefined));
    if (cursor === null) break;
    query.set('cursor', cursor);
  }
  if (changes.length === 0) return undefined;
  const secrets = new Map(changes.filter(({ is_secret }) => is_secret).map(({ pid, name }) => [pid, name]));
  const names = formatShortList([...new Set(secrets.values())], MAX_LISTED_SECRETS);
  const secretsText =
    secrets.size > 0 ? `, which include ${formatQuantity(secrets.size, 'secret')}: ${names}` : '';
  return `Since the backup, ${apiUrl} has had at least ${formatQuantity(changes.length, 'change')} to pillars${secretsText}`;
}
