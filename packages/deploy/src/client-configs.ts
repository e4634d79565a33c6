// The files that `apply` writes next to colonnade.yaml.
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { shellQuote } from '@colonnade/contracts/shell-quote';
import { replaceFileSync } from '@colonnade/service-kit/replace-file';
import { buildNatsUrl } from './config/nats.ts';
import {
  getInstanceName,
  type Installation,
  isBootstrapTokenRetired,
  listAddresses,
  listHostsRunningPart,
  listInstances,
} from './installation.ts';
import { SERVICES } from './parts.ts';
import { getClientUrl } from './rehearsal.ts';
import { writePrivateFile } from './secrets.ts';
import { toYaml } from './text.ts';

const HEADER = '# Written by "colonnade deploy apply".';

/** Writes `cli.env` for a shell, and `prometheus.yaml` for `scrape_config_files`. Neither holds a secret. */
export function writeCliAndPrometheusConfigs(site: Installation): void {
  writePrivateFile(path.join(site.dir, 'cli.env'), renderCliEnv(site));
  const file = path.join(site.dir, 'prometheus.yaml');
  if (existsSync(file) && !readFileSync(file, 'utf8').startsWith(HEADER))
    site.print(`${file} was not written by Colonnade, so it is left unchanged`);
  else replaceFileSync(file, renderScrapeConfig(site), { mode: 0o644 });
}

function renderCliEnv(site: Installation): string {
  const proxyUrls = listAddresses(site, 'proxy').map((address) => `https://${address}`);
  const url = getClientUrl(site);
  const variables = {
    URL: url,
    URLS: [...new Set([url, ...proxyUrls])].join(','),
    // Export an empty value rather than omitting it, so that the profile's sign-in applies even in a shell that sourced
    // an earlier `cli.env`.
    TOKEN_FILE: isBootstrapTokenRetired(site) ? '' : site.secrets.path('admin-token'),
    CA_FILE: site.secrets.path('ca.crt'),
    NATS_URL: buildNatsUrl(site),
    NATS_NKEY_FILE: site.secrets.path('operator.nk'),
    NATS_CA_FILE: site.secrets.path('ca.crt'),
  };
  return Object.entries(variables)
    .map(([name, value]) => `export COLONNADE_${name}=${shellQuote(value)}\n`)
    .join('');
}

/** Prometheus looks for the CA and token files in the same folder as this file. */
export function renderScrapeConfig(site: Installation): string {
  const jobs = SERVICES.map((service) => {
    const isApi = service === 'pillar-api';
    const targets = isApi
      ? listHostsRunningPart(site, service).map((host) => `${host}:${site.ports.proxy}`)
      : listAddresses(site, service);
    return {
      job_name: `colonnade-${service}`,
      ...(isApi && {
        scheme: 'https',
        tls_config: { ca_file: 'colonnade-ca.crt' },
        authorization: { credentials_file: 'colonnade-token' },
      }),
      static_configs: [{ targets }, ...(isApi ? listEventTargets(site) : [])],
    };
  });
  return `${HEADER} docs/operate/monitoring.md says how to use it.\n${toYaml({ scrape_configs: jobs })}`;
}

/** These processes share their proxy's address, so a parameter selects one, and each needs its own `instance`. */
function listEventTargets(site: Installation): object[] {
  return listInstances(site, ['pillar-api'])
    .filter(({ copy }) => copy !== undefined)
    .map((instance) => ({
      targets: [`${instance.host}:${site.ports.proxy}`],
      labels: {
        __param_events: String(instance.copy),
        instance: `${instance.host}/${getInstanceName(instance)}`,
      },
    }));
}
