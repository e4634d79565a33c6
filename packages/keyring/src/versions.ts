import { createHmac, createSecretKey, type KeyObject, randomBytes, randomFillSync } from 'node:crypto';
import path from 'node:path';
import { ColonnadeError, decode, int, type KEY_STATES } from '@colonnade/contracts';
import { z } from 'zod';
import { decodeBase64, decrypt, encrypt, KEY_BYTES, type Kek, NONCE_BYTES, TAG_BYTES } from './envelope.ts';
import type { KmsStateStore } from './state/state.ts';

export const zKeyName = z
  .string()
  .regex(/^[a-z][a-z0-9-]{0,47}$/u, 'a key name may contain only a–z, 0–9 and -');

/** The key that encrypts every key in the keyring. It never encrypts pillar values, and never leaves this service. */
export type RootKey = { id: string; key: KeyObject };

export const zSealedKey = z.strictObject({
  v: int({ min: 1, max: 1 }),
  root: z.string(),
  nonce_b64: z.string(),
  ct_b64: z.string(),
});
type SealedKey = z.output<typeof zSealedKey>;

/**
 * The file for one version of a named key. Only erasure or a root key change modifies it. Times are in milliseconds
 * since the epoch.
 */
const zVersionFile = z.strictObject({
  format: z.literal('colonnade-key-version/1'),
  name: zKeyName,
  version: int({ min: 1 }),
  /** The ID that `$enc` uses to refer to this version. */
  kid: z.string().min(1).max(128),
  created_at_ms: int({ min: 0 }),
  /**
   * When the version starts encrypting. It is published earlier so that every replica can decrypt its output from the
   * start.
   */
  active_from_ms: int({ min: 0 }),
  /** Null once the key has been erased. */
  sealed: zSealedKey.nullable(),
  destroyed_at_ms: int({ min: 0 }).nullable(),
});
export type VersionFile = z.output<typeof zVersionFile>;

/** Formats a key version for audit records. This is unambiguous because a key name can't contain a colon. */
export function formatVersionRef(name: string, version: number): string {
  return `${name}:${version}`;
}

export type KeyState = (typeof KEY_STATES)[number];

/**
 * Derives each version's state from the timestamps: the newest usable version is active, and older ones only decrypt.
 * The state is never stored, so replicas can't disagree for longer than their clocks differ.
 */
export function computeVersionStates(
  versions: readonly VersionFile[],
  nowMs: number,
  destroyedVersions: { has(version: number): boolean },
): Map<number, KeyState> {
  const active = findActiveVersion(versions, nowMs)?.version ?? 0;
  return new Map(
    versions.map((file) => {
      if (file.destroyed_at_ms !== null || destroyedVersions.has(file.version))
        return [file.version, 'destroyed'];
      if (file.version === active) return [file.version, 'active'];
      // A version that a later one has overtaken never becomes active.
      return [file.version, file.version > active ? 'prepublished' : 'retired'];
    }),
  );
}

/** Returns the version that currently encrypts. */
export function findActiveVersion(versions: readonly VersionFile[], nowMs: number): VersionFile | undefined {
  return versions
    .filter((file) => file.destroyed_at_ms === null && file.active_from_ms <= nowMs)
    .sort((a, b) => b.version - a.version)[0];
}

/**
 * Returns the age of the active version, which determines when to rotate, or undefined if a new version is already
 * pending.
 * @param maxPendingMs see `hasPendingVersion`
 */
export function getActiveVersionAgeMs(
  versions: readonly VersionFile[],
  nowMs: number,
  maxPendingMs: number,
): number | undefined {
  const active = findActiveVersion(versions, nowMs);
  if (active === undefined || hasPendingVersion(versions, nowMs, maxPendingMs)) return undefined;
  return nowMs - active.active_from_ms;
}

/**
 * Whether a new version is pending.
 * @param maxPendingMs ignore versions that activate further ahead than this, because a wrong clock created them
 */
export function hasPendingVersion(
  versions: readonly VersionFile[],
  nowMs: number,
  maxPendingMs: number,
): boolean {
  const active = findActiveVersion(versions, nowMs)?.version ?? 0;
  return versions.some((file) => file.version > active && file.active_from_ms <= nowMs + maxPendingMs);
}

