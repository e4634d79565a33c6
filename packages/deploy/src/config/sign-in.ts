import { DOCTOR_RULE_NAME, type SignInSettings } from '@colonnade/contracts';
import { buildKeySignInRule, derivePublicKey } from '@colonnade/identity';
import { type Installation, isBootstrapTokenRetired } from '../installation.ts';
import type { Service } from '../parts.ts';
import type { SecretsFolder } from '../secrets.ts';

/** The operator gets this secret from the issuer and saves it in `secrets`. Without it, the client is public. */
export const CLIENT_SECRET_FILE = 'oidc-client-secret';

/** The key in `secrets` that `doctor` uses to sign in as an auditor once the bootstrap token is retired. */
export const DOCTOR_KEY_FILE = 'doctor-key';
const DOCTOR_TOKEN_TTL_S = 900;

/**
 * Creates the key if it is missing.
 * @throws any error from `SecretsFolder.get`
 */
export const ensureDoctorKey = (secrets: SecretsFolder): Buffer => Buffer.from(secrets.get(DOCTOR_KEY_FILE));

/** The files for `sign_in`, keyed by setting. Both services verify a sign-in, but only pillar-api redeems its code. */
export function buildSignInSettings(site: Installation, service: Service): Record<string, { text: string }> {
  const { config, secrets, url } = site;
  const { sign_in: signInConfig } = config;
  if (signInConfig === undefined || (service !== 'pillar-api' && service !== 'crypto-kms')) return {};
  const keys = isBootstrapTokenRetired(site) && {
    root_public_key: secrets.get('root-key.pub'),
    ci: [
      ...signInConfig.ci,
      buildKeySignInRule(
        DOCTOR_RULE_NAME,
        derivePublicKey(ensureDoctorKey(secrets)),
        'auditor',
        DOCTOR_TOKEN_TTL_S,
      ),
    ],
  };
  const console_url = service === 'pillar-api' ? config.console_url : undefined;
  const SIGN_IN_FILE = { text: JSON.stringify({ url, console_url, ...signInConfig, ...keys }, undefined, 2) };
  const secret =
    service === 'pillar-api' && signInConfig.people ? secrets.find(CLIENT_SECRET_FILE) : undefined;
  return secret === undefined
    ? { SIGN_IN_FILE }
    : { SIGN_IN_FILE, OIDC_CLIENT_SECRET_FILE: { text: secret } };
}

/** Parses a host's `sign-in` file. A missing or damaged file has no settings. */
export function parseSignInFile(text = ''): Partial<SignInSettings> {
  try {
    return { ...JSON.parse(text) };
  } catch {
    return {};
  }
}

/** Returns the settings in a host's `sign-in` file only if they retire the bootstrap token. */
export function parseSignInIfBootstrapRetired(text?: string): Partial<SignInSettings> | undefined {
  const settings = parseSignInFile(text);
  return settings.retire_bootstrap_token === true ? settings : undefined;
}
