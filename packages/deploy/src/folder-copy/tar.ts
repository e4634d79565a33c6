// Packs small files in memory, because the tar program would need the root key in a temporary folder.
import { buffer } from 'node:stream/consumers';
import { gunzipSync } from 'node:zlib';
import { ColonnadeError } from '@colonnade/contracts';
import { extract, pack } from 'tar-stream';

export type ArchivedFile = { name: string; bytes: Buffer; isExecutable: boolean };

export function packTar(files: readonly ArchivedFile[]): Promise<Buffer> {
  const archive = pack();
  for (const { name, bytes, isExecutable } of files)
    archive.entry({ name, mode: isExecutable ? 0o700 : 0o600 }, bytes);
  archive.finalize();
  return buffer(archive);
}

/**
 * Reads an archive of regular files, which may be compressed.
 * @throws ColonnadeError `unprocessable`
 */
export async function unpackTar(archive: Buffer): Promise<ArchivedFile[]> {
  const files: ArchivedFile[] = [];
  try {
    const entries = extract();
    entries.end(archive[0] === 0x1f && archive[1] === 0x8b ? gunzipSync(archive) : archive);
    for await (const entry of entries) {
      const { name, type, mode } = entry.header;
      if (type !== 'file') throw new Error(`it holds a ${type}`);
      files.push({ name, bytes: await buffer(entry), isExecutable: (mode & 0o100) !== 0 });
    }
    return files;
  } catch (cause) {
    throw new ColonnadeError('unprocessable', "the copy of the operator's folder is not a valid archive", {
      cause,
    });
  }
}
