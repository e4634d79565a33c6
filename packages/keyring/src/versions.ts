import { createHmac, createSecretKey, type KeyObject, randomBytes, randomFillSync } from 'node:crypto';
import path from 'node:path';
import { ColonnadeError, int, type KEY_STATES } from '@colonnade/contracts';
import { z } from 'zod';
import { decodeBase64, decrypt, encrypt, KEY_BYTES, type Kek, NONCE_BYTES, TAG_BYTES } from './envelope.ts';
import type { State } from './state/state.ts';

export const zKeyName = z.string().regex(/^[a-z][a-z0-9-]{0,47}$/u, 'a key name is a–z, 0–9 and -');

/** What every key of the keyring is sealed with. It seals nothing else, and never leaves this service. */
export type RootKey = { id: string; key: KeyObject };

/** A key of the keyring as it lies on the disk. */
export const zSealedKey = z.strictObject({
  v: int({ min: 1, max: 1 }),
  root: z.string(),
  nonce_b64: z.string(),
  ct_b64: z.string(),
});
type SealedKey = z.output<typeof zSealedKey>;

/** One version of a named key, one file: nothing but its end is ever changed. Times are milliseconds since the epoch. */
const zVersionFile = z.strictObject({
  format: z.literal('colonnade-key-version/1'),
  name: zKeyName,
  version: int({ min: 1 }),
  /** What `$enc` names it by. */
  kid: z.string().min(1).max(128),
  created_at_ms: int({ min: 0 }),
  /** From then on it seals; before, it is there only so that every replica can open what it will seal. */
  active_from_ms: int({ min: 0 }),
  /** Null once it is destroyed. */
  sealed: zSealedKey.nullable(),
  destroyed_at_ms: int({ min: 0 }).nullable(),
});
export type VersionFile = z.output<typeof zVersionFile>;

/** How one version of a key reads on record; a key's name holds no colon. */
export function versionRef(name: string, version: number): string {
  return `${name}:${version}`;
}

export type KeyState = (typeof KEY_STATES)[number];

/**
 * The state of each version of one key, by its own times and those of the others: the newest that may be used is active,
 * older ones only open. No state is stored, so no two replicas can disagree for longer than their clocks do.
 * @param ended versions that are given up
 */
export function statesOf(
  versions: readonly VersionFile[],
  nowMs: number,
  ended: { has(version: number): boolean },
): Map<number, KeyState> {
  const active = activeOf(versions, nowMs)?.version;
  return new Map(
    versions.map((one) => {
      if (one.destroyed_at_ms !== null || ended.has(one.version)) return [one.version, 'destroyed'];
      if (one.version === active) return [one.version, 'active'];
      return [one.version, one.active_from_ms > nowMs ? 'prepublished' : 'retired'];
    }),
  );
}

/** The version that seals now. */
export function activeOf(versions: readonly VersionFile[], nowMs: number): VersionFile | undefined {
  return versions
    .filter((one) => one.destroyed_at_ms === null && one.active_from_ms <= nowMs)
    .sort((a, b) => b.version - a.version)[0];
}

/**
 * The age of the active version, which says when the next is due. Undefined: a next version exists already.
 * @param farMs as isNextWaiting
 */
export function ageOfActiveMs(
  versions: readonly VersionFile[],
  nowMs: number,
  farMs: number,
): number | undefined {
  const active = activeOf(versions, nowMs);
  if (active === undefined || isNextWaiting(versions, nowMs, farMs)) return undefined;
  return nowMs - active.active_from_ms;
}

/**
 * Whether a version waits for its first use.
 * @param farMs one that lies further ahead was made by a wrong clock, and is not waited for
 */
export function isNextWaiting(versions: readonly VersionFile[], nowMs: number, farMs: number): boolean {
  const active = activeOf(versions, nowMs)?.version ?? 0;
  return versions.some((one) => one.version > active && one.active_from_ms <= nowMs + farMs);
}

/** The files of one key's versions, and the keys they hold; what was decided about them stands elsewhere. */
export type VersionFiles = {
  files(): readonly VersionFile[];
  /** Its key, unless that was erased. */
  find(kid: string): { file: VersionFile; key: KeyObject | undefined } | undefined;
  /**
   * Whether a version is sealed by a root key that this process lacks. A version made here would then be sealed by a
   * retired root key.
   */
  isMoved(): boolean;
  /** Reads what other replicas have made, and seals anew what is the old root key's. Returns whether there is something new. */
  refresh(): Promise<boolean>;
  /** Returns false when a version of this number exists. */
  make(version: number, times: { nowMs: number; activeFromMs: number }, given?: Kek): Promise<boolean>;
  /** Leaves a file without the key, which shows that the version existed. */
  erase(version: number, destroyedAtMs: number): Promise<void>;
};

type VersionFilesOptions = {
  state: State;
  dir: string;
  name: string;
  root: RootKey;
  /** Keys sealed by this one are sealed anew by `root`; values stay as they are. */
  oldRoot?: RootKey | undefined;
};

