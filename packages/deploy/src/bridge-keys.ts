// The keys of the sealed bridge in the folder `secrets`. An installation without one has plain masters only.
import { createBridgeKey, publicBridgeKey } from '@colonnade/contracts';
import { configDir } from './parts.ts';
import type { Secrets } from './secrets.ts';
import type { Files } from './text.ts';

export const BRIDGE_KEY = 'bridge-key';
/** During a rotation, the mergers also answer the masters that still have this one. */
export const OLD_BRIDGE_KEY = 'old-bridge-key';

/**
 * Gives a new installation its key. Call it before any other secret is created.
 * An upgraded installation gets none, because its masters may have modules that refuse `bridge_key`.
 */
export function seedBridgeKey(secrets: Secrets): void {
  // Two files, since `--renew` removes those that it names.
  const isNew = !secrets.has('redis-merger') && !secrets.has('provisioner.nk');
  if (isNew) secrets.get(BRIDGE_KEY, createBridgeKey);
}

/** What new masters get as `bridge_key`, if the installation has a key. @throws ColonnadeError `misconfigured` */
export function findPublicBridgeKey(secrets: Secrets): string | undefined {
  const key = secrets.find(BRIDGE_KEY);
  return key === undefined ? undefined : publicBridgeKey(key, secrets.path(BRIDGE_KEY));
}

/** The mergers' files with the keys. */
export function bridgeKeyFiles(secrets: Secrets): Files {
  const names = [BRIDGE_KEY, OLD_BRIDGE_KEY].filter(secrets.has);
  return Object.fromEntries(names.map((name) => [name, secrets.get(name)]));
}

/** The settings that tell pillar-api the public key, or the mergers where their keys are. */
export function bridgeKeySettings(
  secrets: Secrets,
  service: 'pillar-api' | 'pillar-merger',
): Record<string, string> {
  const publicKey = findPublicBridgeKey(secrets);
  if (service === 'pillar-api') return publicKey === undefined ? {} : { BRIDGE_PUBLIC_KEY: publicKey };
  const paths = Object.keys(bridgeKeyFiles(secrets)).map((name) => `${configDir(service)}/${name}`);
  return paths.length === 0 ? {} : { BRIDGE_KEY_FILES: paths.join(',') };
}
