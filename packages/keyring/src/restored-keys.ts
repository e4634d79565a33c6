import { createSecretKey } from 'node:crypto';
import { IDENTITY_KEY_NAME, PILLARS_KEY_NAME } from '@colonnade/contracts';
import type { Value } from '@colonnade/value';
import { openValue } from './envelope.ts';
import { openKeyring } from './keyring.ts';
import type { StateBus } from './state/snapshot-stream.ts';
import { openStreamState } from './state/stream.ts';
import { toRootKey } from './versions.ts';

/**
 * Opens the keys in a restored stream the same way the service does at startup, so that a backup can be tested. This
 * writes to the stream.
 * @param dir an empty private folder
 * @param rootKey in base64, like `oldRootKey`
 * @returns a function that decrypts a secret, discards the result, and throws like `openValue`
 * @throws ColonnadeError `misconfigured` if the root key is wrong, or the state is missing or damaged
 */
export async function openBackupDecryptionCheck(
  bus: StateBus,
  dir: string,
  rootKey: string,
  oldRootKey?: string,
): Promise<(aad: string, sealed: Value) => void> {
  const parseRootKey = (text: string) => toRootKey(createSecretKey(text, 'base64'));
  const roots = {
    root: parseRootKey(rootKey),
    oldRoot: oldRootKey === undefined ? undefined : parseRootKey(oldRootKey),
  };
  const state = await openStreamState({ bus, dir, ...roots });
  const open = (name: string) => openKeyring({ state, name, ...roots, prepublishMs: 0 });
  await open(IDENTITY_KEY_NAME);
  const keys = await open(PILLARS_KEY_NAME);
  return (aad, sealed) => void openValue(keys, aad, sealed);
}