/** Nothing is read before `refresh`, which throws ColonnadeError `misconfigured`: a root key that cannot open one, a broken file. */
export function openVersionFiles(options: VersionFilesOptions): VersionFiles {
  const { state, dir, name, root } = options;
  state.open(dir);
  const loaded = new Map<number, { file: VersionFile; key: KeyObject | undefined }>();
  const refresh = async (): Promise<boolean> => {
    let isNew = false;
    for (const entry of state.list(dir)) {
      const file = await readVersion(state, dir, entry, name);
      const known = loaded.get(file.version);
      if (
        known?.file.destroyed_at_ms === file.destroyed_at_ms &&
        known.file.sealed?.root === file.sealed?.root
      )
        continue;
      // A version that another root key has sealed again is still the key that was read before.
      const kept = isForeign(file, options) ? known?.key : undefined;
      loaded.set(file.version, { file, key: kept ?? (await openVersion(file, options)) });
      isNew = true;
    }
    return isNew;
  };
  return {
    files: () => [...loaded.values()].map(({ file }) => file),
    find(kid) {
      for (const one of loaded.values()) if (one.file.kid === kid) return one;
      return undefined;
    },
    isMoved: () => [...loaded.values()].some(({ file }) => isForeign(file, options)),
    refresh,
    async make(version, { nowMs, activeFromMs }, given) {
      const bytes = given?.key.export() ?? randomFillSync(Buffer.allocUnsafeSlow(KEY_BYTES));
      const kid = given?.kid ?? `${name}-v${version}`;
      try {
        return await state.create(path.join(dir, fileName(version)), zVersionFile, {
          format: 'colonnade-key-version/1',
          name,
          version,
          kid,
          created_at_ms: nowMs,
          active_from_ms: activeFromMs,
          sealed: sealKey(root, contextOf(name, version, kid), bytes),
          destroyed_at_ms: null,
        });
      } finally {
        bytes.fill(0);
      }
    },
    async erase(version, destroyedAtMs) {
      const file = loaded.get(version)?.file;
      if (file === undefined) return;
      const gone = { ...file, sealed: null, destroyed_at_ms: destroyedAtMs };
      await state.replace(path.join(dir, fileName(version)), zVersionFile, gone);
      loaded.set(version, { file: gone, key: undefined });
    },
  };
}

async function readVersion(state: State, dir: string, entry: string, name: string): Promise<VersionFile> {
  const file = await state.read(path.join(dir, entry), zVersionFile);
  const fits = file !== undefined && file.name === name && fileName(file.version) === entry;
  if (fits) return file;
  throw new ColonnadeError(
    'misconfigured',
    `${state.place(path.join(dir, entry))} is not the version its name says`,
  );
}

/** Whether neither root key here opens it. */
function isForeign({ sealed }: VersionFile, { root, oldRoot }: VersionFilesOptions): boolean {
  return sealed !== null && sealed.root !== root.id && sealed.root !== oldRoot?.id;
}

/** Opens a version, and seals it anew when it is still the old root key's. */
async function openVersion(
  file: VersionFile,
  { state, dir, root, oldRoot }: VersionFilesOptions,
): Promise<KeyObject | undefined> {
  if (file.sealed === null) return undefined;
  const context = contextOf(file.name, file.version, file.kid);
  const isOld = oldRoot !== undefined && file.sealed.root === oldRoot.id && oldRoot.id !== root.id;
  const bytes = openKey(isOld ? oldRoot : root, context, file.sealed);
  try {
    if (isOld) {
      const renewed = { ...file, sealed: sealKey(root, context, bytes) };
      await state.replace(path.join(dir, fileName(file.version)), zVersionFile, renewed);
    }
    return createSecretKey(bytes);
  } finally {
    bytes.fill(0);
  }
}

function fileName(version: number): string {
  return `v${String(version).padStart(6, '0')}.json`;
}

function contextOf(name: string, version: number, kid: string): string {
  return `${name}:${version}:${kid}`;
}

/** Names a root key without telling anything of it, so that a file says which one it needs. */
export function toRootKey(key: KeyObject): RootKey {
  const id = createHmac('sha256', key).update('colonnade root key id').digest('hex').slice(0, 16);
  return { id, key };
}

/** Encrypts a key with the root key. @param context what the key is, so that no file can stand in for another */
export function sealKey(root: RootKey, context: string, bytes: Uint8Array): SealedKey {
  const nonce = randomBytes(NONCE_BYTES);
  const ct_b64 = encrypt(root.key, nonce, aadOf(root, context), bytes);
  return { v: 1, root: root.id, nonce_b64: nonce.toString('base64'), ct_b64 };
}

/**
 * Decrypts what `sealKey` made.
 * @returns the bytes of the key, for the caller to fill after use
 * @throws ColonnadeError `misconfigured`: another root key, or a file that was changed
 */
export function openKey(root: RootKey, context: string, sealed: SealedKey): Buffer {
  const fault = (why: string) => new ColonnadeError('misconfigured', `the key ${context} ${why}`);
  if (sealed.root !== root.id)
    throw fault(`is sealed by the root key ${sealed.root}, and the root key given is ${root.id}`);
  const nonce = decodeBase64(sealed.nonce_b64);
  const bytes = decodeBase64(sealed.ct_b64);
  if (nonce?.length !== NONCE_BYTES || bytes?.length !== KEY_BYTES + TAG_BYTES)
    throw fault('is not a sealed key');
  try {
    return decrypt(root.key, nonce, aadOf(root, context), bytes);
  } catch {
    throw fault('cannot be decrypted: it was changed, or belongs to another keyring');
  }
}

function aadOf(root: RootKey, context: string): string {
  return `colonnade-keyring:${root.id}:${context}`;
}
