import { createSecretKey, type KeyObject, randomBytes } from 'node:crypto';
import { deflateSync, inflateSync } from 'node:zlib';
import { ColonnadeError, LIMITS } from '@colonnade/contracts';
import { z } from 'zod';
import { decrypt, encrypt, KEY_BYTES, NONCE_BYTES } from '../envelope.ts';
import { type RootKey, sealKey, unsealKey, zSealedKey } from '../versions.ts';

const FORMAT = 'colonnade-kms-state/1';
const KEY_CONTEXT = 'state';
const LINEAGE_LENGTH = 256;

/** A snapshot as it is stored. The root key encrypts `key`, which encrypts the content. */
export const zSealedSnapshot = z.strictObject({
  format: z.literal(FORMAT),
  key: zSealedKey,
  nonce_b64: z.string(),
  ct_b64: z.string(),
});
export type SealedSnapshot = z.output<typeof zSealedSnapshot>;

export type RootKeys = { root: RootKey; oldRoot?: RootKey | undefined };
/** Maps each entry's name to its content. */
export type StateEntries = Map<string, string>;

/** The whole state of crypto-kms at one moment. */
export type StateSnapshot = {
  /** The snapshot key. It stays the same from one snapshot to the next, until `withNewKey` replaces it. */
  key: KeyObject;
  /** Previous keys in base64, kept to decrypt the local copy of a host that has been offline. */
  formerKeys?: readonly string[];
  /**
   * Whether `key` was once encrypted with a root key that has since been replaced. Anyone with the old root key could
   * recover `key` from an earlier snapshot and decrypt this one.
   */
  isKeyExposed?: boolean;
  sealedKey: SealedSnapshot['key'];
  number: number;
  /** The random IDs of this snapshot and its recent predecessors, newest first. */
  lineage: readonly string[];
  /** Whether the state has been moved to a folder. */
  isMovedOut: boolean;
  entries: ReadonlyMap<string, string>;
};

/** Creates an initial snapshot with a new key. */
export function createInitialSnapshot(root: RootKey, entries: StateSnapshot['entries']): StateSnapshot {
  return createNextSnapshot(
    { ...generateSnapshotKey(root), number: 0, lineage: [], isMovedOut: false, entries },
    {},
  );
}

/** Creates the successor of `previous` by applying these changes. */
export function createNextSnapshot(previous: StateSnapshot, changes: Partial<StateSnapshot>): StateSnapshot {
  const lineage = [randomBytes(9).toString('base64'), ...previous.lineage].slice(0, LINEAGE_LENGTH);
  return { ...previous, ...changes, number: previous.number + 1, lineage };
}

/** Returns the changes that give the next snapshot a fresh key, which only `root` has ever encrypted. */
export function withNewKey(root: RootKey, previous: StateSnapshot): Partial<StateSnapshot> {
  const formerKeys = listSnapshotKeys(previous).map((key) => key.export().toString('base64'));
  return { ...generateSnapshotKey(root), formerKeys, isKeyExposed: false };
}

/** Returns a snapshot's current key, followed by its previous ones. */
export function listSnapshotKeys({ key, formerKeys = [] }: StateSnapshot): KeyObject[] {
  return [key, ...formerKeys.map((text) => createSecretKey(text, 'base64'))];
}

function generateSnapshotKey(root: RootKey): Pick<StateSnapshot, 'key' | 'sealedKey'> {
  const key = createSecretKey(randomBytes(KEY_BYTES));
  return { key, sealedKey: sealSnapshotKey(root, key) };
}

/** Whether `later` is `earlier` or descends from it. Returns undefined if they are too far apart to tell. */
export function isSameOrDescendant(later: StateSnapshot, earlier: StateSnapshot): boolean | undefined {
  if (!listSnapshotKeys(later).some((key) => key.equals(earlier.key))) return false;
  const distance = later.number - earlier.number;
  return distance >= LINEAGE_LENGTH ? undefined : later.lineage[distance] === earlier.lineage[0];
}

export function sealSnapshotKey(root: RootKey, key: KeyObject): StateSnapshot['sealedKey'] {
  return sealKey(root, KEY_CONTEXT, key.export());
}

/** Compresses and encrypts a snapshot. @throws ColonnadeError `too_large` */
export function sealSnapshot({ key, sealedKey, entries, ...rest }: StateSnapshot): SealedSnapshot {
  const content = deflateSync(JSON.stringify({ ...rest, entries: [...entries] }), { level: 1 });
  if (content.length > LIMITS.kmsStateBytes) {
    const reason = `the state of crypto-kms would be over ${LIMITS.kmsStateBytes} bytes`;
    throw new ColonnadeError('too_large', `${reason}: delete API tokens, or let one-time tokens expire`);
  }
  const nonce = randomBytes(NONCE_BYTES);
  const ct_b64 = encrypt(key, nonce, buildAad(sealedKey), content);
  return { format: FORMAT, key: sealedKey, nonce_b64: nonce.toString('base64'), ct_b64 };
}

/**
 * Decrypts a snapshot.
 * @param knownKeys lets a process keep running after another process has changed the root key
 * @throws ColonnadeError `misconfigured` if the root key is wrong or the snapshot was modified
 */
export function unsealSnapshot(
  sealed: SealedSnapshot,
  { root, oldRoot }: RootKeys,
  knownKeys: readonly KeyObject[] = [],
): StateSnapshot {
  const matchingRoot = [root, oldRoot].find((candidate) => candidate?.id === sealed.key.root);
  for (const key of matchingRoot === undefined ? knownKeys : []) {
    const snapshot = decryptSnapshot(key, sealed);
    if (snapshot !== undefined) return snapshot;
  }
  const snapshot = decryptSnapshot(
    createSecretKey(unsealKey(matchingRoot ?? root, KEY_CONTEXT, sealed.key)),
    sealed,
  );
  if (snapshot !== undefined) return snapshot;
  throw new ColonnadeError(
    'misconfigured',
    'the state of crypto-kms cannot be decrypted: restore it as described in docs/security/keys.md',
  );
}

/** Returns undefined if the key is wrong or the snapshot was modified. */
function decryptSnapshot(key: KeyObject, sealed: SealedSnapshot): StateSnapshot | undefined {
  try {
    const nonce = Buffer.from(sealed.nonce_b64, 'base64');
    const content = decrypt(key, nonce, buildAad(sealed.key), Buffer.from(sealed.ct_b64, 'base64'));
    const { entries, ...rest } = JSON.parse(inflateSync(content).toString());
    return { ...rest, key, sealedKey: sealed.key, entries: new Map(entries) };
  } catch {
    return undefined;
  }
}

function buildAad({ root, nonce_b64, ct_b64 }: StateSnapshot['sealedKey']): string {
  return [FORMAT, root, nonce_b64, ct_b64].join(':');
}
