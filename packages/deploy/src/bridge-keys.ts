// Manages the sealed bridge's keys in `secrets`. An installation without a key has only plain masters.
import { createBridgeKey, derivePublicBridgeKey } from '@colonnade/contracts';
import { getConfigDir } from './parts.ts';
import type { SecretsFolder } from './secrets.ts';
import type { FileMap } from './text.ts';

export const BRIDGE_KEY_FILE = 'bridge-key';
/** During a rotation, the mergers also answer masters that still use the old key. */
export const OLD_BRIDGE_KEY_FILE = 'old-bridge-key';

/**
 * Creates the bridge key for a new installation. Call this before creating any other secret. An upgraded installation
 * gets no key, because its masters may have modules that reject `bridge_key`.
 */
export function createBridgeKeyOnFirstInstall(secrets: SecretsFolder): void {
  // Check two files, because `--renew` may have removed one of them.
  const isNew = !secrets.has('redis-merger') && !secrets.has('provisioner.nk');
  if (isNew) secrets.get(BRIDGE_KEY_FILE, createBridgeKey);
}

/**
 * The `bridge_key` value for new masters, if the installation has a key.
 * @throws ColonnadeError `misconfigured`
 */
export function findPublicBridgeKey(secrets: SecretsFolder): string | undefined {
  const key = secrets.find(BRIDGE_KEY_FILE);
  return key === undefined ? undefined : derivePublicBridgeKey(key, secrets.path(BRIDGE_KEY_FILE));
}

/** Whether a master's colonnade.conf sets `bridge_key` outside a comment. */
export const hasBridgeKeySetting = (conf: string): boolean => /^[^#\n]*\bbridge_key\b/mu.test(conf);

export function getBridgeKeyFiles(secrets: SecretsFolder): FileMap {
  const names = [BRIDGE_KEY_FILE, OLD_BRIDGE_KEY_FILE].filter(secrets.has);
  return Object.fromEntries(names.map((name) => [name, secrets.get(name)]));
}

/** The settings that tell pillar-api the public key, or the mergers where their keys are. */
export function buildBridgeKeySettings(
  secrets: SecretsFolder,
  service: 'pillar-api' | 'pillar-merger',
): Record<string, string> {
  const publicKey = findPublicBridgeKey(secrets);
  if (service === 'pillar-api') return publicKey === undefined ? {} : { BRIDGE_PUBLIC_KEY: publicKey };
  const paths = Object.keys(getBridgeKeyFiles(secrets)).map((name) => `${getConfigDir(service)}/${name}`);
  return paths.length === 0 ? {} : { BRIDGE_KEY_FILES: paths.join(',') };
}
