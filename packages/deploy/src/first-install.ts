import { createBridgeKey, SEALED_ONLY_FILE, SEALED_ONLY_TEXT } from '@colonnade/contracts';
import { BRIDGE_KEY_FILE } from './bridge-keys.ts';
import type { SecretsFolder } from './secrets.ts';

/** The token of Prometheus, the `notify` job and root on a host. */
export const HEALTH_TOKEN_FILE = 'health-token';

/**
 * Creates the optional secrets that only a new installation gets. Call this before creating any other secret. An upgrade
 * adds none, because its masters may have modules that reject `bridge_key`, and its folder may be read-only.
 * @param isSealedOnly false to restore an installation that accepted plain requests. A folder with masters looks new if
 * all its credentials are being renewed, and those masters may be plain
 */
export function createFirstInstallSecrets(
  secrets: SecretsFolder,
  isSealedOnly = !secrets.has('masters'),
): void {
  // Check two files, because `--renew` may have removed one of them.
  if (secrets.has('redis-merger') || secrets.has('provisioner.nk')) return;
  secrets.get(BRIDGE_KEY_FILE, createBridgeKey);
  secrets.get(HEALTH_TOKEN_FILE);
  if (isSealedOnly) secrets.put(SEALED_ONLY_FILE, SEALED_ONLY_TEXT);
}
