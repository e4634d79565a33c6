/** What the processes of crypto-kms share where they have no common folder. It keeps one message of each subject. */
export const KMS_STATE_STREAM = 'KMS_STATE';
/** The whole state, encrypted. */
export const KMS_SNAPSHOT_SUBJECT = 'colonnade.kms-state.v1.snapshot';
/** Empty. A process writes one and reads up to it, to know that it has the newest snapshot. */
export const KMS_BARRIER_SUBJECT = 'colonnade.kms-state.v1.barrier';

/** Grants that were used: one subject for the hash of each. */
export const KMS_USED_STREAM = 'KMS_USED';
export const KMS_USED_PREFIX = 'colonnade.kms-used.v1';
/** How long a used grant is remembered: longer than it lives, with the clock skew of both sides. */
export const KMS_USED_KEEP_MS = 120_000;

/** These exist only where `KMS_STATE` is `stream`. */
export const KMS_STREAMS: readonly string[] = [KMS_STATE_STREAM, KMS_USED_STREAM];
