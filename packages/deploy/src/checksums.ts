// Reads and writes a release's SHA256SUMS file, in `sha256sum` format.
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { replaceFile } from '@colonnade/service-kit/replace-file';
import { hashFile } from './hash-file.ts';

const getChecksumsPath = (dir: string) => path.join(dir, 'SHA256SUMS');

/** Maps file names to hashes. */
function readChecksums(dir: string): Map<string, string> {
  if (!existsSync(getChecksumsPath(dir))) return new Map();
  const lines = readFileSync(getChecksumsPath(dir), 'utf8').matchAll(
    /^([0-9a-f]{64}) [ *](?:\.\/)?(.+)$/gimu,
  );
  return new Map(Array.from(lines, ([, hash = '', name = '']) => [name, hash.toLowerCase()]));
}

/** Whether the SHA256SUMS in the same folder lists a file. */
export const hasChecksum = (file: string): boolean =>
  readChecksums(path.dirname(file)).has(path.basename(file));

/** Adds files to the folder's checksum list, keeping the lines of other releases that still exist. */
export async function writeChecksums(dir: string, names: readonly string[]): Promise<void> {
  const sums = readChecksums(dir);
  for (const name of names) sums.set(name, await hashFile(path.join(dir, name)));
  const present = [...sums].filter(([name]) => existsSync(path.join(dir, name)));
  await replaceFile(getChecksumsPath(dir), present.map(([name, hash]) => `${hash}  ${name}\n`).join(''), {
    mode: 0o644,
  });
}

/**
 * Hashes an archive and checks it against the SHA256SUMS in the same folder, if there is one.
 * @param warn called if the list omits the archive, since it may belong to another download
 * @throws ColonnadeError `misconfigured` if the hashes differ
 */
export async function hashAndVerify(archive: string, warn: (text: string) => void): Promise<string> {
  const dir = path.dirname(archive);
  const hash = await hashFile(archive);
  const expectedHash = readChecksums(dir).get(path.basename(archive));
  if (expectedHash === undefined && existsSync(getChecksumsPath(dir)))
    warn(
      `warning: ${getChecksumsPath(dir)} does not list ${path.basename(archive)}, so the archive is not checked`,
    );
  if (expectedHash === undefined || expectedHash === hash) return hash;
  throw new ColonnadeError(
    'misconfigured',
    `nothing was changed: ${archive} does not match its checksum in ${getChecksumsPath(dir)}. Download both again`,
  );
}
