import { readdirSync } from 'node:fs';
import { DAY_MS, formatQuantity } from '@colonnade/contracts';
import {
  checkBackupAge,
  checkStreamUsage,
  OWN_CERTIFICATE_PROBLEM,
  STREAM_PROBLEM,
  TOKEN_PROBLEM,
} from '@colonnade/health';
import type { StreamInfo } from '@nats-io/jetstream';
import { hasRootKeyOnHost, listBackupHosts } from './backup/hosts.ts';
import { findBackupDates } from './backup/status.ts';
import { checkOutdatedBridgeKeys } from './bridge-key-usage.ts';
import { checkCertificateExpiry, readHostCertificates } from './certificate-files.ts';
import { daysUntil } from './certificates.ts';
import { ensureDoctorKey } from './config/sign-in.ts';
import { type DoctorFinding, runCheck, withSlowResponseNote } from './doctor-finding.ts';
import { checkMastersKnowAllHosts } from './doctor-masters.ts';
import { fetchHealthAsDoctorWarnings } from './health-problems.ts';
import { checkClock, checkDisk, checkFilePermissions, checkSecretsExposedToSwap } from './hosts/checks.ts';
import { checkHostToHostConnectivity } from './hosts/connectivity.ts';
import { checkHooksMatchAcrossHosts, checkMissingStandbyRunner } from './hosts/hooks.ts';
import { isRunning, readInstanceLogTail } from './hosts/install.ts';
import { findUnreachableHosts } from './hosts/unreachable-hosts.ts';
import {
  filterReachable,
  getInstanceName,
  type Installation,
  type Instance,
  isBootstrapTokenRetired,
  isStateless,
  listHostsRunningPart,
  listInstances,
} from './installation.ts';
import { signInAsDoctor } from './key-sign-ins.ts';
import { isNats } from './parts.ts';
import { checkUnencryptedBridgeUse } from './plain-masters.ts';
import { checkRootKeyProtector } from './root-key/check-protector.ts';
import { listLeftoverPlainKeys } from './root-key/protect.ts';
import { warnAboutUnusedKeysIfAccepted } from './root-key/unused-secrets.ts';
import { checkExternalMongodb } from './servers/external-mongodb.ts';
import { callApi, fetchAllPages, findDirectApiUrl } from './servers/http.ts';
import {
  checkNatsVersion,
  checkStalledStreams,
  listAllStreams,
  listCurrentReplicas,
} from './servers/nats.ts';
import { probeInstance } from './servers/probe.ts';
import { listRedisUsers } from './servers/redis.ts';
import { checkIssuers } from './sign-in-issuers.ts';
import { getErrorMessage } from './text.ts';
import { checkTokenLifetimes, type ListedToken } from './token-lifetimes.ts';

type Master = { id: string; token_ids: string[] };

export const CERTIFICATE_WARNING_DAYS = OWN_CERTIFICATE_PROBLEM.limits.doctorMs / DAY_MS;
const TOKEN_WARNING_DAYS = TOKEN_PROBLEM.limits.doctorMs / DAY_MS;
const MAX_FILL_PERCENT = 100 * STREAM_PROBLEM.limits.doctorShare;

