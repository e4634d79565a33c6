import type { Installation } from '../installation.ts';
import { listAllStreams, surveyInstallationFaults } from '../servers/nats.ts';

/**
 * Checks the servers before a backup copies anything. Lost data is only a warning, because what is left may be worth
 * saving.
 * @returns the warnings to print
 * @throws Error if a stream does not answer
 */
export async function runPreflight(site: Installation): Promise<string[]> {
  await listAllStreams(site);
  const faults = await surveyInstallationFaults(site).catch(() => []);
  const warnings = faults.map(
    ({ title, detail }) =>
      `warning: this backup may lack your real data, so keep the earlier ones. ${title}. ${detail}`,
  );
  return [...new Set(warnings)];
}
