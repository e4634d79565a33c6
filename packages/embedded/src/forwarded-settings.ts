// Selects the environment variables that `colonnade start` passes on to its services.
import { SETTING_NAMES } from './setting-names.generated.ts';

/** Settings that `colonnade start` controls itself: the locations of the components, their keys and their data. */
const MANAGED_PATTERNS = [
  /^(?:NATS|REDIS|EXCHANGE|OPS|HTTP|PILLARS)_/u,
  /^BRIDGE_(?:KEY_FILES|PUBLIC_KEY)$/u,
  /^STORE_(?!RESTORED$)/u,
  /^KMS_(?:STATE|ROOT_KEY_|OLD_ROOT_KEY_|IDENTITY_ISSUER$)/u,
  /^(?:BOOTSTRAP_TOKEN_FILE|CONSOLE_CODE_FILE|AUDIT_LOG_PATH|AUDIT_LOG_COPY|HOOKS_DIR|HOOKS_STATE_DIR|HOOKS_HISTORY_COPY|HOOKS_FAILOVER)$/u,
  /^(?:KUBECONFIG_FILE|SPOOL_DIR)$/u,
  // It runs only one pillar-api and one hook-runner.
  /^(?:API_ROLE|HOOKS_ON_STANDBYS)$/u,
];

/** Variables that Node.js itself reads. */
const NODE_VARIABLES = ['NODE_EXTRA_CA_CERTS', 'TZ'];

const ALL_SETTINGS = new Set<string>([...Object.values(SETTING_NAMES).flat(), 'STORE_PATH']);

const isManaged = (name: string) =>
  ALL_SETTINGS.has(name) && MANAGED_PATTERNS.some((pattern) => pattern.test(name));

/** Returns the environment variables to pass on to one service. */
export function getForwardedSettings(
  service: keyof typeof SETTING_NAMES,
  env: NodeJS.ProcessEnv,
): Record<string, string> {
  const hookVariables =
    service === 'hook-runner' ? (env.HOOKS_ENV ?? '').split(',').map((name) => name.trim()) : [];
  // A kubeconfig may run a credential plugin, which looks for its login in the home folder.
  const pluginVariables = service === 'tls-rotator' ? ['HOME'] : [];
  const names = [...SETTING_NAMES[service], ...NODE_VARIABLES, ...hookVariables, ...pluginVariables].filter(
    (name) => !isManaged(name) && env[name],
  );
  return Object.fromEntries(names.map((name) => [name, String(env[name])]));
}

/** Lists the settings in the environment that are ignored because `colonnade start` controls them. */
export function listIgnoredSettings(env: NodeJS.ProcessEnv): string[] {
  return [...ALL_SETTINGS].filter((name) => isManaged(name) && env[name]).sort();
}
