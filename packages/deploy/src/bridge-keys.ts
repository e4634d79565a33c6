// Manages the sealed bridge's keys in `secrets`. An installation without a key has only plain masters.
import { derivePublicBridgeKey, requiresSealedBridge, SEALED_ONLY_FILE } from '@colonnade/contracts';
import type { Installation } from './installation.ts';
import { getConfigDir } from './parts.ts';
import type { SecretsFolder } from './secrets.ts';
import type { FileMap } from './text.ts';

export const BRIDGE_KEY_FILE = 'bridge-key';
/** During a rotation, the mergers also answer masters that still use the old key. */
export const OLD_BRIDGE_KEY_FILE = 'old-bridge-key';

export function refusesPlainRequests({ config: { settings }, secrets }: Installation): boolean {
  return requiresSealedBridge(
    { ...settings.all, ...settings['pillar-merger'] },
    secrets.has(SEALED_ONLY_FILE),
  );
}

/** The mergers get a copy, so that `deploy recover` finds it. */
export function getSealedOnlyFile(secrets: SecretsFolder): FileMap {
  return secrets.has(SEALED_ONLY_FILE) ? { [SEALED_ONLY_FILE]: secrets.get(SEALED_ONLY_FILE) } : {};
}

/**
 * The `bridge_key` value for new masters, if the installation has a key.
 * @throws ColonnadeError `misconfigured`
 */
export function findPublicBridgeKey(secrets: SecretsFolder): string | undefined {
  const key = secrets.find(BRIDGE_KEY_FILE);
  return key === undefined ? undefined : derivePublicBridgeKey(key, secrets.path(BRIDGE_KEY_FILE));
}

/** Whether a master's options set `bridge_key` outside a comment. */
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
