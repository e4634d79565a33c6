// An installation's ID ties its store, keyring, streams and inboxes together. See docs/operate/lost-data.md.
import { z } from 'zod';
import { int } from './bus/codec.ts';
import { buildSubject, defineEndpoint } from './bus/endpoints.ts';
import { TASK_STATES_BUCKET, TASK_STATES_STREAM } from './pillars/task-states.ts';

export const LOST_DATA_PAGE = 'docs/operate/lost-data.md';

/** One entry marks all the streams. It has its own key in this bucket, which NATS's permissions name for each reader. */
export const STREAMS_MARK_SUBJECT = `$KV.${TASK_STATES_BUCKET}.installation`;
/** The request that reads this entry and no other. */
export const READ_STREAMS_MARK_SUBJECT = `$JS.API.DIRECT.GET.${TASK_STATES_STREAM}.${STREAMS_MARK_SUBJECT}`;

const zKeyIdentity = z.object({ kid: z.string(), fingerprint: z.string().nullable() });

export const zStreamsMark = z.object({
  installation: z.string(),
  /** The installations whose data this one has taken over on purpose. */
  former_ids: z.array(z.string()),
  keyring_created_ms: int().optional(),
  /** The newest key that the store has seen, by which crypto-kms recognizes an outdated keyring. */
  key: zKeyIdentity.optional(),
  /** Those that the store has seen. An outdated keyring must not carry them out. */
  undone_destructions_ms: z.array(int()).optional(),
});
export type StreamsMark = z.infer<typeof zStreamsMark>;

const zKeyringIdentity = z.object({
  installation: z.string(),
  /** Whether a store has used this keyring. If so, an empty store is not a new installation. */
  has_store: z.boolean(),
  /** Unknown without a root key. */
  created_ms: int().optional(),
  /** The versions of the pillars key, oldest first. One that may no longer decrypt has no fingerprint. */
  keys: z.array(zKeyIdentity),
  /** Identifies each destruction of a version of any key that was undone, by the time at which it was ordered. */
  undone_destructions_ms: z.array(int()).optional(),
});
export type KeyringIdentity = z.infer<typeof zKeyringIdentity>;

/** Says which installation the keyring belongs to. */
export const kmsDescribeInstallation = defineEndpoint({
  subject: buildSubject('kms', 'installation'),
  server: 'crypto-kms',
  callers: ['pillar-api', 'hook-runner', 'audit-sink', 'operator'],
  request: z.object({
    /** Also look for keys that another replica has just created. */
    refresh: z.boolean().optional(),
  }),
  response: zKeyringIdentity,
});

/** Records that a store uses the keyring. */
export const kmsRecordStore = defineEndpoint({
  subject: buildSubject('kms', 'record-store.api'),
  server: 'crypto-kms',
  callers: ['pillar-api'],
  request: z.object({ installation: z.string() }),
  response: z.object({}),
});

/** Says which store pillar-api uses. Every new, copied or restored store has an incarnation of its own. */
export const estateGetIncarnation = defineEndpoint({
  subject: buildSubject('estate', 'incarnation'),
  server: 'pillar-api',
  callers: ['pillar-merger'],
  request: z.object({}),
  response: z.object({ incarnation: z.string() }),
});

/** The keyring that a store needs. `key` is the newest version that the store has seen. */
export const zExpectedKeyring = z.object({
  installation: z.string(),
  key: zKeyIdentity.optional(),
});
export type ExpectedKeyring = z.infer<typeof zExpectedKeyring>;

/** Says how a keyring differs from the one that a store needs. Returns undefined for the same or a newer keyring. */
export function describeKeyringMismatch(
  { installation, key }: ExpectedKeyring,
  keyring: Omit<KeyringIdentity, 'has_store'>,
): string | undefined {
  if (keyring.installation !== installation)
    return `the store belongs to the installation ${installation}, but the keyring belongs to ${keyring.installation}`;
  if (key === undefined) return undefined;
  const found = keyring.keys.find(({ kid }) => kid === key.kid);
  if (found === undefined) return `the store expects the key ${key.kid}, which the keyring lacks`;
  if (found.fingerprint === null || found.fingerprint === key.fingerprint) return undefined;
  return `the store expects the key ${key.kid}, but the keyring has a different key with that name`;
}

/** Whether a keyring encrypts with the store's own key, as it does if its folder is lost but the KEK file is not. */
export function hasSameKey(
  { key }: Pick<ExpectedKeyring, 'key'>,
  { keys }: Pick<KeyringIdentity, 'keys'>,
): boolean {
  const newest = keys.at(-1);
  if (key === undefined || key.fingerprint === null) return false;
  return newest?.kid === key.kid && newest.fingerprint === key.fingerprint;
}

/** Data that doesn't belong with the rest. `place` is `store`, `keyring`, `streams`, `pillar-merger` or `hook-runner`. */
export const zInstallationFault = z.object({
  place: z.string(),
  title: z.string(),
  detail: z.string(),
  /** Set for a wrong keyring that has the right key, so that secrets are safe. */
  has_same_key: z.boolean().optional(),
});
export type InstallationFault = z.infer<typeof zInstallationFault>;
