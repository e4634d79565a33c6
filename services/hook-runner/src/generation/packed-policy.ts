import path from 'node:path';
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { decode, encodeOrdered } from '@colonnade/contracts';
import {
  ORIGIN_FILE,
  type PolicyFolders,
  parseOrigin,
  purgePlaintextArchive,
  readIfExists,
  readPolicyText,
  swapFolders,
  writeNextPolicy,
  zPolicyOrigin,
} from './policy-folders.ts';

/**
 * Packs a policy folder for the stream that standbys read. The result is deflated, with `generation.json` on the first
 * line and `pillar.json` after it.
 * @returns undefined unless the minion's master serves generations, because other policies can be recompiled
 * @throws Error if a file exists but cannot be read
 */
export async function packPolicy(folder: string): Promise<Uint8Array | undefined> {
  const origin = parseOrigin(await readIfExists(path.join(folder, ORIGIN_FILE)));
  if (origin.sources === undefined) return undefined;
  const text = await readPolicyText(folder);
  if (text === undefined) return undefined;
  return deflateRawSync(`${encodeOrdered(zPolicyOrigin, origin)}\n${text}`);
}

/** Unpacks policies and activates them. */
export async function unpackPolicy(packed: Uint8Array, folders: PolicyFolders): Promise<void> {
  const content = inflateRawSync(packed).toString();
  const end = content.indexOf('\n');
  const text = content.slice(end + 1);
  await writeNextPolicy(folders, text, decode(zPolicyOrigin, content.slice(0, end)));
  await swapFolders(folders);
  await purgePlaintextArchive(folders, text);
}
