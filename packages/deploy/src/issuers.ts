// Checks the sign-in issuers from the services' side, because their network, proxy and CAs differ from the operator's.
import { ColonnadeError, describeIssuerFaults, type HealthReport, ISSUER_ADVICE } from '@colonnade/contracts';
import { issuersOf } from '@colonnade/identity';
import { bundleOf } from '@colonnade/service-kit/programs';
import { serviceFiles } from './config/services.ts';
import { readHostSettings } from './config/sign-in.ts';
import { runTrial } from './hosts/install.ts';
import type { Installed } from './hosts/installed.ts';
import { markNewHosts } from './hosts/prepare.ts';
import { type Release, uploadRelease } from './hosts/release.ts';
import { hostsOf, type Installation, reachable } from './installation.ts';
import { type Finding, runCheck } from './look.ts';
import { callApi } from './servers/http.ts';
import { messageOf, quote } from './text.ts';

/** Lists the issuers in colonnade.yaml that no host has yet. */
export function newIssuersOf(site: Installation, installed: readonly Installed[]): string[] {
  const installedIssuers = installed.flatMap(({ files }) => issuersOf(readHostSettings(files['sign-in'])));
  return issuersOf(site.description.sign_in).filter((issuer) => !installedIssuers.includes(issuer));
}

/**
 * Tries each new issuer with the settings and sandbox of every process that will use it. An issuer that is already
 * installed is skipped, so that its outage cannot block a repair.
 * @throws ColonnadeError `misconfigured` for the first process that cannot use one
 */
export async function tryNewIssuers(
  site: Installation,
  release: Release,
  installed: readonly Installed[],
): Promise<void> {
  const newIssuers = newIssuersOf(site, installed);
  if (newIssuers.length === 0) return;
  await markNewHosts(site);
  await uploadRelease(site, release);
  const script = `exec node ${bundleOf('provision')} try-issuer ${newIssuers.map(quote).join(' ')}\n`;
  for (const part of ['pillar-api', 'crypto-kms'] as const) {
    for (const host of reachable(site, hostsOf(site, part))) {
      await runTrial(site, { part, host }, release, serviceFiles(site, part, host, script)).catch((cause) => {
        site.signal.throwIfAborted();
        const reason = `${part} cannot use the new issuer. ${messageOf(cause)}. ${ISSUER_ADVICE}`;
        throw new ColonnadeError('misconfigured', `nothing was restarted: ${reason}`, { cause });
      });
      site.say(`${host}: ${part} can use ${newIssuers.join(', ')}`);
    }
  }
}

/**
 * Reports what the running services last found when they checked each issuer in colonnade.yaml.
 * @param signedInSite the installation with a token for the API
 */
export async function examineIssuers(
  site: Installation,
  api: string,
  signedInSite: Promise<Installation>,
): Promise<Finding[]> {
  let report: Promise<HealthReport> | undefined;
  const checkIssuer = (issuer: string) =>
    runCheck(`issuer ${issuer}`, async () => {
      report ??= signedInSite.then((doctor) => callApi<HealthReport>(doctor, `${api}/health`));
      const { issuers } = await report;
      if (issuers === undefined) return 'not checked, because pillar-api is older than 0.4.0';
      const states = issuers.filter((state) => state.issuer === issuer);
      if (states.length === 0)
        throw new Error('no running service has checked it: apply colonnade.yaml, or try again in a moment');
      const failing = states.filter(({ fault }) => fault !== null);
      if (failing.length > 0) throw new Error(`${describeIssuerFaults(failing)}. ${ISSUER_ADVICE}`);
      return `${[...new Set(states.map(({ service }) => service))].sort().join(' and ')} can read its keys`;
    });
  return await Promise.all(issuersOf(site.description.sign_in).map(checkIssuer));
}
