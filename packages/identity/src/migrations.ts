// Up to 0.7.0, a master's token lasted 365 days by default. Its claims can't change, so the upgrade notes in the estate
// which tokens are in use, and verifiers accept those for today's default lifetime.
import { MASTER_TOKEN_LIFETIME_S } from '@colonnade/contracts';
import { decodeJwt } from 'jose';

const FORMER_DEFAULT_LIFETIME_S = 365 * 86_400;

/** Marks a newer token, so that it expires on time even if its creator chose 365 days. */
export const EXACT_EXPIRY_CLAIMS = { exact_exp: true };

/** How much longer than its `exp` an extended token lasts. */
export const TOKEN_EXTENSION_S = MASTER_TOKEN_LIFETIME_S - FORMER_DEFAULT_LIFETIME_S;

/** Returns how many milliseconds the upgrade may have added to a token. Doesn't verify it. */
export function readPossibleExtensionMs(token: string): number {
  try {
    const { iat, exp, exact_exp } = decodeJwt(token);
    const hasFormerDefault =
      exact_exp === undefined && Number(exp) - Number(iat) === FORMER_DEFAULT_LIFETIME_S;
    return hasFormerDefault ? TOKEN_EXTENSION_S * 1000 : 0;
  } catch {
    return 0;
  }
}
