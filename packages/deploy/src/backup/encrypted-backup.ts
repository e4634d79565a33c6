// Opens the single encrypted file of a scheduled backup.
import { createReadStream, existsSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { FOLDER_COPY_FILE } from '../folder-copy/names.ts';
import type { ArchivedFile } from '../folder-copy/tar.ts';
import { decryptFolderCopy, findCopiedKeyFile, listKeyIds } from '../folder-copy/unpack.ts';
import { readOutput, startTar } from '../program.ts';
import { getErrorMessage } from '../text.ts';
import { type DecryptionContext, startDecryption } from './decryption.ts';
import { readManifest } from './manifest.ts';
import { openWorkspace } from './workspace.ts';

export type OpenedBackup = {
  dir: string;
  /** The operator's folder, which only scheduled backups have. */
  folder: readonly ArchivedFile[] | undefined;
};

type Context = DecryptionContext & { print(text: string): void };

/**
 * Calls `use` with a backup's folder. An encrypted file is unpacked into a temporary one, which is deleted afterward.
 * @throws ColonnadeError `misconfigured`; `unprocessable` if the file is damaged; any error from `use`
 */
export async function withBackup<T>(
  context: Context,
  source: string,
  use: (backup: OpenedBackup) => Promise<T>,
): Promise<T> {
  const isNamedEncrypted = source.endsWith('.age');
  if (isNamedEncrypted && !existsSync(source))
    throw new ColonnadeError('misconfigured', `there is no file ${source}`);
  const isFile = existsSync(source) && !statSync(source).isDirectory();
  const isEncrypted = isFile && (isNamedEncrypted || context.recoveryKey !== undefined);
  if (!isEncrypted) return await use(await readBackup(context, source));
  await using temp = await openWorkspace();
  try {
    await decryptInto(context, source, temp.dir);
    return await use(await readBackup(context, temp.dir));
  } catch (error) {
    if (error instanceof ColonnadeError && error.code !== 'unavailable')
      error.message = error.message.replaceAll(temp.dir, () => source);
    throw error;
  }
}

async function decryptInto(context: Context, file: string, dir: string): Promise<void> {
  const age = startDecryption(context, file);
  context.print(`decrypting ${file}`);
  const input = createReadStream(file).on('error', () => age.input.destroy());
  input.pipe(age.input);
  const tar = startTar(context, '-xf', '-', '--no-same-owner', '--no-overwrite-dir', '-C', dir);
  // age checks the end of the file only if its output is read, even after tar has stopped.
  const unpacking = readOutput(tar, age.output).finally(() => age.output.unpipe().resume());
  const [decrypted, unpacked] = await Promise.allSettled([age.ended, unpacking]);
  input.destroy();
  context.signal.throwIfAborted();
  if (input.errored) throw new ColonnadeError('unavailable', `cannot read ${file}: ${input.errored.message}`);
  if (decrypted.status === 'rejected') throw decrypted.reason;
  if (unpacked.status === 'rejected')
    throw new ColonnadeError(
      'unavailable',
      `cannot unpack ${file} into ${path.dirname(dir)}: ${getErrorMessage(unpacked.reason)}. If that disk is full, set TMPDIR`,
    );
}

async function readBackup(context: Context, dir: string): Promise<OpenedBackup> {
  const file = path.join(dir, FOLDER_COPY_FILE);
  if (context.recoveryKey === undefined || !existsSync(file)) return { dir, folder: undefined };
  const { root_key } = await readManifest(dir);
  const folder = await decryptFolderCopy(context, readFileSync(file));
  if (listKeyIds((name) => findCopiedKeyFile(folder, name)).includes(root_key)) return { dir, folder };
  throw new ColonnadeError(
    'unprocessable',
    `${dir} is damaged: its copy of the operator's folder has another root key than its data`,
  );
}
