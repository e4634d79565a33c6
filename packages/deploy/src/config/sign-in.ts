import type { Installation } from '../installation.ts';
import type { Service } from '../parts.ts';

/** The operator brings this file of `secrets` from the issuer. Without it, the client is public. */
const CLIENT_SECRET = 'oidc-client-secret';

/** The files for `sign_in`, by their settings. Both services check a sign-in, but only pillar-api redeems its code. */
export function signInSettings(
  { description, secrets, url }: Installation,
  service: Service,
): Record<string, { text: string }> {
  const { sign_in: block } = description;
  if (block === undefined || (service !== 'pillar-api' && service !== 'crypto-kms')) return {};
  const SIGN_IN_FILE = { text: JSON.stringify({ url, ...block }, undefined, 2) };
  const secret = service === 'pillar-api' && block.people ? secrets.find(CLIENT_SECRET) : undefined;
  return secret === undefined
    ? { SIGN_IN_FILE }
    : { SIGN_IN_FILE, OIDC_CLIENT_SECRET_FILE: { text: secret } };
}
