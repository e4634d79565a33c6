import { createSecretKey, type KeyObject } from 'node:crypto';
import { ColonnadeError, formatQuantity, PILLARS_KEY_NAME } from '@colonnade/contracts';
import { decodeTextFile } from '@colonnade/contracts/text-file';
import type { KmsStateStore } from '@colonnade/keyring';
import {
  createFixedKeys,
  decodeBase64,
  KEY_BYTES,
  type Kek,
  type KekProvider,
  type Keyring,
  openKeyring,
  type RootKey,
  toRootKey,
} from '@colonnade/keyring';
import { readPrivateFile } from '@colonnade/service-kit';
import type { KmsConfig } from '../config.ts';
import type { Telemetry } from '../telemetry.ts';
import { runKeyCommand } from './key-command.ts';

/** Without `root`, crypto-kms has no keyring. `warning` comes from a key command. */
export type ConfiguredRootKeys = {
  root: RootKey | undefined;
  oldRoot: RootKey | undefined;
  warning?: string | undefined;
};

/**
 * Opens the keys that encrypt pillars: the keyring if there is a root key, and otherwise the configured KEK. With
 * neither, every item fails with `key_not_configured`.
 * @throws ColonnadeError `misconfigured`
 */
export async function openPillarEncryptionKeys(
  config: KmsConfig,
  { root, oldRoot }: ConfiguredRootKeys,
  state: KmsStateStore,
  telemetry: Telemetry,
): Promise<{ keys: KekProvider; keyring: Keyring | undefined }> {
  const kek = loadKek({ file: config.kekFile, base64: config.kekBase64?.reveal(), kid: config.kid });
  if (root === undefined) {
    if (kek === undefined) telemetry.keyMissing();
    else telemetry.keyLoaded(kek.kid);
    return { keys: createFixedKeys(kek), keyring: undefined };
  }
  const keyring = await openKeyring({
    state,
    name: PILLARS_KEY_NAME,
    root,
    oldRoot,
    initialKek: kek,
    prepublishMs: config.keyPrepublishS * 1000,
  });
  telemetry.keyLoaded(keyring.active().kid);
  return { keys: keyring, keyring };
}

/**
 * Loads the root keys. Call this only at startup, because repeating a key command can lock an HSM.
 * @throws ColonnadeError `misconfigured`
 */
export async function loadRootKeys(config: KmsConfig): Promise<ConfiguredRootKeys> {
  const { key: root, warning } = await loadRootKey('KMS_ROOT_KEY', {
    file: config.rootKeyFile,
    base64: config.rootKeyBase64?.reveal(),
    command: config.rootKeyCommand?.reveal(),
  });
  const oldSource = { file: config.oldRootKeyFile, command: config.oldRootKeyCommand?.reveal() };
  if (root === undefined && (oldSource.file ?? oldSource.command) !== undefined) {
    const suffix = oldSource.file === undefined ? 'COMMAND' : 'FILE';
    throw misconfigured(
      `KMS_OLD_ROOT_KEY_${suffix} is set, but there is no new root key: set KMS_ROOT_KEY_${suffix}`,
    );
  }
  const oldResult = await loadRootKey('KMS_OLD_ROOT_KEY', oldSource);
  return { root, oldRoot: oldResult.key, warning: warning ?? oldResult.warning };
}

async function loadRootKey(
  prefix: string,
  { command, ...source }: KeySource & { command: string | undefined },
): Promise<{ key: RootKey | undefined; warning?: string | undefined }> {
  const names = { label: 'root key', file: `${prefix}_FILE`, base64: `${prefix}_B64` };
  if (command === undefined) {
    const key = loadKey(source, names);
    return { key: key === undefined ? undefined : toRootKey(key) };
  }
  const setting = `${prefix}_COMMAND`;
  const other = (['file', 'base64'] as const).find((kind) => source[kind] !== undefined);
  if (other !== undefined) throw misconfigured(`${names[other]} and ${setting} are both set; set one`);
  const { stdout, warning } = await runKeyCommand(command, setting);
  const bytes = decodeBase64(stdout);
  // Don't let `toKey` suggest generating a key, because a new one wouldn't decrypt anything.
  if (bytes?.length !== KEY_BYTES)
    throw misconfigured(`${setting} must print the base64 of ${KEY_BYTES} bytes, and nothing else`);
  return { key: toRootKey(toKey(bytes, setting, names.label)), warning };
}

const GENERATE_KEY_HINT = `make one with: python -c "import os,base64; print(base64.b64encode(os.urandom(32)).decode())"`;

/** The source of a 32-byte key: a file or a base64 string. */
type KeySource = { file?: string | undefined; base64?: string | undefined };
type KeyNames = { label: string; file: string; base64: string };

const KEK_NAMES = { label: 'KEK', file: 'PILLARS_KEK_FILE', base64: 'PILLARS_KEK_B64' };

/**
 * Loads the KEK from a file (base64 or 32 raw bytes), or from a base64 string like Salt.Box's `pillars_kek_b64`.
 * Returns undefined if neither is set.
 * @throws ColonnadeError `misconfigured` if the key isn't exactly 32 bytes, or other users can read the file
 */
export function loadKek({ kid, ...source }: KeySource & { kid: string }): Kek | undefined {
  const key = loadKey(source, KEK_NAMES);
  return key === undefined ? undefined : { kid, key };
}

/**
 * Like `loadKek`, but for any configured key.
 * @throws ColonnadeError `misconfigured`
 */
function loadKey(source: KeySource, names: KeyNames): KeyObject | undefined {
  if (source.file !== undefined && source.base64 !== undefined)
    throw misconfigured(`${names.file} and ${names.base64} are both set; set one`);
  if (source.file !== undefined) return toKey(readKeyFile(source.file, names.file), names.file, names.label);
  if (source.base64 !== undefined) return toKey(decodeBase64(source.base64), names.base64, names.label);
  return undefined;
}

function readKeyFile(path: string, name: string): Buffer | undefined {
  const bytes = readPrivateFile(path, name);
  try {
    if (bytes.length !== KEY_BYTES) return decodeKeyText(bytes);
    // 32 base64 characters encode only 24 bytes, so using them as raw bytes would give a key with just 192 bits of
    // entropy.
    if (/^[A-Za-z0-9+/=]{32}$/u.test(bytes.toString('latin1'))) {
      throw misconfigured(
        `${name} holds 32 characters of text, not ${KEY_BYTES} bytes or their base64; ${GENERATE_KEY_HINT}`,
      );
    }
    return Buffer.from(bytes);
  } finally {
    bytes.fill(0);
  }
}

/** Decodes a key file that holds base64. Returns undefined for any other content. */
export function decodeKeyText(bytes: Buffer): Buffer | undefined {
  try {
    return decodeBase64(decodeTextFile(bytes, 'the key').replace(/\r?\n$/u, ''));
  } catch {
    // The advice to save it as UTF-8 would be wrong for a raw key of the wrong length.
    return undefined;
  }
}

function toKey(bytes: Buffer | undefined, setting: string, label: string): KeyObject {
  if (bytes === undefined)
    throw misconfigured(`${setting} is not standard base64 on one line; ${GENERATE_KEY_HINT}`);
  try {
    if (bytes.length === KEY_BYTES) return createSecretKey(bytes);
    throw misconfigured(
      `${setting} holds ${formatQuantity(bytes.length, 'byte')}, but the ${label} must be exactly ${KEY_BYTES}; ${GENERATE_KEY_HINT}`,
    );
  } finally {
    bytes.fill(0);
  }
}

function misconfigured(message: string): ColonnadeError {
  return new ColonnadeError('misconfigured', message);
}
