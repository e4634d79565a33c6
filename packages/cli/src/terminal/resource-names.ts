import type { TypedApiClient } from '@colonnade/api-client';
import { getLookupName, LIMITS, LOOKUP_PILLAR_PREFIX } from '@colonnade/contracts';
import type { Command } from '../command.ts';

type NamedItemsPage = { items: readonly { id?: string; name?: string }[] };

const SYNONYMS: Readonly<Record<string, string>> = { parent: 'collection', to: 'master' };

/**
 * Returns the kind of object that an argument or option refers to, named like its command group, such as `collection`.
 */
export function getArgumentResourceKind({ path, args }: Command, field: string): string {
  if (field === 'id' && ['minion', 'inventory'].includes(path[0] ?? '')) return 'minion';
  const isCommandSubject = Object.keys(args)[0] === field && ['id', 'name'].includes(field);
  if (isCommandSubject) return path[1] === 'create' ? '' : (path[0] ?? '');
  if (field === 'to' && !(field in args)) return '';
  return SYNONYMS[field] ?? field.replace(/^to-/u, '');
}

/**
 * Fetches one page of names for any kind that has a simple `KIND list` command. Returns an empty list if the request
 * fails.
 * @param filter narrows the long pillar and minion lists by name prefix and master
 */
export async function fetchResourceNames(
  api: () => TypedApiClient,
  commands: readonly Command[],
  kind: string,
  filter: { prefix: string; master?: string | undefined },
): Promise<string[]> {
  const prefix = filter.prefix || undefined;
  const limit = LIMITS.pageRows;
  const fetchPage = async (): Promise<NamedItemsPage | undefined> => {
    if (kind === 'pillar')
      return api().call('POST /pillars/search', { body: { name_prefix: prefix, limit: BigInt(limit) } });
    if (kind === 'secret') {
      const body = { name_prefix: LOOKUP_PILLAR_PREFIX + filter.prefix, limit: BigInt(limit) };
      const { items } = await api().call('POST /pillars/search', { body });
      return { items: items.map(({ name }) => ({ name: getLookupName(name) })) };
    }
    if (kind === 'minion')
      return api().call('GET /minions', {
        query: { master: filter.master, search: prefix, limit: String(limit) },
      });
    const list = commands.find(({ path }) => path.join(' ') === `${kind} list`);
    if (typeof list?.calls !== 'string' || !/^GET [^:]+$/u.test(list.calls)) return undefined;
    return (await api().call(list.calls, {
      query: list.options.limit ? { limit: String(limit) } : {},
    })) as NamedItemsPage;
  };
  const page = await fetchPage().catch(() => undefined);
  const names = (page?.items ?? []).flatMap(({ id, name }) => id ?? name ?? []);
  return [...new Set(names)].sort();
}
