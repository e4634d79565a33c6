import { createSecretKey } from 'node:crypto';
import { IDENTITY_KEY, PILLARS_KEY } from '@colonnade/contracts';
import type { Value } from '@colonnade/value';
import { openValue } from './envelope.ts';
import { openKeyring } from './keyring.ts';
import type { StateBus } from './state/snapshot-stream.ts';
import { openStreamState } from './state/stream.ts';
import { toRootKey } from './versions.ts';

/**
 * Opens the keys in a restored stream as the service does at its start, for the drill of a backup. It writes to the stream.
 * @param dir an empty private folder
 * @param rootKey base64, as `oldRootKey`
 * @returns what decrypts a secret and drops the result; it throws as `openValue`
 * @throws ColonnadeError `misconfigured` for another root key, or a state that is missing or damaged
 */
export async function openRestoredKeys(
  bus: StateBus,
  dir: string,
  rootKey: string,
  oldRootKey?: string,
): Promise<(aad: string, sealed: Value) => void> {
  const read = (text: string) => toRootKey(createSecretKey(text, 'base64'));
  const roots = { root: read(rootKey), oldRoot: oldRootKey === undefined ? undefined : read(oldRootKey) };
  const state = await openStreamState({ bus, dir, ...roots });
  const open = (name: string) => openKeyring({ state, name, ...roots, prepublishMs: 0 });
  await open(IDENTITY_KEY);
  const keys = await open(PILLARS_KEY);
  return (aad, sealed) => void openValue(keys, aad, sealed);
}
