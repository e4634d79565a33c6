/**
 * Holds the state that crypto-kms processes share when they have no common folder. It keeps one message per subject.
 */
export const KMS_STATE_STREAM = 'KMS_STATE';
/** The whole state, encrypted. */
export const KMS_SNAPSHOT_SUBJECT = 'colonnade.kms-state.v1.snapshot';
/** A process publishes an empty message here and reads up to it, to be sure that it has the newest snapshot. */
export const KMS_READ_BARRIER_SUBJECT = 'colonnade.kms-state.v1.barrier';

/** Records used grants, with one subject per grant hash. */
export const KMS_USED_GRANTS_STREAM = 'KMS_USED';
export const KMS_USED_GRANTS_PREFIX = 'colonnade.kms-used.v1';
/** How long a used grant is remembered. This must exceed its lifetime plus the clock skew on both sides. */
export const KMS_USED_GRANTS_RETENTION_MS = 120_000;

/** These streams exist only if `KMS_STATE` is `stream`. */
export const KMS_STREAMS: readonly string[] = [KMS_STATE_STREAM, KMS_USED_GRANTS_STREAM];
