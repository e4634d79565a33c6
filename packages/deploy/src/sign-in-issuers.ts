// Checks the sign-in issuers from the services' side, because their network, proxy and CAs differ from the operator's.
import {
  ColonnadeError,
  describeIssuerFailures,
  type HealthReport,
  shellQuote,
  UNUSABLE_ISSUER_ADVICE,
} from '@colonnade/contracts';
import { listRemoteIssuers } from '@colonnade/identity';
import { getBundlePath } from '@colonnade/service-kit/programs';
import { buildServiceFiles } from './config/services.ts';
import { parseSignInFile } from './config/sign-in.ts';
import { type DoctorFinding, runCheck } from './doctor-finding.ts';
import { runTrialStartScript } from './hosts/install.ts';
import type { InstalledInstance } from './hosts/installed.ts';
import { writeMissingInstallationMarkers } from './hosts/prepare.ts';
import { type ReleaseLocation, uploadRelease } from './hosts/release.ts';
import { filterReachable, type Installation, listHostsRunningPart } from './installation.ts';
import { callApi } from './servers/http.ts';
import { getErrorMessage } from './text.ts';

/** Lists the issuers in colonnade.yaml that no host has yet. */
export function listNewIssuers(site: Installation, installed: readonly InstalledInstance[]): string[] {
  const installedIssuers = installed.flatMap(({ files }) =>
    listRemoteIssuers(parseSignInFile(files['sign-in'])),
  );
  return listRemoteIssuers(site.config.sign_in).filter((issuer) => !installedIssuers.includes(issuer));
}

/**
 * Tries each new issuer with the settings and sandbox of every process that will use it. An issuer that is already
 * installed is skipped, so that its outage cannot block a repair.
 * @throws ColonnadeError `misconfigured` for the first process that cannot use one
 */
export async function verifyNewIssuers(
  site: Installation,
  release: ReleaseLocation,
  installed: readonly InstalledInstance[],
): Promise<void> {
  const newIssuers = listNewIssuers(site, installed);
  if (newIssuers.length === 0) return;
  await writeMissingInstallationMarkers(site);
  await uploadRelease(site, release);
  const script = `exec node ${getBundlePath('provision')} try-issuer ${newIssuers.map(shellQuote).join(' ')}\n`;
  for (const part of ['pillar-api', 'crypto-kms'] as const) {
    for (const host of filterReachable(site, listHostsRunningPart(site, part))) {
      await runTrialStartScript(
        site,
        { part, host },
        release,
        buildServiceFiles(site, part, host, script),
      ).catch((cause) => {
        site.signal.throwIfAborted();
        const reason = `${part} cannot use the new issuer. ${getErrorMessage(cause)}. ${UNUSABLE_ISSUER_ADVICE}`;
        throw new ColonnadeError('misconfigured', `nothing was restarted: ${reason}`, { cause });
      });
      site.print(`${host}: ${part} can use ${newIssuers.join(', ')}`);
    }
  }
}

/**
 * Reports what the running services last found when they checked each issuer in colonnade.yaml.
 * @param signedInSite the installation with a token for the API
 */
export async function checkIssuers(
  site: Installation,
  api: string,
  signedInSite: Promise<Installation>,
): Promise<DoctorFinding[]> {
  let report: Promise<HealthReport> | undefined;
  const checkIssuer = (issuer: string) =>
    runCheck(`issuer ${issuer}`, async () => {
      report ??= signedInSite.then((doctor) => callApi<HealthReport>(doctor, `${api}/health`));
      const { issuers = [] } = await report;
      const states = issuers.filter((state) => state.issuer === issuer);
      if (states.length === 0)
        throw new Error('no running service has checked it: apply colonnade.yaml, or try again in a moment');
      const failing = states.filter(({ fault }) => fault !== null);
      if (failing.length > 0)
        throw new Error(`${describeIssuerFailures(failing)}. ${UNUSABLE_ISSUER_ADVICE}`);
      return `${[...new Set(states.map(({ service }) => service))].sort().join(' and ')} can read its keys`;
    });
  return await Promise.all(listRemoteIssuers(site.config.sign_in).map(checkIssuer));
}
