// The job that runs `deploy repair` on each host. Its folder also lets root examine the host.
import { HOST_CLI_SETTINGS_FILE } from '@colonnade/contracts/host-folder';
import { ensureCaCertificate } from '../certificates.ts';
import { buildHostOperator } from '../config/host-operator.ts';
import { buildNatsUrl } from '../config/nats.ts';
import { HEALTH_TOKEN_FILE } from '../first-install.ts';
import { hasHostJobs, type Installation, listAddresses } from '../installation.ts';
import { getJobDir, type HostJob } from './job.ts';

/** The record is in memory, so that the brake works on a full disk. pillar-api must be able to read it. */
const SERVICE = `RuntimeDirectory=colonnade-repair
RuntimeDirectoryPreserve=yes
UMask=0022
TimeoutStartSec=15min
# Log what the job prints, but not every start and stop.
SyslogLevel=notice
LogLevelMax=notice
NoNewPrivileges=yes
ProtectHome=yes
ProtectSystem=full
`;

const TIMER = 'OnActiveSec=1min\nOnUnitActiveSec=1min\nAccuracySec=1s\n';

export const listRepairJobs = (site: Installation): HostJob[] =>
  hasHostJobs(site) ? site.hosts.map((host) => buildRepairJob(site, host)) : [];

function buildRepairJob(site: Installation, host: string): HostJob {
  const { secrets } = site;
  // pillar-api answers its readiness probe only to a proxy.
  const names = [HEALTH_TOKEN_FILE, `proxy-${host}.crt`, `proxy-${host}.key`];
  return {
    name: 'repair',
    host,
    args: ['deploy', 'repair'],
    timer: TIMER,
    service: SERVICE,
    isRoot: true,
    config: {},
    secrets: {
      'ca.crt': ensureCaCertificate(secrets),
      'operator.nk': buildHostOperator(site).seed,
      ...Object.fromEntries(names.map((name) => [name, secrets.get(name)])),
    },
    files: { [HOST_CLI_SETTINGS_FILE]: `${JSON.stringify(buildCliSettings(site, host), null, 2)}\n` },
  };
}

function buildCliSettings(site: Installation, host: string): Record<string, string> {
  const secrets = `${getJobDir('repair')}/secrets`;
  return {
    COLONNADE_URL: `https://${host}:${site.ports.proxy}`,
    COLONNADE_URLS: listAddresses(site, 'proxy')
      .map((address) => `https://${address}`)
      .join(','),
    COLONNADE_TOKEN_FILE: `${secrets}/${HEALTH_TOKEN_FILE}`,
    COLONNADE_CA_FILE: `${secrets}/ca.crt`,
    COLONNADE_NATS_URL: buildNatsUrl(site),
    COLONNADE_NATS_NKEY_FILE: `${secrets}/operator.nk`,
    COLONNADE_NATS_CA_FILE: `${secrets}/ca.crt`,
  };
}