/** The version files of one key, and the keys in them. Decisions about the versions are kept in the change log. */
export type VersionFiles = {
  files(): readonly VersionFile[];
  /** Looks up a version by kid. `key` is undefined if it has been erased. */
  find(kid: string): { file: VersionFile; key: KeyObject | undefined } | undefined;
  /**
   * Whether any version is encrypted with a root key that this process doesn't have. If so, a version created here
   * would be encrypted with a retired root key.
   */
  hasRootKeyChanged(): boolean;
  /**
   * Loads versions that other replicas have created, and re-encrypts any that still use the old root key. Returns
   * whether anything changed.
   */
  refresh(): Promise<boolean>;
  /** Returns false if a version with this number already exists. */
  create(
    version: number,
    times: { nowMs: number; activeFromMs: number },
    importedKek?: Kek,
  ): Promise<boolean>;
  /** Removes the key but keeps the file, as a record that the version existed. */
  erase(version: number, destroyedAtMs: number): Promise<void>;
};

type VersionFilesOptions = {
  state: KmsStateStore;
  dir: string;
  name: string;
  root: RootKey;
  /** Keys encrypted with this root key are re-encrypted with `root`. Pillar values don't change. */
  oldRoot?: RootKey | undefined;
};

/**
 * Reads nothing until `refresh` is called, which throws ColonnadeError `misconfigured` for the wrong root key or a
 * corrupt file.
 */
export function openVersionFiles(options: VersionFilesOptions): VersionFiles {
  const { state, dir, name, root } = options;
  state.open(dir);
  const loaded = new Map<number, { file: VersionFile; key: KeyObject | undefined }>();
  const refresh = async (): Promise<boolean> => {
    let isNew = false;
    for (const entry of state.list(dir)) {
      const file = await readVersion(state, dir, entry, name);
      const cached = loaded.get(file.version);
      if (
        cached?.file.destroyed_at_ms === file.destroyed_at_ms &&
        cached.file.sealed?.root === file.sealed?.root
      )
        continue;
      // Re-encrypting a version with another root key doesn't change the key, so keep the one already loaded.
      const cachedKey = hasUnknownRootKey(file, options) ? cached?.key : undefined;
      loaded.set(file.version, { file, key: cachedKey ?? (await openVersion(file, options)) });
      isNew = true;
    }
    return isNew;
  };
  return {
    files: () => [...loaded.values()].map(({ file }) => file),
    find(kid) {
      for (const entry of loaded.values()) if (entry.file.kid === kid) return entry;
      return undefined;
    },
    hasRootKeyChanged: () => [...loaded.values()].some(({ file }) => hasUnknownRootKey(file, options)),
    refresh,
    async create(version, { nowMs, activeFromMs }, importedKek) {
      const bytes = importedKek?.key.export() ?? randomFillSync(Buffer.allocUnsafeSlow(KEY_BYTES));
      const kid = importedKek?.kid ?? `${name}-v${version}`;
      try {
        return await state.create(path.join(dir, getVersionFileName(version)), zVersionFile, {
          format: 'colonnade-key-version/1',
          name,
          version,
          kid,
          created_at_ms: nowMs,
          active_from_ms: activeFromMs,
          sealed: sealKey(root, buildKeyContext(name, version, kid), bytes),
          destroyed_at_ms: null,
        });
      } finally {
        bytes.fill(0);
      }
    },
    async erase(version, destroyedAtMs) {
      const file = loaded.get(version)?.file;
      if (file === undefined) return;
      const erasedFile = { ...file, sealed: null, destroyed_at_ms: destroyedAtMs };
      await state.replace(path.join(dir, getVersionFileName(version)), zVersionFile, erasedFile);
      loaded.set(version, { file: erasedFile, key: undefined });
    },
  };
}

