// Reads what belongs to a secret that a pillar tree looks up: its name's other values, and its users.
import { findSecretValues, toLookup } from '@colonnade/api-client/lookups';
import { callApi } from './client.ts';
import { readPages, useLoad } from './load.ts';
import type { PillarVersionView } from './pillars.ts';

/** Loads the values of the same name in every scope. Any other pillar has none. */
export function useOtherValues(pillar: Pick<PillarVersionView, 'name' | 'hidden'> & { pid: string }) {
  const name = toLookup(pillar)?.name;
  return useLoad(
    async (signal) => {
      if (name === undefined) return [];
      const values = await findSecretValues(name, (name_prefix) =>
        readPages((cursor) => callApi('POST /pillars/search', { body: { name_prefix, cursor }, signal })),
      );
      return values.filter(({ pid }) => pid !== pillar.pid);
    },
    [pillar.pid, name],
  );
}

export function useAudience(pid: string) {
  return useLoad(
    async (signal) =>
      (await callApi('GET /pillars/:pid/reach', { params: { pid }, query: { limit: '1' }, signal })).lookup,
    [pid],
  );
}
