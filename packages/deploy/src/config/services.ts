import { ColonnadeError } from '@colonnade/contracts';
import { bundleOf } from '@colonnade/service-kit/programs';
import { bridgeKeyFiles, bridgeKeySettings } from '../bridge-keys.ts';
import { authority } from '../certificates.ts';
import {
  addressesOf,
  hostsOf,
  type Installation,
  isRetiring,
  separatesEvents,
  stateDir,
  usesSqlite,
} from '../installation.ts';
import { configDir, DEFAULT_PORTS, type Service } from '../parts.ts';
import { pathLineOf } from '../shipped/path-line.ts';
import { type Files, quote } from '../text.ts';
import { DATABASE, mongodbUrl } from './mongodb.ts';
import { natsUrl } from './nats.ts';
import { OUTSIDE_CA, outsideUserOf } from './outside-mongodb.ts';
import { HOOKS, ownFiles, ownHooks } from './own-files.ts';
import { podRoleScript } from './pod-scripts/roles.ts';
import { protectedKeyFiles, rootKeySettings } from './root-key.ts';
import { signInSettings } from './sign-in.ts';

/** Each setting is either a variable's value or the contents of the file that it points to. */
type Settings = Readonly<Record<string, string | { text: string }>>;

const INIT_KEYS_SCRIPT = `# Refused, and not needed, if the stream has keys: after a restore, or on a new disk.
[ -e "$KMS_STATE_DIR/stream-copy.json" ] || node ${bundleOf('kms-state')} new 2>&1 | grep -v 'Start crypto-kms\\|holds another state' || true
`;

/** A pod may wait here for the stream, so its log must show each line right away. */
const POD_INIT_KEYS_SCRIPT = `if [ "$number" = 0 ]; then\n${INIT_KEYS_SCRIPT.replace('grep', 'grep --line-buffered')}fi\n`;

const RESERVED_SETTINGS = /^(?:API_ROLE|(?:OPS|HTTP)_(?:HOST|PORT)|KMS_(?:OLD_)?ROOT_KEY_COMMAND)$/u;

/**
 * Builds a service's files: its settings, its secrets, and the operator's files from `files/SERVICE`.
 * @param overrideScript a script for `start` to run with these settings, in place of the service
 * @throws ColonnadeError `misconfigured`
 */
export function serviceFiles(
  site: Installation,
  service: Service,
  host: string,
  overrideScript?: string,
): Files {
  const isPod = site.description.kubernetes !== undefined;
  const isFirst = isPod || hostsOf(site, service)[0] === host;
  const dir = configDir(service);
  const operatorSettings = { ...site.description.settings.all, ...site.description.settings[service] };
  const fixedSettings: Settings = {
    NATS_URL: natsUrl(site),
    NATS_NKEY_SEED_FILE: { text: site.secrets.nkey(service).seed },
    NATS_CA_FILE: { text: authority(site.secrets) },
    ...(site.ports[service] !== DEFAULT_PORTS[service] && {
      [service === 'pillar-api' ? 'HTTP_PORT' : 'OPS_PORT']: String(site.ports[service]),
    }),
    ...(!isPod && { HOST_NAME: host }),
    ...buildServiceSettings(site, service, isFirst),
    ...signInSettings(site, service),
  };
  // These cannot be overridden, because backups would miss a store or log in another location.
  const conflictingName = Object.keys(operatorSettings).find(
    (name) => name in fixedSettings || RESERVED_SETTINGS.test(name),
  );
  if (conflictingName)
    throw new ColonnadeError(
      'misconfigured',
      `settings: remove ${conflictingName}, which "colonnade deploy" sets for ${service}${suggestAlternative(conflictingName)}`,
    );
  const defaults: Settings =
    service === 'pillar-api' ? { TRUSTED_PROXIES: '127.0.0.1' } : { OPS_HOST: '0.0.0.0' };
  const settings: Settings = { ...defaults, ...fixedSettings, ...operatorSettings };
  const hooks = service === 'hook-runner' ? ownHooks(site) : undefined;
  const files = {
    ...ownFiles(site, service),
    ...hooks?.files,
    ...(service === 'crypto-kms' && protectedKeyFiles(site)),
    ...(service === 'pillar-merger' && bridgeKeyFiles(site.secrets)),
  };
  const lines = Object.entries(settings).map(([name, value]) => {
    if (isOverriddenPerProcess(site, service, name)) return `export ${name}=\${${name}:-${value}}\n`;
    if (typeof value === 'string') return `export ${name}=${quote(value)}\n`;
    const file = name
      .replace(/_FILE$/u, '')
      .replaceAll('_', '-')
      .toLowerCase();
    files[file] = value.text;
    return `export ${name}=${dir}/${file}\n`;
  });
  lines.push(pathLineOf(site, host, 'node'));
  if (overrideScript !== undefined) return { ...files, start: lines.join('') + overrideScript };
  if (isPod) lines.push(podRoleScript(site, service));
  if (hooks) lines.push(hooks.script);
  if (service === 'crypto-kms' && isFirst) lines.push(isPod ? POD_INIT_KEYS_SCRIPT : INIT_KEYS_SCRIPT);
  return { ...files, start: `${lines.join('')}exec node ${bundleOf(service)}\n` };
}