/** Checks a running installation, and changes nothing. @throws ColonnadeError `misconfigured` without its secrets */
export async function runDoctor(originalSite: Installation, timeoutMs: number): Promise<DoctorFinding[]> {
  const { secrets } = originalSite;
  if (isBootstrapTokenRetired(originalSite)) ensureDoctorKey(secrets);
  else secrets.adminToken();
  const site = { ...originalSite, timeoutMs, missing: await findUnreachableHosts(originalSite) };
  const runners = filterReachable(site, listHostsRunningPart(site, 'hook-runner'));
  const readLocalCertificates = () =>
    readdirSync(secrets.path(''))
      .filter((name) => name.endsWith('.crt'))
      .map((name) => ({ name: secrets.path(name), pem: secrets.get(name) }));
  const streams = listAllStreams(site);
  const findings = await Promise.all([
    [...site.missing].map(([host, reason]) => ({
      check: `host ${host}`,
      ok: false,
      detail: `unreachable (${reason}): bring it back, or see docs/operate/install.md#replace-a-lost-host`,
    })),
    checkHostToHostConnectivity(site),
    ...listInstances(site).map((instance) => checkProcess(site, instance, timeoutMs)),
    checkStreams(site, streams),
    runCheck('storage of nats', () => checkStalledStreams(site)),
    checkAccess(site),
    checkExternalMongodb(site),
    checkUnencryptedBridgeUse(site),
    checkMissingStandbyRunner(site),
    runners.length > 1 && !site.config.kubernetes
      ? runCheck('hooks', () => checkHooksMatchAcrossHosts(site, runners))
      : [],
    ...filterReachable(site, site.hosts).flatMap((host) => [
      runCheck(`clock of ${host}`, () => checkClock(site, host)),
      runCheck(`disk of ${host}`, () => checkDisk(site, host)),
      runCheck(`rights on ${host}`, () => checkFilePermissions(site, host)),
      checkSecretsExposedToSwap(site, host),
      runCheck(`certificates on ${host}`, async () =>
        checkCertificateExpiry(await readHostCertificates(site, host), CERTIFICATE_WARNING_DAYS),
      ),
    ]),
    site.config.kubernetes
      ? runCheck('certificates', () =>
          checkCertificateExpiry(readLocalCertificates(), CERTIFICATE_WARNING_DAYS),
        )
      : [],
    checkBackups(site, streams),
    checkLeftoverPlainRootKeys(site),
    checkRootKeyProtector(site),
  ]);
  // The warning goes to standard error, because a new row would change what scripts read.
  await warnAboutUnusedKeysIfAccepted(site);
  return findings.flat();
}

async function checkProcess(
  site: Installation,
  instance: Instance,
  timeoutMs: number,
): Promise<DoctorFinding[]> {
  const { part, host } = instance;
  const check = `${getInstanceName(instance)} on ${host}`;
  if (site.missing.has(host)) return [{ check, ok: false, detail: 'its host is unreachable' }];
  const startMs = performance.now();
  const probeFinding = await runCheck(check, () => probeInstance(site, instance));
  const finding = withSlowResponseNote(probeFinding, performance.now() - startMs, timeoutMs);
  if (!finding.ok) {
    const hint = site.config.kubernetes
      ? suggestKubectl(site, instance)
      : await describeProcessState(site, instance);
    return [{ ...finding, detail: `${finding.detail}. ${hint}` }];
  }
  if (!isNats(part)) return [finding];
  const version = await runCheck(`version of ${part} on ${host}`, () => checkNatsVersion(site, part, host));
  // "deploy apply" accepts an old server, so this is only a warning.
  return [finding, version.ok ? version : { ...version, ok: true, warning: true }];
}

/** The first label of `host` names a pod, or else the Service and Deployment of a stateless part. */
function suggestKubectl({ config }: Installation, { part, host }: Instance): string {
  const [name] = host.split('.');
  const kubectl = `kubectl -n ${config.kubernetes}`;
  return isStateless(part)
    ? `A pod that is not ready leaves its Service, so fix any failing server first, and then see "${kubectl} logs deployment/${name}"`
    : `See "${kubectl} describe pod ${name}"`;
}

export async function describeProcessState(
  site: Installation,
  instance: Instance,
  startCommand = 'colonnade deploy apply',
): Promise<string> {
  // If SSH fails, `readInstanceLogTail` reports it.
  const [isUp, log] = await Promise.all([
    isRunning(site, instance).catch(() => true),
    readInstanceLogTail(site, instance),
  ]);
  return `${isUp ? '' : `It is not running, so start it with "${startCommand}". `}Its log: ${log}`;
}

