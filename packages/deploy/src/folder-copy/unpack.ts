// Brings the operator's folder back from its encrypted copy.
import { existsSync, globSync, readFileSync, renameSync, rmSync } from 'node:fs';
import path from 'node:path';
import { ColonnadeError, formatQuantity, formatShortList } from '@colonnade/contracts';
import { decodeTextFile } from '@colonnade/contracts/text-file';
import { type DecryptionContext, decryptBytes } from '../backup/decryption.ts';
import { HOOKS_DIR_NAME } from '../config/operator-files.ts';
import { isRootKeyFile, ROOT_KEY_NAMES } from '../root-key/keys.ts';
import { openSecrets, writePrivateFile } from '../secrets.ts';
import { computeDigest } from '../text.ts';
import { CONFIG_FILE, COPIED_FOLDERS, isBookkeepingFile } from './contents.ts';
import { type ArchivedFile, unpackTar } from './tar.ts';

/** @throws ColonnadeError `misconfigured`; `unprocessable` if the copy is damaged */
export async function decryptFolderCopy(
  context: DecryptionContext,
  encrypted: Buffer,
): Promise<ArchivedFile[]> {
  const label = "the copy of the operator's folder";
  const files = await unpackTar(await decryptBytes(context, encrypted, label));
  const isInside = ({ name }: ArchivedFile) => {
    const [folder = '', ...rest] = name.split('/');
    return (
      name === CONFIG_FILE || (COPIED_FOLDERS.includes(folder) && rest.length > 0 && !rest.includes('..'))
    );
  };
  if (files.every(isInside) && files.some(({ name }) => name === CONFIG_FILE)) return files;
  throw new ColonnadeError('unprocessable', `${label} has unexpected files. Use another backup`);
}

/** Reads a root key or its ID from a copy, as `SecretsFolder.find` does from a folder. */
export function findCopiedKeyFile(files: readonly ArchivedFile[], name: string): string | undefined {
  const bytes = files.find((file) => file.name === `secrets/${name}`)?.bytes;
  if (bytes?.length === 32) return bytes.toString('base64');
  return (bytes && name.endsWith('root-key') ? decodeTextFile(bytes, name) : bytes?.toString())?.trim();
}

/** The IDs of the current and the old root key, in that order. */
export const listKeyIds = (find: (file: string) => string | undefined): (string | undefined)[] =>
  ROOT_KEY_NAMES.map((name) => {
    const key = find(name);
    return key === undefined ? find(`${name}.id`) : computeDigest(key);
  });

/**
 * Writes the files that the folder lacks. It never overwrites one, so it can be repeated.
 * @param keepsHooks whether an existing `hooks.d` stays as it is, because hooks may have been left out on purpose
 * @throws ColonnadeError `misconfigured` if the folder belongs to another installation
 */
export function writeMissingFiles(
  { configFile, print }: { configFile: string; print(text: string): void },
  files: readonly ArchivedFile[],
  { keepsHooks }: { keepsHooks: boolean },
): void {
  const dir = path.dirname(path.resolve(configFile));
  const getPath = (name: string) => (name === CONFIG_FILE ? configFile : path.join(dir, name));
  const isHook = ({ name }: ArchivedFile) => name.startsWith(`${HOOKS_DIR_NAME}/`);
  const hasHooks = existsSync(getPath(HOOKS_DIR_NAME));
  const hasSecrets = existsSync(getPath('secrets'));
  const wanted = omitConflictingKeys(dir, files, print).filter(
    (file) => !(keepsHooks && hasHooks && isHook(file)),
  );
  const missing = wanted.filter(({ name }) => !existsSync(getPath(name)));
  const differing = wanted.filter(
    (file) =>
      !missing.includes(file) &&
      !isBookkeepingFile(file.name) &&
      !file.bytes.equals(readFileSync(getPath(file.name))),
  );
  deleteDrafts(dir, files);
  // A new `hooks.d` appears all at once, because the next run would take a partial one for the operator's choice.
  const draftDir = path.join(dir, `.${HOOKS_DIR_NAME}.new`);
  rmSync(draftDir, { recursive: true, force: true });
  for (const file of missing) {
    const target = isHook(file) && !hasHooks ? path.join(draftDir, file.name) : getPath(file.name);
    writePrivateFile(target, file.bytes, file.isExecutable ? 0o700 : 0o600);
  }
  if (existsSync(draftDir)) renameSync(path.join(draftDir, HOOKS_DIR_NAME), getPath(HOOKS_DIR_NAME));
  rmSync(draftDir, { recursive: true, force: true });
  print(`took ${formatQuantity(missing.length, 'file')} from the copy of the operator's folder`);
  const added = missing.map(({ name }) => name).filter((name) => !isBookkeepingFile(name));
  if (hasSecrets && added.length > 0)
    print(
      `the folder lacked ${formatShortList(added, 20)}. If you had removed any of them on purpose, such as a master's, remove them again and apply`,
    );
  if (differing.length === 0) return;
  const names = differing.map(({ name }) => name);
  print(
    `kept your own version of ${formatShortList(names, 10)}. To get the copy's version of a file, move yours away and run this again`,
  );
}

/** A run that was killed may have left one, even of the plain root key. */
function deleteDrafts(dir: string, files: readonly ArchivedFile[]): void {
  for (const draft of globSync(`{${COPIED_FOLDERS}}/**/*.new`, { cwd: dir })) {
    const target = /^(.+)\.[0-9a-f]{8}\.new$/u.exec(draft)?.[1];
    if (files.some(({ name }) => name === target)) rmSync(path.join(dir, draft));
  }
}

/** If the root key was changed or protected since the copy was made, the folder's key files stay as they are. */
function omitConflictingKeys(
  dir: string,
  files: readonly ArchivedFile[],
  print: (text: string) => void,
): readonly ArchivedFile[] {
  const secrets = openSecrets(path.join(dir, 'secrets'), false);
  const localIds = listKeyIds(secrets.find);
  const copiedIds = listKeyIds((name) => findCopiedKeyFile(files, name));
  if (localIds.every((id) => id === undefined)) return files;
  if (!localIds.some((id) => id !== undefined && copiedIds.includes(id)))
    throw new ColonnadeError(
      'misconfigured',
      `nothing was changed: ${secrets.path('')} has another root key than the copy of the operator's folder. Use an empty folder`,
    );
  const isProtectedSince = secrets.has('root-key.id') && findCopiedKeyFile(files, 'root-key') !== undefined;
  const isChanged = localIds.some((id, index) => id !== undefined && id !== copiedIds[index]);
  if (!isProtectedSince && !isChanged) return files;
  print(`kept your own ${secrets.path('root-key')}* files, which differ from those in the copy`);
  return files.filter(({ name }) => !isRootKeyFile(name.replace(/^secrets\//u, '')));
}
