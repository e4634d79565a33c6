import { ColonnadeError, formatQuantity } from '@colonnade/contracts';
import { createSecret, readPrivateText, type Secret } from './secret.ts';
import {
  commaSeparated,
  filePath,
  oneOf,
  plainText,
  portNumber,
  type SettingParser,
  trueOrFalse,
} from './setting-parsers.ts';
import { LOG_LEVELS } from './telemetry.ts';

export type Setting<T> = {
  env: string;
  parse: SettingParser<T>;
  help: string;
  /** The default, written as it would be in the environment. Undefined if there is none. */
  fallback: string | undefined;
  optional: boolean;
  secret: boolean;
};

export type Settings = Readonly<Record<string, Setting<unknown>>>;
export type InferConfig<S extends Settings> = {
  readonly [K in keyof S]: S[K] extends Setting<infer T> ? T : never;
};

type Env = Readonly<Record<string, string | undefined>>;

/** Declares a setting that is required unless it has a default. */
export function setting<T>(
  env: string,
  parse: SettingParser<T>,
  options: { help: string; default?: string },
): Setting<T> {
  return { env, parse, help: options.help, fallback: options.default, optional: false, secret: false };
}

export function optionalSetting<T>(
  env: string,
  parse: SettingParser<T>,
  options: { help: string },
): Setting<T | undefined> {
  return { env, parse, help: options.help, fallback: undefined, optional: true, secret: false };
}

/** Declares a secret, which is read from the file named by `<env>_FILE` (mode 0600) or from `<env>` itself. */
export function secretSetting(env: string, options: { help: string }): Setting<Secret> {
  return { env, parse: createSecret, help: options.help, fallback: undefined, optional: false, secret: true };
}

export function optionalSecretSetting(env: string, options: { help: string }): Setting<Secret | undefined> {
  return { ...secretSetting(env, options), optional: true };
}

/**
 * Reads all settings from an environment, treating an empty variable as unset.
 * @throws ColonnadeError `misconfigured`, listing every problem
 */
export function readConfig<S extends Settings>(settings: S, env: Env): InferConfig<S> {
  const problems: string[] = [];
  const config: Record<string, unknown> = {};
  for (const [key, definition] of Object.entries(settings)) {
    try {
      config[key] = readSetting(definition, env);
    } catch (error) {
      problems.push(
        `${definition.env}: ${error instanceof Error ? error.message : 'not readable'} (${definition.help})`,
      );
    }
  }
  if (problems.length > 0) {
    throw new ColonnadeError(
      'misconfigured',
      `the configuration has ${formatQuantity(problems.length, 'fault')}:\n  ${problems.join('\n  ')}`,
    );
  }
  return config as InferConfig<S>;
}

function readSetting(definition: Setting<unknown>, env: Env): unknown {
  const text =
    (definition.secret ? readSecretText(definition.env, env) : env[definition.env]) || definition.fallback;
  if (text !== undefined && text !== '') return definition.parse(text);
  if (definition.optional) return undefined;
  throw new Error(
    definition.secret ? `is missing; set ${definition.env}_FILE or ${definition.env}` : 'is missing; set it',
  );
}

function readSecretText(name: string, env: Env): string | undefined {
  const setting = `${name}_FILE`;
  const path = env[setting];
  return path ? readPrivateText(path, setting) : env[name];
}

/** The NATS connection settings that `connectService` in `packages/bus` takes. */
export function busSettings(user: string) {
  return {
    natsUrl: setting('NATS_URL', plainText, {
      help: 'NATS servers, `nats://host:port`, separated by commas',
      default: 'nats://127.0.0.1:4222',
    }),
    natsNkeySeed: secretSetting('NATS_NKEY_SEED', {
      help: `Seed or \`.creds\` file of the NATS user \`${user}\``,
    }),
    natsCaFile: optionalSetting('NATS_CA_FILE', filePath, {
      help: 'CA certificate for the NATS servers. Setting it enables TLS',
    }),
    natsCertFile: optionalSetting('NATS_CERT_FILE', filePath, {
      help: 'Client certificate, for NATS servers that require one',
    }),
    natsKeyFile: optionalSetting('NATS_KEY_FILE', filePath, { help: 'Private key for `NATS_CERT_FILE`' }),
    hostName: optionalSetting('HOST_NAME', plainText, {
      help: "The name under which `colonnade health` lists this host. `colonnade deploy` sets it. Defaults to the system's host name",
    }),
  };
}

/** The health and metrics settings for a service that has no other HTTP server. */
export function opsServerSettings(defaultPort: number, purpose = 'health and metrics') {
  return {
    opsHost: setting('OPS_HOST', plainText, { help: `Listen address for ${purpose}`, default: '127.0.0.1' }),
    opsPort: setting('OPS_PORT', portNumber, {
      help: 'Port for health and metrics, or 0 for any free port',
      default: String(defaultPort),
    }),
  };
}

export const fileWatchSettings = {
  unwatchedPaths: optionalSetting('UNWATCHED_PATHS', commaSeparated(filePath, { min: 1 }), {
    help: 'Comma-separated list of files that you supply again at each start, so that removing them is not reported as a loss. Use the exact paths that `health` names, because a folder does not cover the files in it',
  }),
};

export const rehearsalSettings = {
  isRehearsal: setting('REHEARSAL', trueOrFalse, {
    help: 'Run no hooks, call no webhooks and export no traces. `colonnade deploy` sets it for a rehearsal of a restore',
    default: 'false',
  }),
};

export const logSettings = {
  logLevel: setting('LOG_LEVEL', oneOf(LOG_LEVELS), {
    help: 'Minimum level of messages to log',
    default: 'info',
  }),
};
