import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { decode, encodeOrdered } from '@colonnade/contracts';
import {
  dropUnsealed,
  ORIGIN_FILE,
  POLICY_FILE,
  type PolicyFolders,
  parseOrigin,
  swapFolders,
  writeNext,
  zOrigin,
} from './policy-folders.ts';

/**
 * Packs a policy folder for the stream that standbys read. The result is deflated, with `generation.json` on the first
 * line and `pillar.json` after it.
 * @returns undefined unless the minion's master serves generations, because other policies can be recompiled
 * @throws Error if a file exists but cannot be read
 */
export async function packPolicy(folder: string): Promise<Uint8Array | undefined> {
  const origin = parseOrigin(await readIfThere(path.join(folder, ORIGIN_FILE)));
  if (origin.sources === undefined) return undefined;
  const pillar = await readIfThere(path.join(folder, POLICY_FILE));
  return pillar && deflateRawSync(`${encodeOrdered(zOrigin, origin)}\n${pillar}`);
}

function readIfThere(file: string): Promise<Buffer | undefined> {
  return readFile(file).catch((error: NodeJS.ErrnoException) =>
    error.code === 'ENOENT' || error.code === 'ENOTDIR' ? undefined : Promise.reject(error),
  );
}

/** Unpacks policies and activates them. */
export async function unpackPolicy(packed: Uint8Array, folders: PolicyFolders): Promise<void> {
  const both = inflateRawSync(packed).toString();
  const end = both.indexOf('\n');
  const text = both.slice(end + 1);
  await writeNext(folders, text, decode(zOrigin, both.slice(0, end)));
  await swapFolders(folders);
  await dropUnsealed(folders, text);
}
