// Finds the masters whose minions will get only what the hooks have accepted, once the upgrade is done.
import { hasVetoHook } from '../hosts/hooks.ts';
import type { InstalledInstance } from '../hosts/installed.ts';
import type { Installation } from '../installation.ts';
import { fetchAllPages } from '../servers/http.ts';
import { signInToRunningRelease } from './checks.ts';

/** `unknown` means that there is such a hook, but the API didn't list the masters. */
export type GatedMasters = readonly string[] | 'unknown';

type Master = { id: string; serve?: string };

export async function findNewlyGatedMasters(
  site: Installation,
  installed: readonly InstalledInstance[],
  fetchMasters: (site: Installation) => Promise<readonly Master[]> = fetchMastersFromApi,
): Promise<GatedMasters> {
  if (!(await hasVetoHook(site, installed))) return [];
  const masters = await fetchMasters(site).catch(() => undefined);
  return masters?.filter(({ serve }) => serve === undefined).map(({ id }) => id) ?? 'unknown';
}

async function fetchMastersFromApi(site: Installation): Promise<Master[]> {
  const { signedInSite, api } = await signInToRunningRelease(site);
  return await fetchAllPages<Master>(signedInSite, `${api}/masters`);
}
