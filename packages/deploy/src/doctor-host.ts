// The checks of `doctor` when root runs it on a host, which has neither an admin's token nor the servers' passwords.
import { findNatsFault } from '@colonnade/bus/restart-rule';
import { checkCertificateExpiry, readHostCertificates } from './certificate-files.ts';
import { CERTIFICATE_WARNING_DAYS, describeProcessState } from './doctor.ts';
import { type DoctorFinding, runCheck } from './doctor-finding.ts';
import { HEALTH_TOKEN_FILE } from './first-install.ts';
import { fetchHealthAsDoctorWarnings } from './health-problems.ts';
import { checkDisk, checkFilePermissions } from './hosts/checks.ts';
import { getHostRuntime, isRunning } from './hosts/install.ts';
import {
  getInstanceName,
  getStateDir,
  type Installation,
  type Instance,
  listInstances,
} from './installation.ts';
import { probePort } from './notify/observe.ts';
import { isNats, isService } from './parts.ts';
import { findApiUrl, probeProxy } from './servers/http.ts';
import { checkStalledStreams } from './servers/nats.ts';
import { probeInstance } from './servers/probe.ts';

export async function runHostDoctor(site: Installation, host: string): Promise<DoctorFinding[]> {
  const watcher = Promise.resolve({ ...site, apiToken: site.secrets.get(HEALTH_TOKEN_FILE) });
  const findings = await Promise.all([
    ...listInstances(site)
      .filter((instance) => instance.host === host)
      .map((instance) => checkOwnProcess(site, instance)),
    ...site.hosts
      .filter((other) => other !== host)
      .map((other) => runCheck(`proxy on ${other}`, () => probeProxy(site, other))),
    runCheck('storage of nats', () => checkStalledStreams(site)),
    findApiUrl(site).then((api) => fetchHealthAsDoctorWarnings(api, watcher)),
    runCheck(`disk of ${host}`, () => checkDisk(site, host)),
    runCheck(`rights on ${host}`, () => checkFilePermissions(site, host)),
    runCheck(`certificates on ${host}`, async () =>
      checkCertificateExpiry(await readHostCertificates(site, host), CERTIFICATE_WARNING_DAYS),
    ),
  ]);
  return findings.flat();
}

async function checkOwnProcess(site: Installation, instance: Instance): Promise<DoctorFinding> {
  const name = getInstanceName(instance);
  const finding = await runCheck(`${name} on ${instance.host}`, () => probeOwnProcess(site, instance));
  if (finding.ok) return finding;
  const state = await describeProcessState(site, instance, getHostRuntime(site, instance.host).start(name));
  return { ...finding, detail: `${finding.detail}. ${state}` };
}

/** @throws Error describing the problem */
async function probeOwnProcess(site: Installation, instance: Instance): Promise<string> {
  const { part, host } = instance;
  if (isNats(part)) {
    const fault = await findNatsFault(site.ports[`${part}Monitor`], getStateDir(site, part));
    if (fault !== undefined)
      throw new Error(
        `${fault === 'frozen' ? 'does not answer' : 'refuses writes'}. If this host doesn't restart it within a few minutes, "journalctl -t colonnade-repair" says why`,
      );
  }
  if (isService(part) || part === 'nats' || part === 'proxy') return await probeInstance(site, instance);
  const [isUp, port] = await Promise.all([isRunning(site, instance), probePort(host, site.ports[part])]);
  if (!isUp || port !== 'open') throw new Error('does not accept connections');
  return 'accepts connections';
}
