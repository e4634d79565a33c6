import type { ApiClient } from '@colonnade/embedded';
import { createEstateWriter } from '@colonnade/test-support/stack';

export const SITES = ['ber', 'ams', 'par'];

export const getSiteSecret = (site: string) => `the key of ${site}`;

/**
 * Gives each site a collection with a rule on the grain `site`, the secret `vpn` and a plain `release`.
 * @returns the pid of each site's `release`
 */
export async function createSites(api: ApiClient): Promise<Map<string, string>> {
  const estate = createEstateWriter(api);
  const pids = new Map<string, string>();
  for (const site of SITES) {
    await estate.collection(site);
    const rule = { field: 'properties.grains.site', op: 'eq', value: site };
    await api.call('PUT', `/collections/${site}/rule`, rule, { 'if-match': '*' });
    const target = { tgt_type: 'collection', collection_id: site };
    await estate.pillar(target, 'vpn', getSiteSecret(site), true);
    pids.set(site, (await estate.pillar(target, 'release', 'first')).pid);
  }
  return pids;
}
