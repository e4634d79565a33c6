import { rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { replaceFile } from '@colonnade/service-kit/replace-file';
import { refuseFile } from './errors.ts';

const PRIVATE = 0o600;

/**
 * Streams into a new private file, by way of `FILE.part`. A failure leaves neither file.
 * @throws ColonnadeError `misconfigured` if either file exists or cannot be created; what the content or the disk throws
 */
export async function writeNewFile(file: string, content: AsyncIterable<Uint8Array>): Promise<void> {
  const draft = `${file}.part`;
  // Both names are taken first, because `replaceFile` would overwrite somebody else's files.
  const reserve = (name: string): Promise<void> =>
    writeFile(name, '', { flag: 'wx', mode: PRIVATE }).catch(refuseFile(file, 'cannot be created'));
  await reserve(file);
  try {
    await reserve(draft);
    await replaceFile(file, content, { mode: PRIVATE, draft });
  } catch (thrown) {
    // A folder that we may write but not read cannot be synced. The file is complete by then.
    const { code, path: refused } = thrown as NodeJS.ErrnoException;
    if (code === 'EACCES' && refused === path.dirname(file)) return;
    await rm(file, { force: true });
    throw thrown;
  }
}
