import { DOCTOR_RULE, type SignInSettings } from '@colonnade/contracts';
import { publicKeyOf, ruleOfKey } from '@colonnade/identity';
import { type Installation, isRetiring } from '../installation.ts';
import type { Service } from '../parts.ts';
import type { Secrets } from '../secrets.ts';

/** The operator gets this secret from the issuer and saves it in `secrets`. Without it, the client is public. */
export const CLIENT_SECRET = 'oidc-client-secret';

/** The key in `secrets` that `doctor` uses to sign in as an auditor once the bootstrap token is retired. */
export const DOCTOR_KEY = 'doctor-key';
const DOCTOR_TOKEN_TTL_S = 900;

/**
 * Creates the key if it is missing.
 * @throws any error from `Secrets.get`
 */
export const doctorKeyOf = (secrets: Secrets): Buffer => Buffer.from(secrets.get(DOCTOR_KEY));

/** The files for `sign_in`, keyed by setting. Both services verify a sign-in, but only pillar-api redeems its code. */
export function signInSettings(site: Installation, service: Service): Record<string, { text: string }> {
  const { description, secrets, url } = site;
  const { sign_in: block } = description;
  if (block === undefined || (service !== 'pillar-api' && service !== 'crypto-kms')) return {};
  const keys = isRetiring(site) && {
    root_public_key: secrets.get('root-key.pub'),
    ci: [
      ...block.ci,
      ruleOfKey(DOCTOR_RULE, publicKeyOf(doctorKeyOf(secrets)), 'auditor', DOCTOR_TOKEN_TTL_S),
    ],
  };
  const SIGN_IN_FILE = { text: JSON.stringify({ url, ...block, ...keys }, undefined, 2) };
  const secret = service === 'pillar-api' && block.people ? secrets.find(CLIENT_SECRET) : undefined;
  return secret === undefined
    ? { SIGN_IN_FILE }
    : { SIGN_IN_FILE, OIDC_CLIENT_SECRET_FILE: { text: secret } };
}

/** Parses a host's `sign-in` file. A missing or damaged file has no settings. */
export function readHostSettings(text = ''): Partial<SignInSettings> {
  try {
    return { ...JSON.parse(text) };
  } catch {
    return {};
  }
}

/** Returns the settings in a host's `sign-in` file only if they retire the bootstrap token. */
export function readRetiringSettings(text?: string): Partial<SignInSettings> | undefined {
  const settings = readHostSettings(text);
  return settings.retire_bootstrap_token === true ? settings : undefined;
}
