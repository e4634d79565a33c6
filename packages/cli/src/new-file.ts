import { rm, writeFile } from 'node:fs/promises';
import { replaceFile } from '@colonnade/service-kit/replace-file';
import { createFileErrorHandler } from './errors.ts';

const PRIVATE_MODE = 0o600;

/**
 * Streams content into a new private file through `FILE.part`. A failure leaves neither file behind.
 * @throws ColonnadeError `misconfigured` if either file exists or cannot be created, or any error from the content or
 * the disk
 */
export async function writeNewFile(file: string, content: AsyncIterable<Uint8Array>): Promise<void> {
  const draft = `${file}.part`;
  // Reserve both names first, because `replaceFile` would overwrite existing files.
  const reserve = (name: string): Promise<void> =>
    writeFile(name, '', { flag: 'wx', mode: PRIVATE_MODE }).catch(
      createFileErrorHandler(name, 'cannot be created'),
    );
  await reserve(file);
  try {
    await reserve(draft);
    await replaceFile(file, content, { mode: PRIVATE_MODE, draft });
  } catch (error) {
    await rm(file, { force: true });
    throw error;
  }
}
