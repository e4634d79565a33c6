// Packs small files in memory, because the tar program would need the root key in a temporary folder.
import { gunzipSync } from 'node:zlib';
import { ColonnadeError } from '@colonnade/contracts';

export type ArchivedFile = { name: string; bytes: Buffer; isExecutable: boolean };

const BLOCK_BYTES = 512;
const NAME_BYTES = 100;
const OFFSETS = { mode: 100, size: 124, checksum: 148, type: 156, magic: 257 };
/** In GNU's format, an entry of the second type holds the name of the next file. */
const TYPES = { file: '0', longName: 'L' };

const roundUpToBlock = (length: number): number => Math.ceil(length / BLOCK_BYTES) * BLOCK_BYTES;

function buildEntry(name: string, type: string, mode: number, bytes: Buffer): Buffer {
  const entry = Buffer.alloc(BLOCK_BYTES + roundUpToBlock(bytes.length));
  const writeOctal = (value: number, offset: number, digits: number) =>
    entry.write(`${value.toString(8).padStart(digits, '0')}\0`, offset);
  entry.write(name, 0, NAME_BYTES);
  writeOctal(mode, OFFSETS.mode, 7);
  writeOctal(bytes.length, OFFSETS.size, 11);
  entry.write(`${' '.repeat(8)}${type}`, OFFSETS.checksum);
  entry.write('ustar  ', OFFSETS.magic);
  const checksum = entry.subarray(0, BLOCK_BYTES).reduce((sum, byte) => sum + byte, 0);
  writeOctal(checksum, OFFSETS.checksum, 6);
  bytes.copy(entry, BLOCK_BYTES);
  return entry;
}

export function packTar(files: readonly ArchivedFile[]): Buffer {
  const entries = files.flatMap(({ name, bytes, isExecutable }) => [
    ...(Buffer.byteLength(name) < NAME_BYTES
      ? []
      : [buildEntry('././@LongLink', TYPES.longName, 0, Buffer.from(`${name}\0`))]),
    buildEntry(name, TYPES.file, isExecutable ? 0o700 : 0o600, bytes),
  ]);
  return Buffer.concat([...entries, Buffer.alloc(2 * BLOCK_BYTES)]);
}

/**
 * Reads the output of `packTar`, which may be compressed.
 * @throws ColonnadeError `unprocessable`
 */
export function unpackTar(archive: Buffer): ArchivedFile[] {
  const tar = archive[0] === 0x1f && archive[1] === 0x8b ? gunzipSync(archive) : archive;
  const readText = (start: number, length: number) =>
    tar.toString('utf8', start, start + length).split('\0')[0] ?? '';
  const files: ArchivedFile[] = [];
  let longName: string | undefined;
  for (let offset = 0; tar[offset] !== 0; ) {
    const size = Number.parseInt(readText(offset + OFFSETS.size, 12), 8);
    const type = readText(offset + OFFSETS.type, 1);
    const start = offset + BLOCK_BYTES;
    if (!(size >= 0 && start + size <= tar.length && Object.values(TYPES).includes(type)))
      throw new ColonnadeError('unprocessable', "the copy of the operator's folder is not a valid archive");
    if (type === TYPES.file)
      files.push({
        name: longName ?? readText(offset, NAME_BYTES),
        bytes: tar.subarray(start, start + size),
        isExecutable: (Number.parseInt(readText(offset + OFFSETS.mode, 8), 8) & 0o100) !== 0,
      });
    longName = type === TYPES.longName ? readText(start, size) : undefined;
    offset = start + roundUpToBlock(size);
  }
  return files;
}
