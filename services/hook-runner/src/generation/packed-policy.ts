import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { decode, encodeOrdered } from '@colonnade/contracts';
import {
  dropUnsealed,
  POLICY_FILE,
  type PolicyFolders,
  readOrigin,
  swapFolders,
  writeNext,
  zOrigin,
} from './policy-folders.ts';

/**
 * A folder of policies as the stream keeps it for standbys: deflated, `generation.json` on the first line and `pillar.json`
 * after it.
 * @returns undefined unless the minion's master serves generations. Other policies can be compiled again.
 */
export async function packPolicy(folder: string): Promise<Uint8Array | undefined> {
  const origin = await readOrigin(folder);
  if (origin.sources === undefined) return undefined;
  return deflateRawSync(
    `${encodeOrdered(zOrigin, origin)}\n${await readFile(path.join(folder, POLICY_FILE), 'utf8')}`,
  );
}

/** Puts packed policies into force. */
export async function unpackPolicy(packed: Uint8Array, folders: PolicyFolders): Promise<void> {
  const both = inflateRawSync(packed).toString();
  const end = both.indexOf('\n');
  const text = both.slice(end + 1);
  await writeNext(folders, text, decode(zOrigin, both.slice(0, end)));
  await swapFolders(folders);
  await dropUnsealed(folders, text);
}
