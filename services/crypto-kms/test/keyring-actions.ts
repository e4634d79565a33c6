import { type Keyring, type KeyringOptions, openKeyring } from '@colonnade/keyring';

export const UNDO_MS = 60_000;

/** The actions that the KMS's routes and jobs perform on a key. Each one writes to disk. */
export const KEYRING_ACTIONS = {
  rotate: async (ring) => void (await ring.rotate()),
  claim: (ring) => ring.prepare(1),
  'min-version': (ring) => ring.setMinVersion(2),
  lower: (ring) => ring.setMinVersion(1),
  destroy: async (ring) => void (await ring.destroy(1, UNDO_MS)),
  undestroy: async (ring) => void (await ring.undestroy(1)),
  erase: async (ring) => void (await ring.eraseDue()),
} as const satisfies Record<string, (ring: Keyring) => Promise<void>>;

export type KeyringActionName = keyof typeof KEYRING_ACTIONS;

/** Actions that happen while a keyring is opened: creating the first version, and changing the root key. */
export const STARTUP_ACTIONS = ['first', 'root-key'] as const;

/** Performs one action, calling `begin` once its setup is complete. */
export async function runKeyringAction(
  name: KeyringActionName | (typeof STARTUP_ACTIONS)[number],
  options: KeyringOptions,
  begin = () => {},
): Promise<Keyring> {
  if (name === 'first' || name === 'root-key') {
    begin();
    return await openKeyring(options);
  }
  const ring = await openKeyring(options);
  begin();
  await KEYRING_ACTIONS[name](ring);
  return ring;
}
