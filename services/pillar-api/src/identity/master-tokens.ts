import {
  type CallContext,
  ColonnadeError,
  MASTER_TOKEN_LIFETIME_S,
  toIsoTime,
  withNewDeadline,
  type zMasterToken,
} from '@colonnade/contracts';
import type { z } from 'zod';
import type { Principal } from '../auth/authenticate.ts';
import type { KmsClient } from '../kms/kms.ts';

const CLEANUP_BUDGET_MS = 2000;

/** Asks crypto-kms to issue a token for a master, using the admin's grant. */
export async function issueMasterToken(
  kms: KmsClient,
  principal: Principal,
  master: string,
  lifetimeS: number | undefined,
  call: CallContext,
): Promise<z.output<typeof zMasterToken>> {
  const request = { master, lifetime_s: lifetimeS ?? MASTER_TOKEN_LIFETIME_S };
  const issued = await kms.issueMaster(principal, request, call);
  return { jti: issued.jti, token: issued.token, expires_at: toIsoTime(issued.expires_at_ms) };
}

/** Waits for the write that makes a new token valid, and tries to revoke the token if that write fails. */
export async function revokeIfWriteFails<T>(
  kms: KmsClient,
  principal: Principal,
  jti: string,
  call: CallContext,
  pendingWrite: Promise<T>,
): Promise<T> {
  try {
    return await pendingWrite;
  } catch (error) {
    // A failed revocation is harmless: the token was never shown, and no record lists it.
    await kms.revokeIdentity(principal, jti, withNewDeadline(CLEANUP_BUDGET_MS, call)).catch(() => {});
    throw error;
  }
}

/**
 * Builds the error for a deletion that hit a concurrent change after it had already revoked tokens in crypto-kms. Those
 * tokens stay revoked.
 */
export function toPartialDeleteError(error: unknown, summary: string, advice: string): unknown {
  if (!(error instanceof ColonnadeError)) return error;
  if (error.code !== 'conflict' && error.code !== 'precondition_failed') return error;
  return new ColonnadeError('conflict', `${summary}: ${error.message}. Read it again; ${advice}`, {
    cause: error,
  });
}
