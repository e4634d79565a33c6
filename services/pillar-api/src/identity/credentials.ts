// Masters and services list only the IDs of their tokens and enrollments. The kinds, expiries and uses are evidence,
// which can be missing, so an ID without any is never revoked as expired.

import { type CallContext, toColonnadeError } from '@colonnade/contracts';
import type { EstateStore, MinionEvidence } from '@colonnade/estate-store';
import type { Principal } from '../auth/authenticate.ts';
import type { KmsClient } from '../kms/kms.ts';
import { readClock, recordMinionEvidence } from '../minions/states/record.ts';
import type { Telemetry } from '../telemetry.ts';

type Store = Pick<EstateStore, 'snapshot' | 'recordMinionEvidence' | 'getCredentials'>;
type CredentialNote = NonNullable<MinionEvidence['credentials']>[number];
export type CredentialMetadata = Omit<CredentialNote, 'master' | 'service'>;

/** A use is stored at most this often. */
const USE_RECORD_INTERVAL_MS = 300_000;

export const hasExpired = ({ expiresAtMs }: CredentialMetadata): boolean =>
  expiresAtMs !== undefined && expiresAtMs < Date.now();

export async function readCredentialMetadata(
  store: Store,
  ids: readonly string[],
): Promise<CredentialMetadata[]> {
  const notes = await store.getCredentials((await readClock(store)).incarnation, ids);
  return ids.map((id, index) => ({ ...notes[index], id }));
}

/**
 * Revokes the expired tokens, and the enrollments that expired unused. The note of a use can be missing, so crypto-kms
 * checks that no host has a key.
 * @returns the revoked IDs
 */
export async function revokeExpiredCredentials(
  store: Store,
  kms: KmsClient,
  { principal, call }: { principal: Principal; call: CallContext },
  ids: readonly string[],
  nowMs: number,
): Promise<string[]> {
  const revoke = async ({ id }: CredentialMetadata) => {
    try {
      await kms.revokeUnlessEnrolled(principal, id, call);
      return [id];
    } catch (error) {
      if (toColonnadeError(error).code === 'conflict') return [];
      throw error;
    }
  };
  const expired = (await readCredentialMetadata(store, ids)).filter(
    ({ expiresAtMs = nowMs }) => expiresAtMs < nowMs,
  );
  return (await Promise.all(expired.map(revoke))).flat();
}

/** Stores a new credential or its use. A failure is only logged, because the credential works without the note. */
export async function recordCredentialMetadata(
  store: Store,
  telemetry: Pick<Telemetry, 'jobFailed'>,
  credential: CredentialNote,
): Promise<void> {
  const { id, usedAtMs = 0 } = credential;
  try {
    const [existing] = await readCredentialMetadata(store, [id]);
    if (existing?.usedAtMs !== undefined && Math.abs(usedAtMs - existing.usedAtMs) < USE_RECORD_INTERVAL_MS)
      return;
    await recordMinionEvidence(store, { credentials: [credential] });
  } catch (error) {
    telemetry.jobFailed('noteCredential', error);
  }
}
