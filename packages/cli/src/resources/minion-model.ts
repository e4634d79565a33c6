import type { Api } from '@colonnade/api-client';
import { LIMITS, minionEnv } from '@colonnade/contracts';
import { isGeneratedName } from '@colonnade/value/outline';

/**
 * Reads the memberships that `minion add --like` copies, with warnings about the ways in which a copy can differ from
 * what the minion needs.
 * @throws ColonnadeError `not_found`
 */
export async function readModel(api: Api, master: string, id: string) {
  const { collections } = await api.call('GET /masters/:master/minions/:id', { params: { master, id } });
  const ruled: string[] = [];
  for (const one of collections)
    if ((await api.call('GET /collections/:id', { params: { id: one } })).rule !== undefined) ruled.push(one);
  const body = { scopes: [minionEnv(id, master)], limit: BigInt(LIMITS.pageRows) };
  const { items } = await api.call('POST /pillars/search', { body });
  const own = items.map(({ name }) => name).filter((name) => !isGeneratedName(name));
  const doubts = [
    [
      `${id} also has pillars of its own, which are not copied (set any that are needed with "colonnade pillar create")`,
      own.sort(),
    ],
    ['these collections are copied even if a minion does not match their rules', ruled],
  ] as const;
  const warnings = doubts.flatMap(([what, names]) =>
    names.length > 0 ? `${what}: ${names.join(', ')}` : [],
  );
  return { collections, warnings };
}