async function checkStreams(
  site: Installation,
  streamsPromise: Promise<StreamInfo[]>,
): Promise<DoctorFinding[]> {
  try {
    const streams = await streamsPromise;
    return await Promise.all(
      streams.map((stream) =>
        runCheck(`stream ${stream.config.name}`, () => checkStreamReplicasAndUsage(site, stream)),
      ),
    );
  } catch (error) {
    return [
      {
        check: 'streams',
        ok: false,
        detail: `cannot be listed from here (${getErrorMessage(error)}). Check that a majority of the NATS servers are running`,
      },
    ];
  }
}

export function checkStreamReplicasAndUsage(site: Installation, stream: StreamInfo): string {
  const copies = listCurrentReplicas(site, stream).length;
  const expectedCopies = listHostsRunningPart(site, 'nats').length;
  const usage = { name: stream.config.name, bytes: stream.state.bytes, maxBytes: stream.config.max_bytes };
  const percent = Math.round((100 * usage.bytes) / usage.maxBytes);
  const text = `${copies} of ${formatQuantity(expectedCopies, 'copy', 'copies')}${usage.maxBytes > 0 ? `, ${percent} % full` : ''}`;
  if (copies < expectedCopies) throw new Error(text);
  const problem = checkStreamUsage([usage], undefined)[0]?.problem;
  if (problem && percent > MAX_FILL_PERCENT) throw new Error(`${text}. ${problem.detail}`);
  return text;
}

async function checkAccess(site: Installation): Promise<DoctorFinding[]> {
  const api = await findDirectApiUrl(site);
  const signedInSite = signInAsDoctor(site, api);
  const masters = signedInSite.then((doctor) => fetchAllPages<Master>(doctor, `${api}/masters`));
  const issuers = checkIssuers(site, api, signedInSite);
  const bridgeKeys = checkOutdatedBridgeKeys(api, signedInSite);
  // The other checks report an API that doesn't answer.
  const partialMasters = Promise.all([signedInSite, masters])
    .then(([doctor, registered]) => checkMastersKnowAllHosts(doctor, api, registered))
    .catch(() => []);
  const problems = fetchHealthAsDoctorWarnings(api, signedInSite);
  let tokens: ListedToken[] | undefined;
  const findings = await Promise.all([
    ...filterReachable(site, listHostsRunningPart(site, 'redis')).map((host) =>
      runCheck(`Redis users on ${host}`, async () =>
        checkMastersHaveRedisUsers(site, await masters, await listRedisUsers(site, host)),
      ),
    ),
    runCheck('tokens', async () => {
      const registered = await masters;
      tokens = await fetchAllPages<ListedToken>(await signedInSite, `${api}/tokens`);
      return await checkTokens(await signedInSite, api, registered, tokens);
    }),
  ]);
  findings.push(...(await issuers), ...(await bridgeKeys), ...(await partialMasters), ...(await problems));
  const maxDays = site.config.sign_in?.max_token_days;
  if (maxDays === undefined || tokens === undefined) return findings;
  return [...findings, checkTokenLifetimes(tokens, maxDays, Date.now())];
}

export function checkMastersHaveRedisUsers(
  site: Pick<Installation, 'config'>,
  masters: readonly Master[],
  users: readonly string[],
): string {
  const missing = masters.map(({ id }) => id).filter((id) => !users.includes(`master-${id}`));
  if (missing.length === 0) return 'every master has one';
  const fix = site.config.kubernetes
    ? 'run "colonnade deploy master ID" and "colonnade deploy files DIR", then "kubectl apply -k DIR"'
    : 'run "colonnade deploy master ID"';
  throw new Error(`no Redis user for ${missing.join(', ')}: ${fix}`);
}

/**
 * Of the masters' tokens, only those in `secrets` are checked, because others may have been replaced. Short-lived tokens
 * are ignored, since they are meant to expire.
 */
