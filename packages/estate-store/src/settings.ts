import { pathToFileURL } from 'node:url';
import {
  filePath,
  type InferConfig,
  optionalSecretSetting,
  optionalSetting,
  plainText,
  setting,
} from '@colonnade/service-kit';
import { type EstateLocation, parseEstateLocation } from './location.ts';

/** The settings of a service that opens an estate. */
export const storeSettings = {
  store: setting('STORE_URL', parseEstateLocation, {
    help: 'The store: `sqlite:///path`, or `mongodb://host:port,…/database`. `STORE_PATH=/path` is short for `sqlite:///path`',
  }),
  storeUser: optionalSetting('STORE_USER', plainText, { help: 'MongoDB user' }),
  storePassword: optionalSecretSetting('STORE_PASSWORD', { help: 'Password of the MongoDB user' }),
  storeAuthDatabase: optionalSetting('STORE_AUTH_DATABASE', plainText, {
    help: 'Database that defines the user. Unset: `authSource` from the URL, or else `admin`',
  }),
  storeCaFile: optionalSetting('STORE_CA_FILE', filePath, {
    help: 'CA certificate for MongoDB. Set it to use TLS',
  }),
  storeCertificateKeyFile: optionalSetting('STORE_CERTIFICATE_KEY_FILE', filePath, {
    help: 'PEM file with the client certificate and key for MongoDB',
  }),
};

type Env = Readonly<Record<string, string | undefined>>;

/** Returns the environment for `readConfig`, with the `STORE_PATH` shorthand expanded to `STORE_URL`. */
export function withStoreUrl(env: Env): Env {
  if (env.STORE_URL || !env.STORE_PATH) return env;
  return { ...env, STORE_URL: `sqlite://${pathToFileURL(env.STORE_PATH).pathname}` };
}

/** Returns the store's location from the settings, including credentials and TLS files. */
export function getEstateLocation(config: InferConfig<typeof storeSettings>): EstateLocation {
  const { store, storeUser: user, storePassword, storeAuthDatabase: authDatabase } = config;
  if (store.kind === 'sqlite') return store;
  const tls = { caFile: config.storeCaFile, certificateKeyFile: config.storeCertificateKeyFile };
  const isTls = tls.caFile !== undefined || tls.certificateKeyFile !== undefined;
  const account = { user, password: storePassword?.reveal(), authDatabase };
  return { ...store, ...account, ...(isTls ? { tls } : {}) };
}
