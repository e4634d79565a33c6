import { ColonnadeError, masterTokenSubject, WORKLOAD_AUDIENCE } from '@colonnade/contracts';
import { createMasterVerifier, createWorkloadVerifier, type KmsPublicKeyCache } from '@colonnade/identity';

/** Checks a master's token. @throws ColonnadeError `unauthorized`, `kms_unavailable` */
export type VerifyMasterToken = (token: string, master: string) => Promise<{ tokenId: string }>;

/**
 * Verifies the tokens that crypto-kms signs for masters. Revocation is checked separately, against the estate.
 * @param onUse called for each valid token that its master cannot renew by itself
 */
export function createMasterTokenVerifier(
  keys: KmsPublicKeyCache,
  nowMs: () => number = Date.now,
  onUse?: (token: { master: string; id: string; ends_at_ms: number; lifetime_ms: number }) => void,
  isExtended?: Parameters<typeof createMasterVerifier>[0]['isExtended'],
): VerifyMasterToken {
  const verify = createMasterVerifier({
    findKey: keys.findMasterKey,
    verifyWorkload: createWorkloadVerifier({ keys, audience: WORKLOAD_AUDIENCE, nowMs }),
    isExtended,
    nowMs,
  });
  return async (token, master) => {
    const { sub, tokenId, expiresAtMs, issuedAtMs = 0 } = await verify(token);
    if (sub !== masterTokenSubject(master))
      throw new ColonnadeError('unauthorized', 'the token belongs to another master');
    if (expiresAtMs !== undefined)
      onUse?.({ master, id: tokenId, ends_at_ms: expiresAtMs, lifetime_ms: expiresAtMs - issuedAtMs });
    return { tokenId };
  };
}
