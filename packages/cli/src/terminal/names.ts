import type { Api } from '@colonnade/api-client';
import { LIMITS } from '@colonnade/contracts';
import type { Command } from '../command.ts';

type Named = { items: readonly { id?: string; name?: string }[] };

const SYNONYMS: Readonly<Record<string, string>> = { parent: 'collection', to: 'master' };

/** The kind of thing that an argument or option names, as its group of commands is called: `collection`. */
export function kindOf({ path, args }: Command, field: string): string {
  if (field === 'id' && ['minion', 'inventory'].includes(path[0] ?? '')) return 'minion';
  const isOwn = Object.keys(args)[0] === field && ['id', 'name'].includes(field);
  if (isOwn) return path[1] === 'create' ? '' : (path[0] ?? '');
  if (field === 'to' && !(field in args)) return '';
  return SYNONYMS[field] ?? field.replace(/^to-/u, '');
}

/**
 * One page of the names of a kind. Every kind with a plain command `KIND list` has them. Empty if the API cannot tell.
 * @param near narrows the long lists, of pillars and minions: how the name begins, and the master
 */
export async function namesOf(
  api: () => Api,
  commands: readonly Command[],
  kind: string,
  near: { start: string; master?: string | undefined },
): Promise<string[]> {
  const start = near.start || undefined;
  const limit = LIMITS.pageRows;
  const ask = async (): Promise<Named | undefined> => {
    if (kind === 'pillar')
      return api().call('POST /pillars/search', { body: { name_prefix: start, limit: BigInt(limit) } });
    if (kind === 'minion')
      return api().call('GET /minions', {
        query: { master: near.master, search: start, limit: String(limit) },
      });
    const list = commands.find(({ path }) => path.join(' ') === `${kind} list`);
    if (list?.calls === undefined || !/^GET [^:]+$/u.test(list.calls)) return undefined;
    return (await api().call(list.calls, {
      query: list.options.limit ? { limit: String(limit) } : {},
    })) as Named;
  };
  const answer = await ask().catch(() => undefined);
  const names = (answer?.items ?? []).flatMap(({ id, name }) => id ?? name ?? []);
  return [...new Set(names)].sort();
}