async function readVersion(
  state: KmsStateStore,
  dir: string,
  entry: string,
  name: string,
): Promise<VersionFile> {
  const file = await state.read(path.join(dir, entry), zVersionFile);
  const matchesName = file !== undefined && file.name === name && getVersionFileName(file.version) === entry;
  if (matchesName) return file;
  throw new ColonnadeError(
    'misconfigured',
    `${state.locate(path.join(dir, entry))} contains a version that does not match its file name`,
  );
}

/**
 * Whether a version file that has changed is still the same version, as it is after an erasure or a root key change.
 * @throws ColonnadeError if it is damaged
 */
export function isSameKeyVersion(
  content: Uint8Array,
  earlier: Uint8Array,
  root: RootKey | undefined,
): boolean {
  const { name, version, kid, sealed, created_at_ms } = decode(zVersionFile, content);
  if (root && sealed?.root === root.id) unsealKey(root, buildKeyContext(name, version, kid), sealed).fill(0);
  return created_at_ms === decode(zVersionFile, earlier).created_at_ms;
}

/** Whether the version is encrypted with neither the current nor the old root key. */
function hasUnknownRootKey({ sealed }: VersionFile, { root, oldRoot }: VersionFilesOptions): boolean {
  return sealed !== null && sealed.root !== root.id && sealed.root !== oldRoot?.id;
}

/** Decrypts a version, and re-encrypts it if it still uses the old root key. */
async function openVersion(
  file: VersionFile,
  { state, dir, root, oldRoot }: VersionFilesOptions,
): Promise<KeyObject | undefined> {
  if (file.sealed === null) return undefined;
  const context = buildKeyContext(file.name, file.version, file.kid);
  const isOld = oldRoot !== undefined && file.sealed.root === oldRoot.id && oldRoot.id !== root.id;
  const bytes = unsealKey(isOld ? oldRoot : root, context, file.sealed);
  try {
    if (isOld) {
      const resealedFile = { ...file, sealed: sealKey(root, context, bytes) };
      await state.replace(path.join(dir, getVersionFileName(file.version)), zVersionFile, resealedFile);
    }
    return createSecretKey(bytes);
  } finally {
    bytes.fill(0);
  }
}

function getVersionFileName(version: number): string {
  return `v${String(version).padStart(6, '0')}.json`;
}

function buildKeyContext(name: string, version: number, kid: string): string {
  return `${name}:${version}:${kid}`;
}

/** Derives an ID that reveals nothing about the root key, so that a file can say which root key it needs. */
export function toRootKey(key: KeyObject): RootKey {
  const id = createHmac('sha256', key).update('colonnade root key id').digest('hex').slice(0, 16);
  return { id, key };
}

/**
 * Encrypts a key with the root key.
 * @param context identifies the key, so that one file can't be substituted for another
 */
export function sealKey(root: RootKey, context: string, bytes: Uint8Array): SealedKey {
  const nonce = randomBytes(NONCE_BYTES);
  const ct_b64 = encrypt(root.key, nonce, buildAad(root, context), bytes);
  return { v: 1, root: root.id, nonce_b64: nonce.toString('base64'), ct_b64 };
}

/**
 * Decrypts the output of `sealKey`.
 * @returns the key's bytes, which the caller must zero after use
 * @throws ColonnadeError `misconfigured` if the root key is wrong or the file was modified
 */
export function unsealKey(root: RootKey, context: string, sealed: SealedKey): Buffer {
  const createKeyError = (reason: string) =>
    new ColonnadeError('misconfigured', `the key ${context} ${reason}`);
  if (sealed.root !== root.id)
    throw createKeyError(
      `is encrypted with the root key ${sealed.root}, but the configured root key is ${root.id}`,
    );
  const nonce = decodeBase64(sealed.nonce_b64);
  const bytes = decodeBase64(sealed.ct_b64);
  if (nonce?.length !== NONCE_BYTES || bytes?.length !== KEY_BYTES + TAG_BYTES)
    throw createKeyError('is not a valid encrypted key');
  try {
    return decrypt(root.key, nonce, buildAad(root, context), bytes);
  } catch {
    throw createKeyError('cannot be decrypted: it was changed, or belongs to another keyring');
  }
}

function buildAad(root: RootKey, context: string): string {
  return `colonnade-keyring:${root.id}:${context}`;
}
