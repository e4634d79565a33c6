import { ColonnadeError, shellQuote } from '@colonnade/contracts';
import { HOST_NATS_RESTARTS_FILE } from '@colonnade/contracts/host-folder';
import { getBundlePath, listV8Options } from '@colonnade/service-kit/programs';
import {
  BRIDGE_KEY_FILE,
  buildBridgeKeySettings,
  getBridgeKeyFiles,
  getSealedOnlyFile,
  refusesPlainRequests,
} from '../bridge-keys.ts';
import { ensureCaCertificate } from '../certificates.ts';
import { HEALTH_TOKEN_FILE } from '../first-install.ts';
import {
  getStateDir,
  hasEventsWorkload,
  type Installation,
  isBootstrapTokenRetired,
  listAddresses,
  listHostsRunningPart,
  usesSqlite,
} from '../installation.ts';
import { DEFAULT_PORTS, getConfigDir, type Service } from '../parts.ts';
import { isRehearsal } from '../rehearsal.ts';
import { renderPathExport } from '../shipped/path-export.ts';
import type { FileMap } from '../text.ts';
import { EXTERNAL_MONGODB_CA_FILE, getExternalUsername } from './external-mongodb.ts';
import { buildMongodbUrl, DATABASE_NAME } from './mongodb.ts';
import { buildNatsUrl } from './nats.ts';
import { buildHookInstaller, HOOKS_DIR_NAME, readOperatorFiles } from './operator-files.ts';
import { buildPodRoleScript } from './pod-scripts/roles.ts';
import { buildRootKeySettings, getProtectedKeyFiles } from './root-key.ts';
import { buildSignInSettings } from './sign-in.ts';

/** Each setting is either a variable's value or the contents of the file that it points to. */
type Settings = Readonly<Record<string, string | { text: string }>>;

const INIT_KEYS_SCRIPT = `# Refused, and not needed, if the stream has keys: after a restore, or on a new disk.
[ -e "$KMS_STATE_DIR/stream-copy.json" ] || node ${getBundlePath('kms-state')} new 2>&1 | grep -v 'Start crypto-kms\\|holds another state' || true
`;

/** A pod may wait here for the stream, so its log must show each line right away. */
const POD_INIT_KEYS_SCRIPT = `if [ "$number" = 0 ]; then\n${INIT_KEYS_SCRIPT.replace('grep', 'grep --line-buffered')}fi\n`;

const RESERVED_SETTINGS =
  /^(?:API_ROLE|REHEARSAL|(?:OPS|HTTP)_(?:HOST|PORT)|KMS_(?:OLD_)?ROOT_KEY_COMMAND)$/u;

/**
 * Builds a service's files: its settings, its secrets, and the operator's files from `files/SERVICE`.
 * @param overrideScript a script for `start` to run with these settings, in place of the service
 * @throws ColonnadeError `misconfigured`
 */
