import { hash } from 'node:crypto';
import { CA_ALLOWED_NAME_FIELDS, CA_ROTATION_STATES, int, zAuthorityName } from '@colonnade/contracts';
import { type KmsStateStore, type RootKey, sealKey, unsealKey, zSealedKey } from '@colonnade/keyring';
import { z } from 'zod';
import type { CaRoot } from '../generate/key-pairs.ts';

/**
 * Each CA is stored as one entry, `authorities/NAME.STEP.json`. A rotation step creates the next entry and removes the
 * previous one, so if two processes take the same step, the second fails.
 */
const GROUP = 'authorities';

const zEntry = z.strictObject({
  format: z.literal('colonnade-authority/1'),
  name: zAuthorityName,
  ...CA_ALLOWED_NAME_FIELDS,
  state: z.enum(CA_ROTATION_STATES),
  step: int({ min: 1 }),
  /** The first root is used for signing. */
  roots: z.array(z.strictObject({ cert: z.string(), key: zSealedKey })).min(1),
});
type Entry = z.output<typeof zEntry>;

/** A CA with its keys decrypted. */
export type DecryptedAuthority = Omit<Entry, 'format' | 'roots'> & { roots: readonly CaRoot[] };

export type AuthorityStore = {
  /**
   * Returns the CAs sorted by name.
   * @throws ColonnadeError `misconfigured` if an entry was modified or the root key is wrong
   */
  read(): Promise<DecryptedAuthority[]>;
  /** @returns false if this step already exists */
  add(authority: DecryptedAuthority): Promise<boolean>;
};

/**
 * Decrypts all entries, and re-encrypts any that use the old root key.
 * @throws ColonnadeError `misconfigured`
 */
export async function openAuthorityStore(
  state: KmsStateStore,
  root: RootKey,
  oldRoot: RootKey | undefined,
): Promise<AuthorityStore> {
  state.open(GROUP);
  // Cache decrypted keys, so that they stay usable if another process changes the root key.
  const secrets = new Map<string, Uint8Array>();
  const decryptEntry = (entry: Entry): DecryptedAuthority => ({
    ...entry,
    roots: entry.roots.map(({ cert, key }) => {
      const context = buildKeyContext(entry, cert);
      const secret =
        secrets.get(context) ??
        new Uint8Array(unsealKey(key.root === oldRoot?.id ? oldRoot : root, context, key));
      secrets.set(context, secret);
      return { cert, secret };
    }),
  });
  const seal = (authority: DecryptedAuthority): Entry => ({
    ...authority,
    format: 'colonnade-authority/1',
    roots: authority.roots.map(({ cert, secret }) => ({
      cert,
      key: sealKey(root, buildKeyContext(authority, cert), secret),
    })),
  });
  for (const entry of await readLatest(state)) {
    const decrypted = decryptEntry(entry);
    if (entry.roots.some(({ key }) => key.root !== root.id))
      await state.replace(getEntryPath(entry), zEntry, seal(decrypted));
    await removeEarlier(state, entry);
  }
  return {
    read: async () => (await readLatest(state)).map(decryptEntry),
    async add(authority) {
      if (!(await state.create(getEntryPath(authority), zEntry, seal(authority)))) return false;
      await removeEarlier(state, authority);
      return true;
    },
  };
}

async function readLatest(state: KmsStateStore): Promise<Entry[]> {
  await state.refresh();
  const files = state.list(GROUP).sort();
  const latest = new Map(files.map((file) => [file.slice(0, file.indexOf('.')), file]));
  const entries = await Promise.all(
    [...latest.values()].map((file) => state.read(`${GROUP}/${file}`, zEntry)),
  );
  const existing = entries.filter((entry) => entry !== undefined);
  // Another process has advanced a rotation since we read the list.
  if (existing.length < entries.length && state.list(GROUP).sort().join() !== files.join())
    return readLatest(state);
  return existing.sort((a, b) => (a.name < b.name ? -1 : 1));
}

async function removeEarlier(state: KmsStateStore, latest: Pick<Entry, 'name' | 'step'>): Promise<void> {
  for (const file of state.list(GROUP)) {
    const entryPath = `${GROUP}/${file}`;
    if (file.startsWith(`${latest.name}.`) && entryPath < getEntryPath(latest)) await state.remove(entryPath);
  }
}

function getEntryPath({ name, step }: Pick<Entry, 'name' | 'step'>): string {
  return `${GROUP}/${name}.${String(step).padStart(6, '0')}.json`;
}

/** Binds a key to its certificate and allowed names, so that nobody can allow more names by editing the entry. */
function buildKeyContext(
  { name, hosts, names }: Pick<Entry, 'name' | 'hosts' | 'names'>,
  cert: string,
): string {
  return `authority:${name}:${hash('sha256', JSON.stringify([hosts, names, cert]))}`;
}
