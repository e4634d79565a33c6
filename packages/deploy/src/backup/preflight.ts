import type { Vitals } from '@colonnade/contracts';
import { poll } from '@colonnade/service-kit/retry';
import type { Installation } from '../installation.ts';
import { listAllStreams, surveyVitals } from '../servers/nats.ts';

/** pillar-api notices lost data by comparing its store with crypto-kms's keyring. */
const WITNESSES = ['pillar-api', 'crypto-kms'];
/** A busy service may miss a survey. */
const SURVEY_TIMEOUT_MS = 5000;

export const NO_EVIDENCE_WARNING = 'pillar-api and crypto-kms did not say whether data is lost';

/**
 * Checks the servers before a backup copies anything. Lost data is only a warning, because what is left may be worth
 * saving.
 * @returns the warnings of lost data, or else `NO_EVIDENCE_WARNING` if the services could not be asked
 * @throws Error if a stream does not answer
 */
export async function runPreflight(site: Installation): Promise<string[]> {
  await listAllStreams(site);
  const vitals: Vitals[] = [];
  const hasEvidence = await poll(
    { timeoutMs: SURVEY_TIMEOUT_MS, pause: 250, signal: site.signal },
    async () => {
      vitals.push(...(await surveyVitals(site).catch(() => [])));
      return WITNESSES.every((name) => vitals.some(({ service }) => service === name));
    },
  );
  const warnings = vitals
    .flatMap(({ installation_fault }) => installation_fault ?? [])
    .map(
      ({ title, detail }) =>
        `warning: this backup may lack your real data, so keep the earlier ones. ${title}. ${detail}`,
    );
  return warnings.length > 0 || hasEvidence ? [...new Set(warnings)] : [NO_EVIDENCE_WARNING];
}