export async function checkTokens(
  site: Installation,
  api: string,
  masters: readonly Master[],
  tokens: readonly ListedToken[],
): Promise<string> {
  const { secrets } = site;
  const expiring = tokens
    .filter(({ created_at, expires_at }) => {
      const daysLeft = expires_at === null ? TOKEN_WARNING_DAYS : daysUntil(new Date(expires_at));
      return (
        daysLeft >= 0 &&
        daysLeft < TOKEN_WARNING_DAYS &&
        daysLeft - daysUntil(new Date(created_at)) > 2 * TOKEN_WARNING_DAYS
      );
    })
    .map(({ sub }) => sub);
  for (const { id, token_ids } of masters.filter((master) => secrets.has(`masters/${master.id}/token`))) {
    const [, claims = ''] = secrets.get(`masters/${id}/token`).split('.');
    const { jti, exp } = JSON.parse(Buffer.from(claims, 'base64url').toString());
    if (!token_ids.includes(jti) || daysUntil(new Date(exp * 1000)) >= TOKEN_WARNING_DAYS) continue;
    // An upgrade may have extended the token.
    type Notes = { credentials?: { id: string; expires_at: string | null }[] };
    const { credentials = [] } = await callApi<Notes>(site, `${api}/masters/${id}`);
    const expiresAt = credentials.find((credential) => credential.id === jti)?.expires_at;
    if (expiresAt && daysUntil(new Date(expiresAt)) < TOKEN_WARNING_DAYS) expiring.push(`master ${id}`);
  }
  if (expiring.length > 0)
    throw new Error(
      `replace the tokens that expire within ${TOKEN_WARNING_DAYS} days: ${expiring.join(', ')}`,
    );
  return `none expires within ${TOKEN_WARNING_DAYS} days`;
}

/** Warns if a protected root key still has a plain copy in `secrets`. */
export function checkLeftoverPlainRootKeys(site: Installation): DoctorFinding[] {
  const command = site.config.kubernetes ? 'files DIR --delete-plain-key' : 'apply';
  return listLeftoverPlainKeys(site).map((name) => ({
    check: 'root key',
    ok: true,
    warning: true,
    detail: `${site.secrets.path(name)} is still there as a plain file: run "colonnade deploy ${command}"`,
  }));
}

/** If there is no backup yet, uses the age of the installation, taken from its oldest stream. */
export async function checkBackups(
  site: Installation,
  streamsPromise: Promise<StreamInfo[]>,
): Promise<DoctorFinding[]> {
  const streams = await streamsPromise.catch(() => []);
  const installedMs = Math.min(Date.now(), ...streams.map(({ created }) => Date.parse(created)));
  const checkAge = (
    check: string,
    lastBackupAt: string | undefined,
    command: string,
    jobHosts: readonly string[],
  ): DoctorFinding => {
    const sinceMs = lastBackupAt ? Date.parse(lastBackupAt) : installedMs;
    const days = Math.max(0, Math.floor((Date.now() - sinceMs) / DAY_MS));
    const ok = checkBackupAge({ exists: Boolean(lastBackupAt), sinceMs })[0]?.problem === undefined;
    const summary = lastBackupAt
      ? `the last one is from ${lastBackupAt}, ${formatQuantity(days, 'day')} old`
      : 'none yet';
    if (ok && lastBackupAt) return { check, ok, detail: summary };
    const isScheduled = site.config.kubernetes !== undefined || jobHosts.length > 0;
    if (ok && isScheduled) return { check, ok, detail: `${summary}, but one is scheduled` };
    return { check, ok, warning: ok, detail: `${summary}: run "colonnade backup ${command}"` };
  };
  const { backupAt, provenAt } = findBackupDates(site, streams);
  const hosts = listBackupHosts(site);
  const provingHosts = hosts.filter((host) => hasRootKeyOnHost(site, host));
  return [
    checkAge('backup', backupAt, 'create', hosts),
    checkAge('proven backup', provenAt, 'drill', provingHosts),
  ];
}
