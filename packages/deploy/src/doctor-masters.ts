import type { DoctorFinding } from './doctor-finding.ts';
import { type Installation, listAddresses } from './installation.ts';
import { findMasterOptionsFile } from './migrations.ts';
import { callApi } from './servers/http.ts';

/**
 * Warns about each master whose options in `secrets` lack some of the Sentinels. A master that runs the engine is left
 * to `health`, because its report says what it really uses.
 * @param site the installation with a token for the API
 */
export async function checkMastersKnowAllHosts(
  site: Installation,
  api: string,
  masters: readonly { id: string }[],
): Promise<DoctorFinding[]> {
  if (!site.isCluster || site.config.kubernetes) return [];
  const findings: DoctorFinding[] = [];
  for (const { id } of masters) {
    const words = site.secrets.find(findMasterOptionsFile(site.secrets, id))?.split(/[\s"',]+/u);
    if (words === undefined) continue;
    const missing = listAddresses(site, 'sentinel').filter((address) => !words.includes(address));
    if (missing.length === 0) continue;
    const { hosts } = await callApi<{ hosts?: unknown }>(site, `${api}/masters/${id}`);
    if (hosts !== undefined) continue;
    const detail = `it knows only some of the hosts, and may get no pillars when one fails: its options lack ${missing.join(', ')}. Run "colonnade deploy master ${id} --installer FILE", and run that file on the master`;
    findings.push({ check: `master ${id}`, ok: true, warning: true, detail });
  }
  return findings;
}