export function buildServiceFiles(
  site: Installation,
  service: Service,
  host: string,
  overrideScript?: string,
): FileMap {
  const isPod = site.config.kubernetes !== undefined;
  const isFirst = isPod || listHostsRunningPart(site, service)[0] === host;
  const dir = getConfigDir(service);
  const operatorSettings = { ...site.config.settings.all, ...site.config.settings[service] };
  const fixedSettings: Settings = {
    NATS_URL: buildNatsUrl(site),
    NATS_NKEY_SEED_FILE: { text: site.secrets.nkey(service).seed },
    NATS_CA_FILE: { text: ensureCaCertificate(site.secrets) },
    ...(site.ports[service] !== DEFAULT_PORTS[service] && {
      [service === 'pillar-api' ? 'HTTP_PORT' : 'OPS_PORT']: String(site.ports[service]),
    }),
    ...(!isPod && { HOST_NAME: host }),
    ...(isRehearsal(site) && { REHEARSAL: 'true' }),
    ...buildServiceSettings(site, service, isFirst),
    ...buildSignInSettings(site, service),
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
  const isSealed =
    service === 'pillar-merger' && site.secrets.has(BRIDGE_KEY_FILE) && refusesPlainRequests(site);
  const sealDefault: Settings = isSealed ? { BRIDGE_REQUIRE_SEALED: 'true' } : {};
  const settings: Settings = { ...defaults, ...fixedSettings, ...sealDefault, ...operatorSettings };
  const hooks = service === 'hook-runner' ? buildHookInstaller(site) : undefined;
  const files = {
    ...readOperatorFiles(site, service),
    ...hooks?.files,
    ...(service === 'crypto-kms' && getProtectedKeyFiles(site)),
    ...(service === 'pillar-merger' && {
      ...getBridgeKeyFiles(site.secrets),
      ...getSealedOnlyFile(site.secrets),
    }),
  };
  const lines = Object.entries(settings).map(([name, value]) => {
    if (isOverriddenPerProcess(site, service, name)) return `export ${name}=\${${name}:-${value}}\n`;
    if (typeof value === 'string') return `export ${name}=${shellQuote(value)}\n`;
    const file = name
      .replace(/_FILE$/u, '')
      .replaceAll('_', '-')
      .toLowerCase();
    files[file] = value.text;
    return `export ${name}=${dir}/${file}\n`;
  });
  lines.push(renderPathExport(site, host, 'node'));
  if (overrideScript !== undefined) return { ...files, start: lines.join('') + overrideScript };
  if (isPod) lines.push(buildPodRoleScript(site, service));
  if (hooks) lines.push(hooks.script);
  if (service === 'crypto-kms' && isFirst) lines.push(isPod ? POD_INIT_KEYS_SCRIPT : INIT_KEYS_SCRIPT);
  lines.push(`exec node ${listV8Options(service).join(' ')} ${getBundlePath(service)}\n`);
  return { ...files, start: lines.join('') };
}

function suggestAlternative(setting: string): string {
  if (setting === 'API_ROLE') return '. To give events their own processes, use "instances: {events: 2}"';
  return setting.endsWith('_PORT') ? '. To change a port, use "ports"' : '';
}

/** Whether the unit or pod of an extra process overrides this setting. */
function isOverriddenPerProcess(site: Installation, service: Service, setting: string): boolean {
  if (service === 'pillar-merger') return setting === 'OPS_PORT';
  return hasEventsWorkload(site) && ['API_ROLE', 'HTTP_PORT'].includes(setting);
}

function buildServiceSettings(site: Installation, service: Service, isFirst: boolean): Settings {
  const { secrets } = site;
  const state = getStateDir(site, service);
  switch (service) {
    case 'audit-sink':
      return { AUDIT_LOG_PATH: `${state}/audit.log`, AUDIT_LOG_COPY: String(!isFirst) };
    case 'hook-runner':
      return {
        HOOKS_DIR: `${state}/${HOOKS_DIR_NAME}`,
        HOOKS_STATE_DIR: `${state}/state`,
        HOOKS_HISTORY_COPY: 'true',
        ...(listHostsRunningPart(site, service).length > 1 && {
          HOOKS_FAILOVER: isFirst ? 'first' : 'standby',
        }),
      };
    case 'crypto-kms':
      return {
        KMS_STATE: 'stream',
        KMS_STATE_DIR: state,
        ...buildRootKeySettings(site),
        KMS_IDENTITY_ISSUER: site.url,
        ...buildBootstrapSettings(site),
      };
    case 'pillar-api':
      return {
        ...buildStoreSettings(site, service),
        ...buildBridgeKeySettings(secrets, service),
        ...(hasEventsWorkload(site) && { API_ROLE: 'api' }),
        ...(site.config.exchange && buildExchangeSettings(site)),
        ...(site.hosts.length > 0 && { NATS_RESTARTS_FILE: HOST_NATS_RESTARTS_FILE }),
        ...((site.config.notify || site.hosts.length > 0 || secrets.has(HEALTH_TOKEN_FILE)) && {
          HEALTH_TOKEN_FILE: { text: secrets.get(HEALTH_TOKEN_FILE) },
        }),
        ...(site.config.kubernetes && { HTTP_HOST: '0.0.0.0' }),
        ...buildBootstrapSettings(site),
      };
    case 'pillar-merger':
      return {
        ...buildStoreSettings(site, service),
        ...buildBridgeKeySettings(secrets, service),
        REDIS_URL: `rediss://${listAddresses(site, 'redis')[0]}`,
        REDIS_SENTINELS: listAddresses(site, 'sentinel').join(','),
        REDIS_USER: service,
        REDIS_PASSWORD_FILE: { text: secrets.get('redis-merger') },
        REDIS_CA_FILE: { text: ensureCaCertificate(secrets) },
      };
  }
}

function buildBootstrapSettings(site: Installation): Settings {
  return isBootstrapTokenRetired(site) ? {} : { BOOTSTRAP_TOKEN_FILE: { text: site.secrets.adminToken() } };
}

function buildExchangeSettings(site: Installation): Settings {
  return {
    EXCHANGE_URL: buildNatsUrl(site, 'exchange'),
    EXCHANGE_KEY_FILE: { text: site.secrets.get('exchange-key') },
    EXCHANGE_CA_FILE: { text: ensureCaCertificate(site.secrets) },
    EXCHANGE_REPLICAS: String(listHostsRunningPart(site, 'exchange').length),
  };
}

function buildStoreSettings(site: Installation, service: Service): Settings {
  if (usesSqlite(site)) return { STORE_URL: `sqlite://${getStateDir(site, service)}/estate.db` };
  if (site.config.mongodb !== undefined) {
    return {
      STORE_URL: site.config.mongodb,
      STORE_USER: getExternalUsername(service),
      STORE_PASSWORD_FILE: { text: site.secrets.get(`mongodb-${service}`) },
      ...(site.secrets.has(EXTERNAL_MONGODB_CA_FILE) && {
        STORE_CA_FILE: { text: site.secrets.get(EXTERNAL_MONGODB_CA_FILE) },
      }),
    };
  }
  return {
    STORE_URL: buildMongodbUrl(site),
    STORE_USER: service,
    STORE_AUTH_DATABASE: DATABASE_NAME,
    STORE_PASSWORD_FILE: { text: site.secrets.get(`mongodb-${service}`) },
    STORE_CA_FILE: { text: ensureCaCertificate(site.secrets) },
  };
}
