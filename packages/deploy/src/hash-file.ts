import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import type { FileHandle } from 'node:fs/promises';

/** The SHA-256 of a file of any size, in hexadecimal. */
export async function hashFile(file: string | FileHandle): Promise<string> {
  const hash = createHash('sha256');
  const stream = typeof file === 'string' ? createReadStream(file) : file.createReadStream();
  for await (const chunk of stream) hash.update(chunk);
  return hash.digest('hex');
}