function suggestAlternative(setting: string): string {
  if (setting === 'API_ROLE') return '. To give events their own processes, use "instances: {events: 2}"';
  return setting.endsWith('_PORT') ? '. To change a port, use "ports"' : '';
}

/** Whether the unit or pod of an extra process overrides this setting. */
function isOverriddenPerProcess(site: Installation, service: Service, setting: string): boolean {
  if (service === 'pillar-merger') return setting === 'OPS_PORT';
  return separatesEvents(site) && ['API_ROLE', 'HTTP_PORT'].includes(setting);
}

function buildServiceSettings(site: Installation, service: Service, isFirst: boolean): Settings {
  const { secrets } = site;
  const state = stateDir(site, service);
  switch (service) {
    case 'audit-sink':
      return { AUDIT_LOG_PATH: `${state}/audit.log`, AUDIT_LOG_COPY: String(!isFirst) };
    case 'hook-runner':
      return {
        HOOKS_DIR: `${state}/${HOOKS}`,
        HOOKS_STATE_DIR: `${state}/state`,
        HOOKS_HISTORY_COPY: 'true',
        ...(hostsOf(site, service).length > 1 && { HOOKS_FAILOVER: isFirst ? 'first' : 'standby' }),
      };
    case 'crypto-kms':
      return {
        KMS_STATE: 'stream',
        KMS_STATE_DIR: state,
        ...rootKeySettings(site),
        KMS_IDENTITY_ISSUER: site.url,
        ...buildBootstrapSettings(site),
      };
    case 'pillar-api':
      return {
        ...buildStoreSettings(site, service),
        ...bridgeKeySettings(secrets, service),
        ...(separatesEvents(site) && { API_ROLE: 'api' }),
        ...(site.description.exchange && buildExchangeSettings(site)),
        ...(site.description.kubernetes && { HTTP_HOST: '0.0.0.0' }),
        ...buildBootstrapSettings(site),
      };
    case 'pillar-merger':
      return {
        ...buildStoreSettings(site, service),
        ...bridgeKeySettings(secrets, service),
        REDIS_URL: `rediss://${addressesOf(site, 'redis')[0]}`,
        REDIS_SENTINELS: addressesOf(site, 'sentinel').join(','),
        REDIS_USER: service,
        REDIS_PASSWORD_FILE: { text: secrets.get('redis-merger') },
        REDIS_CA_FILE: { text: authority(secrets) },
      };
  }
}

function buildBootstrapSettings(site: Installation): Settings {
  return isRetiring(site) ? {} : { BOOTSTRAP_TOKEN_FILE: { text: site.secrets.adminToken() } };
}

function buildExchangeSettings(site: Installation): Settings {
  return {
    EXCHANGE_URL: natsUrl(site, 'exchange'),
    EXCHANGE_KEY_FILE: { text: site.secrets.get('exchange-key') },
    EXCHANGE_CA_FILE: { text: authority(site.secrets) },
    EXCHANGE_REPLICAS: String(hostsOf(site, 'exchange').length),
  };
}

function buildStoreSettings(site: Installation, service: Service): Settings {
  if (usesSqlite(site)) return { STORE_URL: `sqlite://${stateDir(site, service)}/estate.db` };
  if (site.description.mongodb !== undefined) {
    return {
      STORE_URL: site.description.mongodb,
      STORE_USER: outsideUserOf(service),
      STORE_PASSWORD_FILE: { text: site.secrets.get(`mongodb-${service}`) },
      ...(site.secrets.has(OUTSIDE_CA) && { STORE_CA_FILE: { text: site.secrets.get(OUTSIDE_CA) } }),
    };
  }
  return {
    STORE_URL: mongodbUrl(site),
    STORE_USER: service,
    STORE_AUTH_DATABASE: DATABASE,
    STORE_PASSWORD_FILE: { text: site.secrets.get(`mongodb-${service}`) },
    STORE_CA_FILE: { text: authority(site.secrets) },
  };
}
